# SPDX-License-Identifier: GPL-2.0-or-later
libprotect_a_SOURCES += %D%/instant.h %D%/begin.c %D%/steer.c %D%/feeder.c %D%/feeder.h
