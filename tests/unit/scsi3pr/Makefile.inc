# SPDX-License-Identifier: GPL-2.0-or-later
scsi3pr_tests = codec_test sense_test vpd_test lun_name_test transport_sgio_test
check_PROGRAMS += $(scsi3pr_tests)
TESTS += $(scsi3pr_tests)

codec_test_SOURCES = %D%/codec_test.c
codec_test_CFLAGS = $(AM_CFLAGS) $(CUNIT_CFLAGS)
codec_test_LDADD = libscsi3pr.a libcommon.a $(CUNIT_LIBS)

sense_test_SOURCES = %D%/sense_test.c
sense_test_CFLAGS = $(AM_CFLAGS) $(CUNIT_CFLAGS)
sense_test_LDADD = libscsi3pr.a libcommon.a $(CUNIT_LIBS)

vpd_test_SOURCES = %D%/vpd_test.c
vpd_test_CFLAGS = $(AM_CFLAGS) $(CUNIT_CFLAGS)
vpd_test_LDADD = libscsi3pr.a libcommon.a $(CUNIT_LIBS)

lun_name_test_SOURCES = %D%/lun_name_test.c
lun_name_test_CFLAGS = $(AM_CFLAGS) $(CUNIT_CFLAGS)
lun_name_test_LDADD = libscsi3pr.a libcommon.a $(CUNIT_LIBS)

transport_sgio_test_SOURCES = %D%/transport_sgio_test.c
transport_sgio_test_CFLAGS = $(AM_CFLAGS) $(CUNIT_CFLAGS)
transport_sgio_test_LDFLAGS = -Wl,--wrap=ioctl
transport_sgio_test_LDADD = $(SCSI3PR_LIBS) libcommon.a $(CUNIT_LIBS)
