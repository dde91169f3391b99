# SPDX-License-Identifier: GPL-2.0-or-later
check_PROGRAMS += %D%/apply %D%/definitions_test
%C%_apply_LDADD = $(CLUSTERD_LIBS)
%C%_definitions_test_LDADD = $(CLUSTERD_LIBS) $(CUNIT_LIBS)
TESTS += %D%/definitions_test %D%/namespaces-test
EXTRA_DIST += %D%/namespaces-test %D%/probes-test
