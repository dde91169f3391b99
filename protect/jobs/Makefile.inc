# SPDX-License-Identifier: GPL-2.0-or-later
libprotect_a_SOURCES += %D%/compare.c %D%/compare.h
libprotect_a_SOURCES += %D%/excluded.c %D%/excluded.h
libprotect_a_SOURCES += %D%/restore_test.c %D%/restore_test.h %D%/test_files.c
libprotect_a_SOURCES += %D%/configuration.c %D%/configuration.h %D%/configuration_store.c
libprotect_a_SOURCES += %D%/hold.c %D%/hold.h
