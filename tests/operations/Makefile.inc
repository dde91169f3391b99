# SPDX-License-Identifier: GPL-2.0-or-later
# Random operations with a content oracle (README.md): make operations OPERATIONS_SEEDS=200.
check_PROGRAMS += %D%/blockfs
%C%_blockfs_SOURCES = %D%/native/blockfs.c
%C%_blockfs_CFLAGS = $(AM_CFLAGS) $(FUSE_CFLAGS)
%C%_blockfs_LDADD = $(FUSE_LIBS)

# Neither file may have the build's CFLAGS: a sanitizer runs neither in a guest nor preloaded.
operations_preload = %D%/native/preload.c %D%/native/kvm.c %D%/native/kvm_cpu.c %D%/native/kvm.h
%D%/preload.so: $(operations_preload) tests/cluster/target.h
	$(AM_V_CCLD)$(MKDIR_P) $(@D) && $(CC) -O2 -Wall -Wextra -Werror -D_GNU_SOURCE -I$(srcdir) \
		-shared -fPIC -o $@ $(filter %.c,$^)
%D%/guest.bzImage: %D%/guest/guest.ld %D%/guest/start.S %D%/guest/guest.c
	$(AM_V_CCLD)$(MKDIR_P) $(@D) && $(CC) -O2 -Wall -Wextra -Werror -ffreestanding -fno-pic \
		-mgeneral-regs-only -mno-red-zone -fno-stack-protector -fcf-protection=none \
		-nostdlib -static -Wl,--build-id=none -o $@ -T $^
CLEANFILES += %D%/preload.so %D%/guest.bzImage

TESTS += %D%/selftest.py
dist_check_SCRIPTS += %D%/run.py %D%/selftest.py
EXTRA_DIST += %D%/README.md %D%/agent.py %D%/cluster.py %D%/faults.py %D%/generate.py %D%/lab.py \
	%D%/model.py %D%/operations.py %D%/power.py %D%/runner.py %D%/script.py %D%/shrink.py %D%/vhdx.py %D%/scripts \
	%D%/native/backend.py %D%/native/devmapper.py %D%/native/node.py $(operations_preload) \
	%D%/guest/guest.c %D%/guest/guest.ld %D%/guest/start.S

OPERATIONS_SEEDS = 2
OPERATIONS_FLAGS = $(srcdir)/%D%/scripts/*.ops
.PHONY: operations operations-programs
operations-programs: %D%/blockfs %D%/preload.so %D%/guest.bzImage tests/cluster/target
operations: all operations-programs
	rm -rf %D%/stage && $(MAKE) -s install DESTDIR=$(abs_builddir)/%D%/stage > /dev/null
	$(srcdir)/%D%/run.py --stage %D%/stage --seeds $(OPERATIONS_SEEDS) $(OPERATIONS_FLAGS)
	$(srcdir)/%D%/tasks.py %D%/stage
	$(srcdir)/%D%/filesystem.py %D%/stage
	$(srcdir)/%D%/two_sites.py %D%/stage $(SITES_FLAGS)

SITES_FLAGS = large_disk --steps 3 --turn $$($(srcdir)/tests/commit-number)
EXTRA_DIST += %D%/two_sites.py %D%/sites

EXTRA_DIST += %D%/interrupts.py %D%/machine_types.py %D%/limits.py %D%/many_volumes.py
.PHONY: operations-limits
operations-limits: all operations-programs csvtool
	rm -rf %D%/stage && $(MAKE) -s install DESTDIR=$(abs_builddir)/%D%/stage > /dev/null
	$(srcdir)/%D%/limits.py %D%/stage checkpoints 8
	$(srcdir)/%D%/limits.py %D%/stage volumes 256

# Needs Debian's ctdb and stress-ng on the host.
EXTRA_DIST += %D%/filesystem.py %D%/files
.PHONY: operations-judges
operations-judges: all operations-programs
	rm -rf %D%/stage && $(MAKE) -s install DESTDIR=$(abs_builddir)/%D%/stage > /dev/null
	$(srcdir)/%D%/filesystem.py %D%/stage ping_pong stress_ng large_directory fragmented power_cuts

EXTRA_DIST += %D%/firmware.py
.PHONY: operations-firmware
operations-firmware: all operations-programs
	rm -rf %D%/stage && $(MAKE) -s install DESTDIR=$(abs_builddir)/%D%/stage > /dev/null
	$(srcdir)/%D%/firmware.py %D%/stage

.PHONY: operations-release
operations-release: all operations-programs
	rm -rf %D%/stage && $(MAKE) -s install DESTDIR=$(abs_builddir)/%D%/stage > /dev/null
	$(srcdir)/%D%/two_sites.py %D%/stage other_release release_replies --primary-release 64b78b61 --nodes 1
