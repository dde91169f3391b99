# SPDX-License-Identifier: GPL-2.0-or-later
clusterd_core_sources += %D%/summary.c %D%/fields.h %D%/gate.c %D%/promote.c %D%/protect.h %D%/sites.c %D%/syntax.c \
	%D%/syntax.h %D%/records.c %D%/actions.c %D%/renaming.c %D%/arrival.c %D%/arrival.h
clusterd_core_sources += %D%/instant.c %D%/instant.h
clusterd_core_sources += %D%/exclusions.c %D%/exclusions.h %D%/runs.c %D%/runs.h %D%/test_vms.c
clusterd_core_sources += %D%/run_start.c
clusterd_core_sources += %D%/export.c %D%/export.h
clusterd_core_sources += %D%/first_backups.c %D%/first_backups.h
