# SPDX-License-Identifier: GPL-2.0-or-later
# libFuzzer targets: `make fuzz FUZZ_SECONDS=30`, or `make fuzz FUZZ_TARGETS=NAME`.  A target is one file here, see run.sh.
FUZZ_SECONDS = 30
FUZZ_TARGETS =
EXTRA_DIST += $(wildcard $(srcdir)/tests/fuzz/*_fuzz.c) %D%/run.sh %D%/protect_stubs.c %D%/corpus.c %D%/corpus_images.c %D%/corpus_vmm.c %D%/corpus_csv.c %D%/corpus.h
EXTRA_DIST += %D%/corpus_s3.c
.PHONY: fuzz
fuzz:
	FUZZ_DIR=$(abs_top_builddir)/fuzz sh $(top_srcdir)/tests/fuzz/run.sh $(FUZZ_SECONDS) $(FUZZ_TARGETS)
