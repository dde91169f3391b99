# SPDX-License-Identifier: GPL-2.0-or-later
noinst_LIBRARIES += libstamps.a libstamps_io.a
pure_archives += libstamps.a
libstamps_a_SOURCES = %D%/stamps/check.h %D%/stamps/stamp.h %D%/stamps/ram.h %D%/stamps/check.c %D%/stamps/stamp.c %D%/stamps/ram.c
libstamps_io_a_SOURCES = %D%/stamps/disk.c %D%/stamps/disk.h
STAMPS_LIBS = libstamps_io.a libstamps.a libcommon_io.a libcommon.a

# A guest runs without a C library, so it gets none of the build's flags.
tiny_machine = $(addprefix %D%/guest/,guest.ld start.S machine.c machine.h)
tiny_loaded = $(addprefix %D%/guest/,multiboot.S boot_info.h libc.c tiny.h)
tiny_stamper = $(tiny_loaded) $(addprefix %D%/guest/,main.c burst.c calls.c load.c nic.c reads.c ring.c ring.h tcp.c tpm.c)
tiny_link = $(MKDIR_P) $(@D) && $(CC) -O2 -Wall -Wextra $(filter -Werror,$(HF_CFLAGS)) -Wno-unused-parameter \
	-D_GNU_SOURCE -I$(srcdir) -ffreestanding -fno-pic -mgeneral-regs-only -mno-red-zone -fno-stack-protector \
	-fcf-protection=none -nostdlib -static -Wl,--build-id=none -o $@ -T $(filter-out %.h,$^)
%D%/drill-guest: $(tiny_machine) $(tiny_stamper) %D%/stamps/stamp.c %D%/stamps/ram.c common/cl_wire.c common/cl_types.c
	$(AM_V_CCLD)$(tiny_link)
drillguestdir = $(pkglibexecdir)
drillguest_DATA = %D%/drill-guest
CLEANFILES += %D%/drill-guest
EXTRA_DIST += %D%/README.md $(tiny_machine) $(tiny_stamper)

pkglibexec_PROGRAMS += %D%/drill-agent
%C%_drill_agent_SOURCES = %D%/agent/agent.h %D%/agent/main.c %D%/agent/journal.c %D%/agent/listener.c \
	%D%/agent/daemons.c %D%/agent/paths.c %D%/agent/hang.c %D%/agent/signs.c
%C%_drill_agent_CFLAGS = $(libclusterd_io_a_CFLAGS)
%C%_drill_agent_LDADD = $(CLUSTERD_LIBS)
