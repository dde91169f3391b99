# SPDX-License-Identifier: GPL-2.0-or-later
noinst_PROGRAMS += %D%/csvio
%C%_csvio_SOURCES = %D%/csvio.c
%C%_csvio_CFLAGS = $(AM_CFLAGS) -pthread
%C%_csvio_LDFLAGS = -pthread
%C%_csvio_LDADD = $(LIBCSV_LIBS)
EXTRA_DIST += %D%/boot %D%/io %D%/migrate %D%/benchlab.py %D%/README.md %D%/vmm %D%/tunnel \
	%D%/versus/README.md %D%/versus/peers.py %D%/versus/net.py %D%/versus/start.py %D%/versus/firmware.py %D%/versus/disk.py %D%/versus/lun.py \
	%D%/versus/live.py %D%/versus/quick.py %D%/versus/cluster.py %D%/versus/mover %D%/versus/profiler.py %D%/versus/volume.py %D%/versus/inbox.py %D%/versus/__init__.py
noinst_PROGRAMS += %D%/fusewrites
%C%_fusewrites_SOURCES = %D%/fusewrites.c
%C%_fusewrites_CFLAGS = $(AM_CFLAGS) $(FUSE_CFLAGS) -pthread
%C%_fusewrites_LDADD = $(FUSE_LIBS) -lpthread
EXTRA_DIST += %D%/network %D%/replica %D%/replica_link.py %D%/replica_probe.py %D%/namespaces.py %D%/config %D%/memory %D%/merge %D%/checkpoints %D%/scale %D%/thin %D%/space %D%/csv %D%/csv_load.py %D%/failover %D%/failover_lab.py %D%/thaw %D%/weights %D%/fence %D%/luns
# The core alone: no root, no devices.
noinst_PROGRAMS += %D%/core
%C%_core_SOURCES = %D%/core.c
%C%_core_LDADD = $(CLUSTERD_CORE_LIBS)
# What bench/config drives: clients that keep their connection.
noinst_PROGRAMS += %D%/changes
%C%_changes_SOURCES = %D%/changes.c
%C%_changes_CFLAGS = $(AM_CFLAGS) $(QB_CFLAGS) $(JANSSON_CFLAGS) -pthread
%C%_changes_LDFLAGS = -pthread
%C%_changes_LDADD = libclusterd_io.a $(COMMON_LIBS) $(QB_LIBS) $(JANSSON_LIBS)
noinst_PROGRAMS += %D%/repository
%C%_repository_SOURCES = %D%/repository.c
%C%_repository_LDADD = $(PROTECT_LIBS)
EXTRA_DIST += %D%/backup %D%/backup_data.py %D%/backup_peers.py %D%/backup_site.py %D%/import %D%/tolerance %D%/tolerance_colo.py %D%/tolerance_probe.py
