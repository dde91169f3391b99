# SPDX-License-Identifier: GPL-2.0-or-later
clusterd_core_sources += %D%/token.c %D%/token.h

check_PROGRAMS += core_token_test
TESTS += core_token_test
core_token_test_SOURCES = tests/unit/clusterd/core_token_test.c
core_token_test_LDADD = $(CLUSTERD_CORE_LIBS) $(CUNIT_LIBS)
