/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * iSCSI targets and NFS or SMB shares, from CORE_LEVEL_R5 on. They are definitions (network.h) that
 * change without a round: each node connects by itself, and keeps trying (clusterd/connections).
 */
#ifndef CLUSTERD_CORE_NETWORK_STORAGE_H
#define CLUSTERD_CORE_NETWORK_STORAGE_H

#include "clusterd/core/network/network.h"

#define CORE_SHARES_DIRECTORY "/mnt/holdfast"
#define CORE_SOURCE_MAX	      320u

#define CORE_STORAGE_KINDS (1u << CORE_NETDEF_ISCSI | 1u << CORE_NETDEF_SHARE)

static inline bool core_netdef_is_storage(const struct core_netdef *def)
{
	return def->kind >= CORE_NETDEF_ISCSI;
}

/* Takes the next portal off the list, as ADDRESS:PORT. 1, 0 at the end, or -1: it is no portal. */
int core_portal_next(const char **list, char out[CORE_WORD_MAX]);
/* "nfs" or "cifs", with the source as mount(8) takes it; NULL: it is no share. */
const char *core_share_parse(const char *source, char out[CORE_SOURCE_MAX]);

/* For struct core_field. */
bool core_portals_valid(const char *text);
bool core_target_valid(const char *text);
bool core_source_valid(const char *text);
bool core_mount_options_valid(const char *text);

/* What core_netdef_check() and core_netdef_unused_check() add for these kinds. */
void core_storage_check(const struct core_state *st, const struct core_netdef *def,
			struct core_answer *ans);
void core_storage_unused_check(const struct core_state *st, const struct core_netdef *def,
			       struct core_answer *ans);

#endif
