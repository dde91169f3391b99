# SPDX-License-Identifier: GPL-2.0-or-later
include csv/Makefile-lun.inc

# Pure: protocol, layout table, states, replies, local protocol.
noinst_LIBRARIES += libcsv_core.a libcsv_client.a
pure_archives += libcsv_core.a
libcsv_core_a_SOURCES = \
	%D%/rpc/proto.c %D%/rpc/proto.h \
	%D%/owner/layout.c %D%/owner/layout.h %D%/owner/mutant.h \
	%D%/owner/grants.c %D%/owner/grants.h \
	%D%/owner/leases.c %D%/owner/leases.h %D%/rpc/batch.c %D%/rpc/batch.h \
	%D%/state.c %D%/state.h \
	%D%/owner/replay.c %D%/owner/replay.h \
	%D%/lib/local.c %D%/lib/local.h

# What a vmm links: LIBCSV_LIBS.
libcsv_client_a_SOURCES = \
	%D%/lib/libcsv.c %D%/lib/libcsv.h \
	%D%/lib/localio.c %D%/lib/localio.h
LIBCSV_LIBS = libcsv_client.a libcsv_core.a libcommon.a

csv_lock_sources = %D%/locks/lock.h %D%/locks/ranges.c %D%/locks/ranges.h %D%/locks/table.c %D%/locks/table.h

# csvd but main(): its unit tests link it.
noinst_LIBRARIES += libcsvd.a
libcsvd_a_SOURCES = \
	%D%/csvd.h %D%/fairlock.h $(csv_lock_sources) \
	%D%/vol.c %D%/vol.h %D%/vol_ops.c %D%/vol_ops.h %D%/rpc/buf.c %D%/rpc/buf.h %D%/rpc/rpc.c %D%/rpc/rpc.h \
	%D%/control.c %D%/control.h %D%/attach.c %D%/attach.h %D%/role.c %D%/role.h %D%/rpc/server.c %D%/rpc/server.h \
	%D%/lock_report.c %D%/lock_report.h %D%/space.c %D%/space.h %D%/grow.c %D%/grow.h %D%/multipath.c %D%/multipath.h %D%/trim.c %D%/trim.h %D%/lanes.c %D%/lanes.h %D%/redirect.c %D%/redirect.h %D%/file_work.c %D%/file_work.h %D%/fileops.c %D%/fileops.h \
	%D%/client/client.c %D%/client/client.h %D%/client/slot.c %D%/client/slot.h %D%/client/inode.c %D%/client/inode.h \
	%D%/client/front_fuse.c %D%/client/front_fuse.h %D%/client/mount_fuse.c %D%/client/workers_fuse.c %D%/client/front.h \
	%D%/client/request_fuse.h %D%/client/locks_fuse.c %D%/client/xattr_fuse.c %D%/client/range_fuse.c \
	%D%/client/halves.c %D%/client/halves.h \
	%D%/client/cache.c %D%/client/cache.h %D%/client/lookup.c %D%/client/lookup.h %D%/writeback.c %D%/writeback.h \
	%D%/client/data.c %D%/client/stream.c %D%/client/stream.h \
	%D%/client/stamp.c %D%/client/stamp.h %D%/client/carry.c %D%/client/carry.h \
	%D%/owner/ownerleases.c %D%/owner/ownerwindow.c %D%/owner/fswindow.c %D%/owner/fswindow.h \
	%D%/client/locks.c %D%/client/locks.h %D%/client/held_locks.c %D%/client/held_locks.h \
	%D%/owner/ownerlocks.c %D%/owner/ownerxattr.c %D%/owner/ownerrange.c %D%/owner/offload.c %D%/owner/offload.h %D%/owner/fsxattr.c %D%/rpc/xattr.h \
	%D%/owner/owner.c %D%/owner/ownerrecall.c %D%/owner/ownerops.c %D%/owner/ownernames.c %D%/owner/ownerguard.c \
	%D%/owner/ownerdata.c %D%/owner/ownergrow.c %D%/owner/ownerremount.c %D%/owner/ownerlayout.c %D%/owner/ownergrants.c %D%/owner/owner.h %D%/owner/owner_priv.h \
	%D%/owner/fs.c %D%/owner/fsdata.c %D%/owner/fsgrow_xfs.c %D%/owner/fs.h %D%/owner/fs_priv.h \
	%D%/disk/disk_dm.c %D%/disk/diskevent_dm.c %D%/disk/diskadopt_dm.c %D%/disk/diskgrow_dm.c %D%/disk/diskextend.c %D%/disk/diskmap_dm.c %D%/disk/diskpin_dm.c %D%/disk/diskswitch_dm.c %D%/disk/disk.h %D%/disk/disk_priv.h \
	%D%/disk/diskjournal.c %D%/disk/diskjournal.h %D%/disk/diskseal.c %D%/disk/diskseal.h \
	%D%/disk/disksock.c %D%/disk/disksock.h
libcsvd_a_CFLAGS = $(AM_CFLAGS) $(FUSE_CFLAGS) $(JANSSON_CFLAGS) $(GNUTLS_CFLAGS)
CSVD_LIBS = libcsvd.a libcsv_client.a libcsv_core.a $(CSVLUN_LIBS) $(COMMON_LIBS) $(FUSE_LIBS) -lpthread

pkglibexec_PROGRAMS += csvd
csvd_SOURCES = %D%/csvd.c
csvd_CFLAGS = $(libcsvd_a_CFLAGS)
csvd_LDADD = libversion.a $(CSVD_LIBS)
