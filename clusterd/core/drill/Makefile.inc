# SPDX-License-Identifier: GPL-2.0-or-later
clusterd_core_sources += %D%/drill.h %D%/drill_actions.c %D%/drill_encoding.c %D%/drill_guard.c \
	%D%/drill_record.c %D%/drill_words.c %D%/findings.h %D%/steps.h
