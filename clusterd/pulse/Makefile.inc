# SPDX-License-Identifier: GPL-2.0-or-later
clusterd_core_sources += %D%/hurry.c %D%/message.c %D%/message.h %D%/probe_paths.c %D%/probe_paths.h %D%/pulse.c %D%/pulse.h %D%/suspicion.c %D%/view.h \
	clusterd/replica/pulses.c
libclusterd_io_a_SOURCES += %D%/page.c %D%/page.h \
	clusterd/corosync/authkey_gnutls.c clusterd/corosync/authkey_gnutls.h \
	clusterd/corosync/hurry_cmap.c clusterd/corosync/hurry_cmap.h

pkglibexec_PROGRAMS += %D%/pulsed
%C%_pulsed_SOURCES = %D%/main.c %D%/probe_scsi3pr.c %D%/pulsed.h %D%/udp_gnutls.c
%C%_pulsed_CFLAGS = $(libclusterd_io_a_CFLAGS)
%C%_pulsed_LDADD = $(CLUSTERD_LIBS)
