# SPDX-License-Identifier: GPL-2.0-or-later
clusterd_core_sources += %D%/record.c %D%/record.h
