# SPDX-License-Identifier: GPL-2.0-or-later
libclusterd_io_a_SOURCES += %D%/connections.h %D%/discovery.c %D%/discovery.h \
	%D%/lanes.c %D%/passwords.c %D%/passes.h %D%/scsi.c %D%/shares.c %D%/targets.c \
	clusterd/requests/request_connections.c clusterd/requests/request_connections.h \
	clusterd/system/share_table.c clusterd/system/share_table.h clusterd/system/unconfined.c clusterd/system/unconfined.h \
	clusterd/validate/support_report.c clusterd/validate/support_report.h
clusterd_ctl_clusterctl_SOURCES += clusterd/ctl/network/connections.c
EXTRA_DIST += %D%/README.md

test_programs += clusterd_connections_test
clusterd_connections_test_SOURCES = tests/unit/clusterd/connections_test.c tests/unit/clusterd/tree.h
clusterd_connections_test_CFLAGS = $(libclusterd_io_a_CFLAGS)
clusterd_connections_test_LDADD = $(CLUSTERD_LIBS) $(CUNIT_LIBS)
