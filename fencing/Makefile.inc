# SPDX-License-Identifier: GPL-2.0-or-later
# libfencing.a is pure; libfencing_io.a asks fence-agent, the one program that is linked with Pacemaker's libraries.
noinst_LIBRARIES += libfencing.a libfencing_io.a libfence_agent.a
pure_archives += libfencing.a
libfencing_a_SOURCES = %D%/fencing.h %D%/device.c %D%/levels.c %D%/levels.h
libfencing_io_a_SOURCES = %D%/ask_json.c %D%/secrets.c %D%/secrets.h
libfencing_io_a_CFLAGS = $(AM_CFLAGS) $(JANSSON_CFLAGS)
FENCING_LIBS = libfencing_io.a libfencing.a libcommon_io.a

libfence_agent_a_SOURCES = \
	%D%/agent/agent.h %D%/agent/answer.c %D%/agent/off.c \
	%D%/agent/metadata.h %D%/agent/metadata_xml.c %D%/agent/check.c \
	%D%/agent/metadata_stonithd.c %D%/agent/run_crmservice.c \
	%D%/agent/summary.h %D%/agent/summary_zlib.c %D%/agent/supervise.c %D%/agent/supervise.h
libfence_agent_a_CFLAGS = $(AM_CFLAGS) $(PACEMAKER_CFLAGS)

pkglibexec_PROGRAMS += fencing/agent/fence-agent
fencing_agent_fence_agent_SOURCES = %D%/agent/main.c
fencing_agent_fence_agent_CFLAGS = $(AM_CFLAGS) $(JANSSON_CFLAGS)
fencing_agent_fence_agent_LDADD = libfence_agent.a libfencing.a libcommon_io.a libcommon.a $(PACEMAKER_LIBS) $(JANSSON_LIBS) $(ZLIB_LIBS)
