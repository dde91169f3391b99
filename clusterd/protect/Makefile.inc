# SPDX-License-Identifier: GPL-2.0-or-later
libclusterd_io_a_SOURCES += %D%/calendar.c %D%/calendar.h %D%/keeper.c %D%/keeper.h %D%/processes.c \
	clusterd/vms/arrival_socket.h clusterd/config/protect_json.c clusterd/config/protect_json.h \
	clusterd/requests/protect/define.c clusterd/requests/protect/describe.c \
	clusterd/requests/protect/operate.c clusterd/requests/protect/place.c \
	clusterd/requests/protect/protect.h
clusterd_ctl_clusterctl_SOURCES += clusterd/ctl/protect/command.c clusterd/ctl/protect/metrics.c \
	clusterd/ctl/protect/protect.h clusterd/ctl/protect/show.c

protect_engine_sources = \
	%D%/engine/apply.c %D%/engine/base.c %D%/engine/base.h %D%/engine/hash_xxhash.c \
	%D%/engine/log.c %D%/engine/log.h %D%/engine/points.c %D%/engine/ranges.c \
	%D%/engine/ranges.h %D%/engine/state.c %D%/engine/storage.h %D%/engine/store.c \
	%D%/engine/store.h %D%/engine/stream.c %D%/engine/stream.h %D%/engine/sync.c \
	%D%/engine/sync.h %D%/engine/settle.c %D%/engine/settle.h
protect_worker_sources = $(protect_engine_sources) \
	%D%/worker/batch.c %D%/worker/batch.h \
	%D%/worker/cluster.c %D%/worker/files.c %D%/worker/freeze.c %D%/worker/group.c \
	%D%/worker/image.c %D%/worker/process.c %D%/worker/rate.c %D%/worker/source.c \
	%D%/worker/source.h %D%/worker/stopped.c %D%/worker/tracking.c %D%/worker/volume.h \
	%D%/worker/worker.h %D%/replica/arrive.c %D%/replica/failover.c %D%/replica/link.h \
	%D%/replica/link_zstd.c %D%/replica/listen.c %D%/replica/open.c %D%/replica/planned.c \
	%D%/replica/promote.c %D%/replica/receive.c %D%/replica/replica.h %D%/replica/send.c \
	%D%/replica/sender.h %D%/backup/backup.h %D%/backup/catalog.c %D%/backup/copy.c \
	%D%/backup/export_nbd.c %D%/backup/job.c %D%/backup/restore.c %D%/backup/retain.c \
	%D%/backup/verify.c %D%/backup/prune.c %D%/backup/series.c %D%/backup/trim.c \
	%D%/replica/reclaim.c %D%/replica/separate.c %D%/replica/arrive.h %D%/replica/depart.c \
	%D%/replica/depart.h %D%/replica/memory.c %D%/replica/memory.h
pkglibexec_PROGRAMS += %D%/protect-worker
clusterd_protect_protect_worker_SOURCES = %D%/main.c clusterd/tasks/libc_paths.c $(protect_worker_sources)
clusterd_protect_protect_worker_LDADD = libclusterd_io.a libclusterd_core.a libcsvlun_io.a libcsvlun.a $(IMAGES_LIBS) \
	$(COMMON_LIBS) $(QB_LIBS) $(NBD_LIBS) $(ZSTD_LIBS) $(XXHASH_LIBS) $(SECCOMP_LIBS)

check_PROGRAMS += protect_calendar_test
TESTS += protect_calendar_test
protect_calendar_test_SOURCES = tests/unit/clusterd/protect_calendar_test.c $(protect_worker_sources)
protect_calendar_test_LDADD = $(clusterd_protect_protect_worker_LDADD)

check_PROGRAMS += protect_backup_test
TESTS += protect_backup_test
protect_backup_test_SOURCES = tests/unit/clusterd/protect_backup_test.c $(protect_worker_sources)
protect_backup_test_LDADD = $(clusterd_protect_protect_worker_LDADD)
protect_backup_test_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=rename,--wrap=unlink

check_PROGRAMS += compat_protect_test
TESTS += compat_protect_test
compat_protect_test_SOURCES = tests/compat/protect_test.c $(protect_worker_sources)
compat_protect_test_LDADD = $(clusterd_protect_protect_worker_LDADD)
EXTRA_DIST += tests/compat/record-protect

check_PROGRAMS += protect_batch_test track_map_test
TESTS += protect_batch_test track_map_test
protect_batch_test_SOURCES = tests/unit/clusterd/protect_batch_test.c %D%/worker/batch.c %D%/engine/base.c
protect_batch_test_LDADD = $(COMMON_LIBS) $(JANSSON_LIBS)
track_map_test_SOURCES = tests/unit/vmm/track_map_test.c vmm/track/heat.c vmm/track/map.c
track_map_test_LDADD = $(COMMON_LIBS)

check_PROGRAMS += tests/sim/protect/simulator
TESTS += tests/sim/protect/simulator
tests_sim_protect_simulator_SOURCES = $(protect_engine_sources) tests/sim/protect/main.c \
	tests/sim/protect/cd.c tests/sim/protect/history.c tests/sim/protect/data.c tests/sim/protect/primary.c tests/sim/protect/primary.h \
	tests/sim/protect/simulator.h tests/sim/protect/site_flow.h tests/sim/protect/sites.c tests/sim/protect/volume.c \
	tests/sim/protect/volume.h common/track/layout.c vmm/track/capture.c vmm/track/feed.c \
	vmm/track/heat.c vmm/track/map.c clusterd/core/protect/gate.c clusterd/core/protect/sites.c \
	clusterd/core/protect/records.c clusterd/core/protect/renaming.c clusterd/core/protect/promote.c \
	clusterd/core/protect/arrival.c clusterd/core/vm/transfer.c tests/sim/protect/arrival.c \
	tests/sim/protect/settle.c
tests_sim_protect_simulator_CPPFLAGS = $(AM_CPPFLAGS) -DHF_MUTANTS
tests_sim_protect_simulator_LDADD = $(CLUSTERD_CORE_LIBS) $(JANSSON_LIBS) $(XXHASH_LIBS)

EXTRA_DIST += %D%/README.md vmm/track/README.md
