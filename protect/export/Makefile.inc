# SPDX-License-Identifier: GPL-2.0-or-later
libprotect_a_SOURCES += %D%/server.h %D%/protocol.h %D%/handshake.c %D%/transmission.c
libprotect_a_SOURCES += %D%/export.h %D%/export_task.c %D%/point_changes.c %D%/point_serve.c
libprotect_a_SOURCES += %D%/psk_gnutls.c
libclusterd_io_a_SOURCES += clusterd/protect/exports.c clusterd/protect/exports.h
libclusterd_io_a_SOURCES += clusterd/config/export_json.c clusterd/config/export_json.h
libclusterd_io_a_SOURCES += clusterd/requests/protect/nbd_export.c clusterd/requests/protect/nbd_export.h
clusterd_ctl_clusterctl_SOURCES += clusterd/ctl/protect/nbd_export.c
