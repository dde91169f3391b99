# SPDX-License-Identifier: GPL-2.0-or-later
libclusterd_io_a_SOURCES += %D%/calendar.c %D%/calendar.h %D%/keeper.c %D%/keeper.h %D%/roles.c \
	clusterd/vms/arrival_socket.h clusterd/config/protect_json.c clusterd/config/protect_json.h \
	clusterd/requests/protect/define.c clusterd/requests/protect/describe.c \
	clusterd/requests/protect/operate.c clusterd/requests/protect/place.c \
	clusterd/requests/protect/protect.h
libclusterd_io_a_SOURCES += %D%/proposals.c %D%/proposals.h %D%/routines.c %D%/routines.h
libclusterd_io_a_SOURCES += %D%/upkeep_schedule.c %D%/upkeep_schedule.h
libclusterd_io_a_SOURCES += clusterd/requests/protect/upkeep_verbs.c
libclusterd_io_a_SOURCES += %D%/daily_report.c %D%/daily_report.h
libclusterd_io_a_SOURCES += %D%/restore_tests.c %D%/restore_tests.h
libclusterd_io_a_SOURCES += clusterd/requests/protect/backup_jobs.c
libclusterd_io_a_SOURCES += clusterd/worker/backup_document.c clusterd/worker/backup_document.h
clusterd_ctl_clusterctl_SOURCES += clusterd/ctl/protect/recover.c
clusterd_ctl_clusterctl_SOURCES += clusterd/ctl/protect/job_commands.c
clusterd_ctl_clusterctl_SOURCES += clusterd/ctl/protect/command.c clusterd/ctl/protect/metrics.c \
	clusterd/ctl/protect/protect.h clusterd/ctl/protect/show.c
libclusterd_io_a_SOURCES += clusterd/volumes/change_maps.c clusterd/volumes/change_maps.h
libclusterd_io_a_SOURCES += clusterd/protect/sheet.c clusterd/protect/sheet.h %D%/target_files.c
libclusterd_io_a_SOURCES += clusterd/system/shared_secrets.c clusterd/system/shared_secrets.h
libclusterd_io_a_SOURCES += clusterd/requests/protect/target_define.c
clusterd_ctl_clusterctl_SOURCES += clusterd/ctl/protect/target.c
libclusterd_io_a_SOURCES += %D%/routine_times.c
libclusterd_io_a_SOURCES += %D%/preview.c %D%/preview.h clusterd/system/retention.c \
	clusterd/system/retention.h clusterd/requests/protect/schedule_preview.c

test_programs += protect_calendar_test
protect_calendar_test_SOURCES = tests/unit/clusterd/protect_calendar_test.c
protect_calendar_test_LDADD = $(PROTECT_LIBS)

test_programs += protect_preview_test
protect_preview_test_SOURCES = tests/unit/clusterd/preview_test.c
protect_preview_test_LDADD = $(CLUSTERD_LIBS) $(CUNIT_LIBS)

test_programs += protect_sheet_test
protect_sheet_test_SOURCES = tests/unit/clusterd/protect_sheet_test.c
protect_sheet_test_LDADD = $(PROTECT_LIBS)

EXTRA_DIST += %D%/README.md
libclusterd_io_a_SOURCES += clusterd/requests/protect/request_instant.c
