# SPDX-License-Identifier: GPL-2.0-or-later
libclusterd_io_a_SOURCES += \
	%D%/audit_log.c \
	%D%/audit_log.h \
	%D%/role.c \
	%D%/role.h \
	%D%/tokens.c \
	%D%/tokens.h \
	clusterd/requests/request_audit.c \
	clusterd/requests/request_listing.c \
	clusterd/requests/request_listing.h \
	clusterd/requests/request_token.c
clusterd_ctl_clusterctl_SOURCES += clusterd/ctl/access.c clusterd/ctl/access.h
EXTRA_DIST += %D%/README.md
