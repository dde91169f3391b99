# SPDX-License-Identifier: GPL-2.0-or-later
libclusterd_io_a_SOURCES += %D%/converge.c %D%/execute.c %D%/findings.c %D%/findings.h %D%/guard.c \
	%D%/model.h %D%/network.h %D%/node_int.h %D%/observe_mnl.c %D%/plan.c %D%/plan_int.h \
	%D%/plan_checks.c %D%/probe_frame.c %D%/probe_frame.h \
	%D%/plan_objects.c %D%/plan_shaping.c %D%/plan_steps.c %D%/probe.c %D%/reports.c %D%/rules.c \
	%D%/announce.c %D%/frame_socket.c %D%/frame_socket.h %D%/pci.c %D%/plan_pools.c %D%/wanted.c clusterd/config/netdef_json.c clusterd/config/netdef_json.h \
	clusterd/requests/network_view.c clusterd/requests/request_network.c \
	clusterd/requests/request_network.h clusterd/validate/judge_networks.c
libclusterd_io_a_SOURCES += %D%/choices.c %D%/choices.h
clusterd_ctl_clusterctl_SOURCES += clusterd/ctl/network/change.c clusterd/ctl/network/metrics.c \
	clusterd/ctl/network/network.h clusterd/ctl/network/show.c
CLUSTERD_LIBS += $(MNL_LIBS)
networkguarddir = $(pkglibexecdir)
dist_networkguard_SCRIPTS = %D%/network-guard
pkglibexec_PROGRAMS += %D%/probe-socket
%C%_probe_socket_SOURCES = %D%/probe_socket_main.c
%C%_probe_socket_LDADD = libclusterd_io.a $(COMMON_LIBS)

test_programs += clusterd_choices_test
clusterd_choices_test_SOURCES = tests/unit/clusterd/choices_test.c tests/unit/clusterd/tree.h
clusterd_choices_test_LDADD = $(CLUSTERD_LIBS) $(CUNIT_LIBS)
