# SPDX-License-Identifier: GPL-2.0-or-later
# Static, because it runs on the lab's nodes and wherever an image is.
if !SANITIZERS
noinst_PROGRAMS += %D%/stampcheck
endif
%C%_stampcheck_SOURCES = %D%/stampcheck.c
%C%_stampcheck_LDFLAGS = -static
%C%_stampcheck_LDADD = $(STAMPS_LIBS)
