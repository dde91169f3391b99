# SPDX-License-Identifier: GPL-2.0-or-later
# Reference files of the releases (README.md).
test_programs += compat_replay_test compat_stored_test
compat_replay_test_SOURCES = %D%/replay_test.c %D%/replay.h
compat_stored_test_SOURCES = %D%/stored_test.c
compat_stored_test_LDADD = $(CLUSTERD_LIBS) $(CUNIT_LIBS)
test_scripts += %D%/disks_test.py %D%/imports_test.py %D%/interface-test.sh
dist_check_SCRIPTS += %D%/build-release %D%/counter_kernel.py %D%/interface.py %D%/record %D%/record-lab.sh %D%/replies.py %D%/verb_table.py
EXTRA_DIST += %D%/json_keys.py %D%/README.md %D%/withdrawn.txt %D%/counter.sh %D%/record_log.c %D%/record_texts.c %D%/92eca6f %D%/59ed8097 %D%/64b78b61 %D%/bc8deb61
test_programs += compat_nvram_test
compat_nvram_test_SOURCES = %D%/nvram_test.c
compat_nvram_test_LDADD = libvmm_io.a libvmm.a $(COMMON_LIBS) $(TPMS_LIBS) $(CUNIT_LIBS)
EXTRA_DIST += %D%/record-nvram.sh
.PHONY: cluster-replies
cluster-replies: cluster-programs
	$(srcdir)/tests/compat/replies.py
