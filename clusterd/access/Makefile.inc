# SPDX-License-Identifier: GPL-2.0-or-later
libclusterd_io_a_SOURCES += \
	%D%/audit_log.c \
	%D%/audit_log.h \
	%D%/certificate.h \
	%D%/certificate_gnutls.c \
	%D%/rights.c \
	%D%/rights.h \
	%D%/role.c \
	%D%/role.h \
	%D%/sessions.c \
	%D%/sessions.h \
	%D%/tokens.c \
	%D%/tokens.h \
	%D%/totp.h \
	%D%/totp_gnutls.c \
	clusterd/requests/access/access_requests.h \
	clusterd/requests/access/console_certificate.c \
	clusterd/requests/access/group_roles.c \
	clusterd/requests/access/record_change.c \
	clusterd/requests/access/second_factor.c \
	clusterd/requests/access/session_verbs.c \
	clusterd/requests/access/tag_limit.c \
	clusterd/requests/login.c \
	clusterd/requests/login.h \
	clusterd/requests/request_audit.c \
	clusterd/requests/request_listing.c \
	clusterd/requests/request_listing.h \
	clusterd/requests/status_changes.c \
	clusterd/requests/status_changes.h \
	clusterd/requests/request_token.c
clusterd_ctl_clusterctl_SOURCES += clusterd/ctl/access.c clusterd/ctl/access.h \
	clusterd/ctl/restore_rights.c clusterd/ctl/restore_rights.h
EXTRA_DIST += %D%/README.md

test_programs += clusterd_access_test
clusterd_access_test_SOURCES = tests/unit/clusterd/access_test.c
clusterd_access_test_LDADD = $(CLUSTERD_LIBS) $(CUNIT_LIBS)
