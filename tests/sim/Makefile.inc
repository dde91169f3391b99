# SPDX-License-Identifier: GPL-2.0-or-later
# The model of a LUN: for the simulator and for the contract suite.
check_LIBRARIES += libmodel_lun.a
libmodel_lun_a_SOURCES = tests/sim/model_lun.c tests/sim/model_lun.h

# The simulator links the shipped objects; its twin compiles the same sources with planted bugs.
check_PROGRAMS += tests/sim/simulator
if !SANITIZERS
check_PROGRAMS += tests/sim/simulator-mutants
endif
simulator_sources = \
	tests/sim/act.c tests/sim/balance.c tests/sim/memory.c tests/sim/calm.c tests/sim/checkpoint.c tests/sim/cpg.c tests/sim/disk.c tests/sim/edit.c tests/sim/transfer.c tests/sim/effects.c tests/sim/effects_do.c tests/sim/grow.c tests/sim/history.c \
	tests/sim/keys.c tests/sim/lease.c tests/sim/level.c tests/sim/level.h tests/sim/lun.c tests/sim/machine.c tests/sim/main.c tests/sim/maintain.c tests/sim/mutants.c tests/sim/net.c \
	tests/sim/oracle.c tests/sim/plan.c tests/sim/plan.h tests/sim/policy.c tests/sim/power.c tests/sim/processor.c tests/sim/qnetd.c tests/sim/quarantine.c tests/sim/reservation.c tests/sim/reservation.h tests/sim/service.c \
	tests/sim/shrink.c tests/sim/shutdown.c tests/sim/shutdown.h tests/sim/spare.c tests/sim/lungrow.c tests/sim/sim.h \
	tests/sim/harm.c tests/sim/harm.h tests/sim/year.c \
	tests/sim/pulses.c tests/sim/pulses.h tests/sim/pulses_plan.c \
	tests/sim/standby.c tests/sim/standby.h tests/sim/force.c tests/sim/swarm.c tests/sim/outage.c tests/sim/outage.h tests/sim/redirect.c tests/sim/redirect.h tests/sim/grace.c tests/sim/grace.h tests/sim/vm_power.c tests/sim/vm_power.h tests/sim/witness.c tests/sim/world.c
tests_sim_simulator_SOURCES = $(simulator_sources)
tests_sim_simulator_LDADD = $(CLUSTERD_CORE_LIBS) libmodel_lun.a
tests_sim_simulator_mutants_SOURCES = $(simulator_sources) $(clusterd_core_sources) \
	$(clusterd_log_sources)
tests_sim_simulator_mutants_CPPFLAGS = $(AM_CPPFLAGS) -DHF_MUTANTS
tests_sim_simulator_mutants_LDADD = libmodel_lun.a libcommon.a

# The owner of a volume: the shipped csv/owner/layout.c in a world of blocks, and its twin with planted bugs.
check_PROGRAMS += tests/sim/csv/simulator tests/sim/csv/simulator-mutants
csv_simulator_sources = tests/sim/csv/clients.c tests/sim/csv/main.c tests/sim/csv/owner.c tests/sim/csv/sim.h \
	tests/sim/csv/world.c tests/sim/csv/world.h
tests_sim_csv_simulator_SOURCES = $(csv_simulator_sources)
tests_sim_csv_simulator_mutants_SOURCES = $(csv_simulator_sources) csv/owner/layout.c
tests_sim_csv_simulator_mutants_CPPFLAGS = $(AM_CPPFLAGS) -DHF_MUTANTS
tests_sim_csv_simulator_mutants_LDADD = libcommon.a

# The paths of a node to a LUN: the shipped scsi3pr_path_fence() and scsi3pr_fence() on the model, and their twin.
check_PROGRAMS += tests/sim/path/simulator tests/sim/path/simulator-mutants
path_simulator_sources = tests/sim/path/main.c tests/contract/pr_model.c tests/contract/pr_model.h
tests_sim_path_simulator_SOURCES = $(path_simulator_sources)
tests_sim_path_simulator_LDADD = libmodel_lun.a libscsi3pr.a libcommon.a
tests_sim_path_simulator_mutants_SOURCES = $(path_simulator_sources) scsi3pr/fence.c scsi3pr/path_fence.c scsi3pr/path_choice.c scsi3pr/path_admission.c scsi3pr/path_trial.c
tests_sim_path_simulator_mutants_CPPFLAGS = $(AM_CPPFLAGS) -DHF_MUTANTS
tests_sim_path_simulator_mutants_LDADD = libmodel_lun.a libscsi3pr.a libcommon.a

# File locks. Every run also tries the planted bugs.
check_PROGRAMS += tests/sim/locks/simulator
tests_sim_locks_simulator_SOURCES = tests/sim/seeds.h tests/sim/locks/main.c tests/sim/locks/world.c tests/sim/locks/world.h $(csv_lock_sources)
tests_sim_locks_simulator_CPPFLAGS = $(AM_CPPFLAGS) -DHF_MUTANTS

