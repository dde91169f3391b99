# SPDX-License-Identifier: GPL-2.0-or-later
# libquorum.a is pure; libquorum_io.a reads and writes the witness, and may block.
noinst_LIBRARIES += libquorum.a libquorum_io.a
pure_archives += libquorum.a
libquorum_a_SOURCES = %D%/quorum.h %D%/record.c %D%/qnetd.h %D%/qnetd.c
libquorum_io_a_SOURCES = %D%/file.c %D%/mount.c %D%/qnetd_tcp.c
QUORUM_LIBS = libquorum_io.a libquorum.a
