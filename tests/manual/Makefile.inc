# SPDX-License-Identifier: GPL-2.0-or-later
# Tests of the README and the guide (README.md).
%D%/boot.bin: %D%/boot.S
	$(AM_V_GEN)$(MKDIR_P) $(@D) && $(CC) -c -o $@ $< && objcopy -O binary -j .text $@
CLEANFILES += %D%/boot.bin

test_scripts += %D%/lint.py
dist_check_SCRIPTS += %D%/walk.py
EXTRA_DIST += %D%/README.md %D%/boot.S %D%/browser_day.py %D%/day_one.py %D%/day_one_browser.py %D%/equipment.py %D%/example.py %D%/pages.py

.PHONY: manual manual-programs
manual-programs: operations-programs %D%/boot.bin
manual: operations-stage manual-programs
	$(srcdir)/%D%/walk.py --stage $(STAGE)
