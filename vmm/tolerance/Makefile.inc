# SPDX-License-Identifier: GPL-2.0-or-later
# What the simulator and the fuzzer run, too.
VMM_TOLERANCE_STREAM = %D%/buffer.c %D%/buffer.h %D%/checkpoint.c %D%/checkpoint.h %D%/journal.c \
	%D%/changes.c %D%/changes.h %D%/delta.c %D%/delta.h \
	%D%/journal.h %D%/outputs.c %D%/outputs.h %D%/standby.c %D%/standby.h
libvmm_control_a_SOURCES += $(VMM_TOLERANCE_STREAM) %D%/cycle.c %D%/cycle.h %D%/estimate.c %D%/hold.c \
	%D%/hold.h %D%/pace.c %D%/pace.h %D%/picture.c %D%/picture.h %D%/primary.c %D%/primary.h vmm/control/control_standby.c
