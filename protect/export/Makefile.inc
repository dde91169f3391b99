# SPDX-License-Identifier: GPL-2.0-or-later
libprotect_a_SOURCES += %D%/server.h %D%/protocol.h %D%/handshake.c %D%/transmission.c
