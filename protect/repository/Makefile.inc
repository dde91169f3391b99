# SPDX-License-Identifier: GPL-2.0-or-later
libprotect_a_SOURCES += %D%/disk.h %D%/objects.h %D%/repository.h
