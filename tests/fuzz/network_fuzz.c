/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Settings of networks and NICs. Accepted text has no character that means something to ip or nft.
 * The same bytes also serve as a probe.
 *
 * fuzz-sources: clusterd/core/network/syntax.c clusterd/core/explain/text.c
 * fuzz-sources: clusterd/network/rules.c clusterd/network/probe_frame.c clusterd/system/field.c
 * fuzz-sources: clusterd/core/network/storage_syntax.c clusterd/connections/discovery.c
 * fuzz-sources: common/cl_text.c common/cl_types.c common/cl_units.c
 * fuzz-flags: -ljansson
 */
#include <stdlib.h>

#include "clusterd/connections/discovery.h"
#include "clusterd/core/network/storage.h"
#include "clusterd/network/model.h"
#include "clusterd/network/probe_frame.h"

/* What becomes an argument of iscsiadm or mount is never an option, and parses to itself. */
static void storage_parse(const char *text)
{
	char once[CORE_SOURCE_MAX], twice[CORE_SOURCE_MAX];
	struct cd_advertised found;

	for (const char *lines = text; cd_advertised_next(&lines, &found);)
		if (found.target[0] == '-' || strpbrk(found.target, "/ \n"))
			abort();
	if (core_share_parse(text, once) &&
	    (once[0] == '-' || !core_share_parse(once, twice) || strcmp(once, twice) != 0))
		abort();
	if (core_target_valid(text) && strpbrk(text, "/ "))
		abort();
	if (core_mount_options_valid(text) && strstr(text, ",pass"))
		abort();
	while (core_portal_next(&text, once) > 0)
		if (once[0] == '-' || !core_portals_valid(once))
			abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	char *text = strndup((const char *)data, len), *rules, value[CORE_WORD_MAX];
	json_auto_t *wanted = json_pack("{s:{s:s s:s+} s:{s:{s:b s:s s:s s:s}}}", "acls", "a", text,
					"b", "deny in tcp from ", text, "ports", "hf0.0", "managed",
					1, "guards", "all", "ip", text, "macs", text);

	storage_parse(text);
	if ((core_uplinks_valid(text) || core_addresses_valid(text) || core_functions_valid(text) ||
	     core_trunk_valid(text) || core_prefixes_valid(text) || core_guards_valid(text) ||
	     core_roles_valid(text) || core_macs_valid(text)) &&
	    strpbrk(core_node_value(text, "n1", value), " \t\n\"'#;\\"))
		abort();
	(void)net_probe_parse(data, len, &(struct net_probe){ 0 }, &(uint16_t){ 0 });
	rules = net_rules(wanted, NULL);
	if (strpbrk(rules, "'#$\\ABZ"))
		abort();
	free(rules);
	free(text);
	return 0;
}
