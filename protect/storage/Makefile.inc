# SPDX-License-Identifier: GPL-2.0-or-later
libprotect_a_SOURCES += %D%/backend.c %D%/backend.h
