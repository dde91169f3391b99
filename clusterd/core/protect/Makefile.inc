# SPDX-License-Identifier: GPL-2.0-or-later
clusterd_core_sources += %D%/explain.c %D%/fields.h %D%/gate.c %D%/place.c %D%/protect.h %D%/sites.c %D%/syntax.c \
	%D%/syntax.h %D%/table.c %D%/verbs.c
