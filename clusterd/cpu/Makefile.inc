# SPDX-License-Identifier: GPL-2.0-or-later
libclusterd_io_a_SOURCES += %D%/cgroup.c %D%/cgroup.h %D%/keeper.c %D%/keeper.h %D%/numa.c %D%/numa.h %D%/numa_guest.h \
	%D%/numa_host.c %D%/numa_host.h %D%/numa_plan.c %D%/numa_plan.h %D%/shares.c %D%/shares.h %D%/threads.c %D%/threads.h
EXTRA_DIST += %D%/README.md

test_programs += clusterd_cpu_test core_cpu_test
clusterd_cpu_test_SOURCES = tests/unit/clusterd/cpu_test.c
clusterd_cpu_test_CFLAGS = $(libclusterd_io_a_CFLAGS)
clusterd_cpu_test_LDADD = $(CLUSTERD_LIBS) $(CUNIT_LIBS)
core_cpu_test_SOURCES = tests/unit/clusterd/core_cpu_test.c
core_cpu_test_LDADD = $(CLUSTERD_CORE_LIBS) $(CUNIT_LIBS)
