# SPDX-License-Identifier: GPL-2.0-or-later
# The web console.  libconsole.a is everything but main() and libwebsockets, for the unit tests and the fuzzer.
noinst_LIBRARIES += libconsole.a libconsole_lws.a
sbin_PROGRAMS += console/holdfast-console
pkglibexec_PROGRAMS += console/login-check
noinst_PROGRAMS += console/openapi

libconsole_a_SOURCES = %D%/address.c %D%/address.h %D%/ask.c %D%/ask.h %D%/edge.c %D%/edge.h %D%/files.c %D%/files.h \
	%D%/limits.c %D%/limits.h %D%/sessions.c %D%/sessions.h %D%/terminal.c %D%/terminal.h \
	%D%/verbs.c %D%/verbs.h %D%/watch.c %D%/watch.h %D%/feed.c %D%/feed.h %D%/import_map.c %D%/import_map.h
libconsole_a_CFLAGS = $(AM_CFLAGS) $(JANSSON_CFLAGS)

libconsole_lws_a_SOURCES = %D%/download_lws.c %D%/reply_lws.c %D%/request_lws.c %D%/serial_lws.c %D%/server_lws.c %D%/server_lws.h %D%/stream_lws.c \
	%D%/certificate.c %D%/certificate.h %D%/upkeep_lws.c
libconsole_lws_a_CFLAGS = $(AM_CFLAGS) $(JANSSON_CFLAGS) $(WEBSOCKETS_CFLAGS)

console_holdfast_console_SOURCES = %D%/main.c
console_holdfast_console_CPPFLAGS = $(AM_CPPFLAGS) -DHF_DATADIR='"$(pkgdatadir)"'
console_holdfast_console_CFLAGS = $(AM_CFLAGS) $(JANSSON_CFLAGS) $(WEBSOCKETS_CFLAGS)
console_holdfast_console_LDADD = libversion.a libconsole_lws.a libconsole.a libclusterd_io.a libclusterd_core.a $(COMMON_LIBS) $(WEBSOCKETS_LIBS) -lssl -lcrypto -lpthread

# Asks PAM whether a password is right; clusterd runs it.
console_login_check_SOURCES = %D%/login_check_pam.c
console_login_check_CFLAGS = $(AM_CFLAGS) $(PAM_CFLAGS)
console_login_check_LDADD = libcommon_io.a libcommon.a $(PAM_LIBS)

# The API description is generated from the table of verbs, and installed with the pages.
console_openapi_SOURCES = %D%/openapi.c %D%/schema/schema.c %D%/schema/schema.h %D%/schema/types.h
console_openapi_CFLAGS = $(AM_CFLAGS) $(JANSSON_CFLAGS)
console_openapi_LDADD = libconsole.a libclusterd_io.a libclusterd_core.a $(COMMON_LIBS)
console/openapi.json: console/openapi$(EXEEXT)
	$(AM_V_GEN)console/openapi > $@.tmp && mv $@.tmp $@
nodist_pages_DATA = console/openapi.json
CLEANFILES += console/openapi.json

# The wizards and forms in Chromium, on real volumes and VMs.
.PHONY: operations-console
operations-console: operations-stage
	$(srcdir)/tests/operations/web_console.py $(STAGE)
	$(srcdir)/tests/operations/two_sites.py $(STAGE) console
	$(srcdir)/tests/operations/two_sites.py $(STAGE) console_backups --nodes 1
.PHONY: console-tour
console-tour: operations-stage
	$(srcdir)/tests/operations/console_tour.py $(STAGE)
EXTRA_DIST += tests/lab/console/browser_tour.py tests/lab/console/by_label.py tests/operations/console_tour.py
EXTRA_DIST += bench/console tests/cluster/console_scale.py tests/cluster/console_setup.py tests/lab/console/browser_outage.py tests/lab/console/browser_protect.py tests/lab/console/browser_storage.py tests/operations/web_console.py

pagesdir = $(pkgdatadir)/console
dist_pages_DATA = $(wildcard $(srcdir)/console/pages/*)
pamdir = $(sysconfdir)/pam.d
dist_pam_DATA = %D%/pam/holdfast
EXTRA_DIST += %D%/README.md
