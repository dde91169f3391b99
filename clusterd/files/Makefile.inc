# SPDX-License-Identifier: GPL-2.0-or-later
libclusterd_io_a_SOURCES += \
	%D%/browse.c \
	%D%/edit.c \
	%D%/files.h \
	%D%/location.c \
	%D%/location.h \
	%D%/search.c \
	%D%/search.h \
	%D%/upload.c
EXTRA_DIST += %D%/README.md
