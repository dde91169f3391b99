# SPDX-License-Identifier: GPL-2.0-or-later
images_tests = images_crash_test images_vhdx_test images_partial_test images_layer_test images_merge_test images_tables_test
check_PROGRAMS += $(images_tests)
TESTS += $(images_tests)

images_crash_test_SOURCES = %D%/crash_test.c %D%/sim_file.h
images_crash_test_CFLAGS = $(AM_CFLAGS) $(CUNIT_CFLAGS)
images_crash_test_LDADD = libimages.a libcommon.a $(CUNIT_LIBS)
images_vhdx_test_SOURCES = %D%/vhdx_test.c %D%/sim_file.h
images_vhdx_test_CFLAGS = $(AM_CFLAGS) $(CUNIT_CFLAGS)
images_vhdx_test_LDADD = libimages.a libcommon.a $(CUNIT_LIBS)
images_partial_test_SOURCES = %D%/partial_test.c %D%/sim_file.h
images_partial_test_CFLAGS = $(AM_CFLAGS) $(CUNIT_CFLAGS)
images_partial_test_LDADD = libimages.a libcommon.a $(CUNIT_LIBS)
images_merge_test_SOURCES = %D%/merge_test.c %D%/sim_file.h images/merge.c
images_merge_test_CPPFLAGS = $(AM_CPPFLAGS) -DHF_MUTANTS
images_merge_test_CFLAGS = $(AM_CFLAGS) $(CUNIT_CFLAGS)
images_merge_test_LDADD = libimages.a libcommon.a $(CUNIT_LIBS)
images_tables_test_SOURCES = %D%/tables_test.c %D%/sim_file.h
images_tables_test_CFLAGS = $(AM_CFLAGS) $(CUNIT_CFLAGS)
images_tables_test_LDADD = libimages.a libcommon.a $(CUNIT_LIBS)

images_layer_test_SOURCES = %D%/layer_test.c
images_layer_test_CFLAGS = $(AM_CFLAGS) $(CUNIT_CFLAGS)
images_layer_test_LDADD = $(IMAGES_LIBS) libcommon.a $(CUNIT_LIBS)

dist_check_SCRIPTS += %D%/interchange-test.sh %D%/interchange-crash-test.sh %D%/overlay-test.sh
TESTS += %D%/interchange-test.sh %D%/interchange-crash-test.sh %D%/overlay-test.sh
EXTRA_DIST += %D%/kill_at_write.c
CLEANFILES += kill_at_write.so
