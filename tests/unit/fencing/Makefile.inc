# SPDX-License-Identifier: GPL-2.0-or-later
test_programs += fencing_levels_test fencing_device_test fencing_agents_test fencing_metadata_test
fencing_levels_test_SOURCES = %D%/levels_test.c
fencing_device_test_SOURCES = %D%/device_test.c
fencing_device_test_LDADD = $(FENCING_LIBS) libcommon.a $(JANSSON_LIBS) $(CUNIT_LIBS)
fencing_agents_test_SOURCES = %D%/agents_test.c
fencing_agents_test_LDADD = $(FENCING_LIBS) libcommon.a $(JANSSON_LIBS) $(CUNIT_LIBS)
fencing_metadata_test_SOURCES = %D%/metadata_test.c
fencing_metadata_test_LDADD = libfence_agent.a libfencing.a libcommon.a $(PACEMAKER_LIBS) $(CUNIT_LIBS)
