# SPDX-License-Identifier: GPL-2.0-or-later
libclusterd_io_a_SOURCES += %D%/disk_check.c %D%/drill.h %D%/drill_keeper.c %D%/drill_options.c %D%/drill_page.c \
	%D%/drill_report.c %D%/drill_results.c %D%/drill_state.c %D%/inventory.c \
	clusterd/requests/request_drill.c clusterd/requests/request_drill.h \
	clusterd/requests/request_drill_worker.c clusterd/system/html.h clusterd/system/sparse.h
clusterd_ctl_clusterctl_SOURCES += clusterd/ctl/drill/commands.c clusterd/ctl/drill/commands.h \
	clusterd/ctl/drill/display.c clusterd/ctl/drill/disks.c clusterd/ctl/drill/guests.c \
	clusterd/ctl/drill/link.c clusterd/ctl/drill/metrics.c clusterd/ctl/drill/order.c \
	clusterd/ctl/drill/step_backup.c \
	clusterd/ctl/drill/step_checker.c clusterd/ctl/drill/step_faults.c clusterd/ctl/drill/step_loss.c \
	clusterd/ctl/drill/step_migrate.c clusterd/ctl/drill/step_network.c \
	clusterd/ctl/drill/step_operator.c clusterd/ctl/drill/worker.c clusterd/ctl/drill/worker.h
libclusterctl_a_SOURCES += clusterd/ctl/drill/pairs.c clusterd/ctl/drill/pairs.h
EXTRA_DIST += %D%/README.md

test_programs += clusterd_drill_test
clusterd_drill_test_SOURCES = tests/unit/clusterd/drill_test.c
clusterd_drill_test_CFLAGS = $(libclusterd_io_a_CFLAGS)
clusterd_drill_test_LDADD = libclusterctl.a $(CLUSTERD_LIBS) $(CUNIT_LIBS)

test_programs += clusterd_drill_count_test
clusterd_drill_count_test_SOURCES = tests/unit/clusterd/drill_count_test.c clusterd/ctl/drill/disks.c
clusterd_drill_count_test_CFLAGS = $(clusterd_ctl_clusterctl_CFLAGS)
clusterd_drill_count_test_LDADD = $(CLUSTERD_LIBS) $(CUNIT_LIBS)
