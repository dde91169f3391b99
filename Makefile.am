# SPDX-License-Identifier: GPL-2.0-or-later
# One non-recursive makefile; each folder brings a fragment named Makefile.inc.
AM_CPPFLAGS = -I$(top_srcdir) -D_GNU_SOURCE -DHF_SYSCONFDIR='"$(sysconfdir)"' \
	-DHF_LIBEXECDIR='"$(pkglibexecdir)"' -DHF_SBINDIR='"$(sbindir)"'
ARFLAGS = cr
AM_CFLAGS = $(HF_CFLAGS) $(JANSSON_CFLAGS) $(CUNIT_CFLAGS)
pkglibexecdir = $(libexecdir)/holdfast

bin_PROGRAMS =
sbin_PROGRAMS =
pkglibexec_PROGRAMS =
noinst_LIBRARIES =
noinst_PROGRAMS =
# Each of these is built or distributed, and run by `make check`.
test_programs =
test_scripts =
check_PROGRAMS = $(test_programs)
check_LIBRARIES =
check_SCRIPTS =
dist_check_SCRIPTS = $(test_scripts)
dist_man_MANS =
TESTS =
dist_doc_DATA = NEWS.md
EXTRA_DIST = .gitattributes README.md HACKING.md COPYING quickstart .clang-format tests/run $(wildcard $(srcdir)/tests/suite/*)
CLEANFILES =
pure_archives =

include common/Makefile.inc
include quorum/Makefile.inc
include scsi3pr/Makefile.inc
include fencing/Makefile.inc
include services/Makefile.inc
include csv/Makefile.inc
include images/Makefile.inc
include vmm/Makefile.inc
include clusterd/Makefile.inc
include protect/Makefile.inc
include protect/once/Makefile.inc
include drill/Makefile.inc
include resources/Makefile.inc
include console/Makefile.inc
include conf/Makefile.inc
include docs/Makefile.inc
include bench/Makefile.inc
include tests/Makefile.inc
TESTS += $(test_programs) $(test_scripts)

.PHONY: list-tests
list-tests:
	@printf '%s\n' $(TESTS)
