# SPDX-License-Identifier: GPL-2.0-or-later
clusterd_core_sources += %D%/check.c %D%/fields.h %D%/health.c %D%/network.h %D%/pci.c %D%/round.c \
	%D%/storage_check.c %D%/storage.h %D%/storage_syntax.c %D%/syntax.c %D%/syntax.h %D%/table.c
