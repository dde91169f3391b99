# SPDX-License-Identifier: GPL-2.0-or-later
# The guest's program is static: its initramfs holds nothing else but busybox.
if !SANITIZERS
noinst_PROGRAMS += %D%/stamper
endif
%C%_stamper_SOURCES = %D%/stamper.c drill/guest/ring.c %D%/serve.c %D%/serve.h %D%/flow.c %D%/flow.h %D%/load.c %D%/load.h
%C%_stamper_CFLAGS = $(AM_CFLAGS) -pthread
%C%_stamper_LDFLAGS = -static -pthread
%C%_stamper_LDADD = libstamps.a libcommon.a
EXTRA_DIST += %D%/init %D%/iscsi-init %D%/platform-init %D%/smm_probe.c %D%/boot_sector.S %D%/planes_sector.S %D%/tiny/efi_loader.c %D%/mkefi %D%/mksetup %D%/setup/uefi.c %D%/setup/bios.S %D%/mkguest %D%/mkpostgres %D%/ledger %D%/counter %D%/README.md
