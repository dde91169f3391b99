# SPDX-License-Identifier: GPL-2.0-or-later
# Real clusterds on real corosync in namespaces (README.md): make cluster CLUSTER_SEEDS=20.
test_programs += target_contract
check_PROGRAMS += %D%/target %D%/clusterd %D%/libexec/vmm %D%/libexec/csvd %D%/libexec/vmm-tunnel %D%/libexec/pulsed
target_client = %D%/target.h %D%/target_client.c
target_contract_SOURCES = %D%/target_contract.c %D%/target.c $(target_client) \
	tests/contract/pr_contract.c tests/contract/pr_contract.h \
	tests/contract/pr_model.c tests/contract/pr_model.h
target_contract_LDADD = libmodel_lun.a libscsi3pr.a libcommon.a
%C%_target_SOURCES = %D%/target_main.c %D%/target.c %D%/target.h \
	tests/contract/pr_model.c tests/contract/pr_model.h
%C%_target_LDADD = libmodel_lun.a libscsi3pr.a libcommon.a

# clusterd's own main and archives; host.c comes first and stands for the SCSI kernel.
%C%_clusterd_SOURCES = clusterd/main.c %D%/host.c %D%/old_cluster.c $(target_client)
%C%_clusterd_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=replica_bootstrap
%C%_clusterd_CFLAGS = $(libclusterd_io_a_CFLAGS)
%C%_clusterd_LDADD = libversion.a $(CLUSTERD_LIBS)
%C%_libexec_pulsed_SOURCES = $(clusterd_pulse_pulsed_SOURCES) %D%/host.c $(target_client)
%C%_libexec_pulsed_CFLAGS = $(libclusterd_io_a_CFLAGS)
%C%_libexec_pulsed_LDADD = $(CLUSTERD_LIBS)

fake_sources = %D%/fake.h %D%/fake.c $(target_client)
%C%_libexec_vmm_SOURCES = %D%/vmm.c $(fake_sources)
%C%_libexec_vmm_LDADD = libclusterd_io.a libscsi3pr.a $(COMMON_LIBS)
# The real one.
%C%_libexec_vmm_tunnel_SOURCES = $(vmm_tunnel_vmm_tunnel_SOURCES)
%C%_libexec_vmm_tunnel_LDADD = $(vmm_tunnel_vmm_tunnel_LDADD)
%C%_libexec_csvd_SOURCES = %D%/csvd.c $(fake_sources)
%C%_libexec_csvd_LDADD = libclusterd_io.a libscsi3pr.a $(COMMON_LIBS)

dist_check_SCRIPTS += %D%/isolate %D%/cluster.py %D%/console.py %D%/console_display.py %D%/members.py %D%/schedule.py %D%/world.py %D%/network.py %D%/node.py %D%/oracle.py %D%/operate.py \
	%D%/power.py %D%/quorum.py %D%/resources.py %D%/units.py
EXTRA_DIST += %D%/README.md
CLUSTER_SEEDS = 20
CLUSTER_FIRST = 1
.PHONY: cluster cluster-console cluster-members cluster-network cluster-operate cluster-power cluster-quorum cluster-resources cluster-programs cluster-services cluster-units
cluster-programs: tests/cluster/target tests/cluster/clusterd tests/cluster/libexec/vmm tests/cluster/libexec/pulsed \
		tests/cluster/libexec/csvd tests/cluster/libexec/vmm-tunnel clusterd/ctl/clusterctl fencing/agent/fence-agent
cluster-power: cluster-programs
	$(srcdir)/tests/cluster/power.py
dist_check_SCRIPTS += %D%/fast.py
.PHONY: cluster-fast
cluster-fast: cluster-programs
	$(srcdir)/tests/cluster/fast.py
dist_check_SCRIPTS += %D%/freeze.py
.PHONY: cluster-freeze
cluster-freeze: cluster-programs
	$(srcdir)/tests/cluster/freeze.py
cluster-network: cluster-programs
	$(srcdir)/tests/cluster/network.py
cluster-quorum: cluster-programs
	$(srcdir)/tests/cluster/quorum.py
cluster-services: services/agent/resource-agent services/guard/resource-guard
	cp services/agent/resource-agent services/guard/resource-guard tests/cluster/libexec/
cluster-resources: cluster-programs cluster-services
	$(srcdir)/tests/cluster/resources.py
cluster-operate: cluster-programs cluster-services
	$(srcdir)/tests/cluster/operate.py
dist_check_SCRIPTS += %D%/bulk.py %D%/scale.py
.PHONY: cluster-bulk
cluster-bulk: cluster-programs cluster-services
	$(srcdir)/tests/cluster/bulk.py
cluster-units: cluster-programs services/agent/resource-agent services/guard/resource-guard
	[ -e package/holdfast_*.deb ] || $(srcdir)/tests/package/package.sh --build package
	$(srcdir)/tests/lab/lab build-root --init systemd
	$(srcdir)/tests/cluster/units.py package/holdfast_*.deb
dist_check_SCRIPTS += %D%/access.py
EXTRA_DIST += %D%/access_requests.py %D%/access_api.py %D%/access_schema.py
.PHONY: cluster-access
cluster-access: cluster-programs cluster-services console/holdfast-console console/login-check console/openapi.json
	$(srcdir)/tests/cluster/access.py
dist_check_SCRIPTS += %D%/console_stream.py
EXTRA_DIST += %D%/console_traffic.py
.PHONY: cluster-stream console-programs
console-programs: cluster-programs console/holdfast-console console/login-check console/openapi.json
cluster-stream: console-programs
	$(srcdir)/tests/cluster/console_stream.py
dist_check_SCRIPTS += %D%/pacemaker.py %D%/reboots.py
.PHONY: cluster-package cluster-pacemaker cluster-reboots
cluster-package: cluster-programs
	$(srcdir)/tests/package/package.sh --pack $$PWD/packed
	$(srcdir)/tests/lab/lab build-root --init systemd
cluster-reboots: cluster-package
	$(srcdir)/tests/cluster/reboots.py packed/holdfast_*.deb
cluster-pacemaker: cluster-package
	$(srcdir)/tests/cluster/pacemaker.py packed/holdfast_*.deb
cluster-console: cluster-programs cluster-services console/holdfast-console console/login-check console/openapi.json
	cp $(srcdir)/conf/support-report tests/cluster/libexec/
	$(srcdir)/tests/cluster/console.py
cluster: cluster-programs
	$(srcdir)/tests/cluster/cluster.py --seeds $(CLUSTER_SEEDS) --first $(CLUSTER_FIRST)
CLUSTER_MEMBERS = 16
cluster-members: cluster-programs
	$(srcdir)/tests/cluster/cluster.py --members $(CLUSTER_MEMBERS)
# The pictures in docs/; each pair is the browser's name and the file's.
.PHONY: screenshots
screenshots: all cluster-programs cluster-services
	$(srcdir)/tests/cluster/console.py log_in showcase migrate cut
	for pair in overview:overview overview-390:phone migrate:migrate power-cut-why:why; do \
		cp console-shots/$${pair%:*}.png $(srcdir)/docs/console-$${pair#*:}.png || exit; \
	done