# The mount's leases and windows, likewise.
check_PROGRAMS += tests/sim/mount/simulator
tests_sim_mount_simulator_SOURCES = tests/sim/mount/main.c tests/sim/mount/names.c tests/sim/mount/windows.c tests/sim/mount/sim.h \
	csv/owner/leases.c csv/owner/layout.c csv/client/cache.c csv/rpc/batch.c
tests_sim_mount_simulator_CPPFLAGS = $(AM_CPPFLAGS) -DHF_MUTANTS

# Thin images with I/O in flight, likewise.
check_PROGRAMS += tests/sim/images/simulator
tests_sim_images_simulator_SOURCES = tests/sim/images/main.c tests/sim/images/world.c tests/sim/images/world.h \
	tests/sim/images/file.c tests/sim/images/file.h images/space.c images/vhdx_table.c images/vhdx_write.c \
	images/qcow2_table.c images/qcow2_write.c images/qcow2_commit.c images/qcow2_compact.c images/qcow2_change.c
tests_sim_images_simulator_SOURCES += tests/sim/images/incomplete.c images/vhdx_change.c images/qcow2_refcount.c
tests_sim_images_simulator_CPPFLAGS = $(AM_CPPFLAGS) -DHF_MUTANTS

# Fencing on a share, likewise.
check_PROGRAMS += tests/sim/share/simulator
tests_sim_share_simulator_SOURCES = tests/sim/share/main.c clusterd/shares/claim.c
tests_sim_share_simulator_CPPFLAGS = $(AM_CPPFLAGS) -DHF_MUTANTS

# Shared disks, likewise.
test_programs += tests/sim/sharing/simulator
tests_sim_sharing_simulator_SOURCES = tests/sim/sharing/main.c clusterd/core/vm/sharing/sharing.c
tests_sim_sharing_simulator_CPPFLAGS = $(AM_CPPFLAGS) -DHF_MUTANTS
test_programs += tests/sim/sharing/versus_model
tests_sim_sharing_versus_model_LDADD = libmodel_lun.a $(CLUSTERD_CORE_LIBS)

test_programs += tests/sim/network/simulator
tests_sim_network_simulator_SOURCES = tests/sim/network/main.c clusterd/core/network/health.c clusterd/core/network/round.c
tests_sim_network_simulator_CPPFLAGS = $(AM_CPPFLAGS) -DHF_MUTANTS

SEEDS = 2000
MUTANT_SEEDS = 10000
SIM_JOBS = 2
.PHONY: sim sim-models mutants scenarios sim-pulses
PULSE_SEEDS = 1000000
sim-pulses: tests/sim/simulator
	tests/sim/simulator --first 5000000000 --seeds $(PULSE_SEEDS) --jobs $$(nproc)
sim: tests/sim/simulator sim-models
	tests/sim/simulator --seeds $(SEEDS) --jobs $(SIM_JOBS)
sim-models: tests/sim/tolerance/simulator tests/sim/import/simulator tests/sim/repository/simulator tests/sim/images/simulator tests/sim/csv/simulator tests/sim/path/simulator tests/sim/locks/simulator tests/sim/mount/simulator tests/sim/share/simulator tests/sim/protect/simulator
	tests/sim/csv/simulator --seeds $(SEEDS)
	tests/sim/path/simulator --seeds $(SEEDS)
	tests/sim/locks/simulator --seeds $(SEEDS)
	tests/sim/mount/simulator --seeds $$(($(SEEDS) / 10 + 1))
	tests/sim/share/simulator --seeds $(SEEDS)
	tests/sim/tolerance/simulator --seeds $$(($(SEEDS) / 4 + 1))
	FEWER=1 tests/sim/repository/simulator --seeds $$(($(SEEDS) / 100))
	FEWER=1 tests/sim/protect/simulator --seeds $$(($(SEEDS) / 100))
	tests/sim/images/simulator --seeds $$(($(SEEDS) / 50 + 1))
	tests/sim/import/simulator --seeds $$(($(SEEDS) / 10 + 1))
scenarios: tests/sim/simulator
	tests/sim/simulator --scenario $(srcdir)/tests/scenarios/*.scn
mutants: tests/sim/import/simulator tests/sim/simulator-mutants tests/sim/csv/simulator-mutants tests/sim/path/simulator-mutants
	tests/sim/simulator-mutants --mutants --seeds $(MUTANT_SEEDS) $(srcdir)/tests/scenarios/*.scn
	tests/sim/simulator-mutants --scenario $(srcdir)/tests/scenarios/*.scn
	tests/sim/csv/simulator-mutants --mutants --seeds $(MUTANT_SEEDS)
	tests/sim/path/simulator-mutants --mutants --seeds $(MUTANT_SEEDS)
	tests/sim/import/simulator --seeds 1

test_scripts += tests/sim/sim.sh tests/sim/scenarios.sh tests/sim/calm.sh tests/sim/matrix.sh
EXTRA_DIST += tests/scenarios
