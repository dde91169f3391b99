# SPDX-License-Identifier: GPL-2.0-or-later
libprotect_a_SOURCES += %D%/backend.c %D%/backend.h
libprotect_a_SOURCES += %D%/backend_open.c
libprotect_a_SOURCES += %D%/directory.c %D%/directory.h
