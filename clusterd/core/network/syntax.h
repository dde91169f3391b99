/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The small languages inside network settings. Lists are joined by "+". */
#ifndef CLUSTERD_CORE_NETWORK_SYNTAX_H
#define CLUSTERD_CORE_NETWORK_SYNTAX_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CORE_VLAN_MAX  4094u
#define CORE_RULES_MAX 256u
#define CORE_WORD_MAX  256u

/* Copies the next non-empty part. A part that is too long becomes "?". False at the end. */
bool core_word_next(const char **text, const char *separators, char out[CORE_WORD_MAX]);
bool core_list_has(const char *list, const char *word);
/* The node's value in "DEFAULT,NODE=VALUE,...", or "". */
const char *core_node_value(const char *text, const char *node, char out[CORE_WORD_MAX]);

struct core_vlans {
	uint64_t bits[64];
};

static inline bool core_vlans_have(const struct core_vlans *set, unsigned id)
{
	return set->bits[id / 64 % 64] >> id % 64 & 1;
}

static inline void core_vlan_add(struct core_vlans *set, unsigned id)
{
	set->bits[id / 64 % 64] |= (uint64_t)(id != 0) << id % 64;
}

/* Adds "10-20+30" to the set. */
bool core_vlans_add(struct core_vlans *set, const char *text);
/* The next range above *last, which begins as 0. */
bool core_vlans_next(const struct core_vlans *set, unsigned *first, unsigned *last);

struct core_prefix {
	uint8_t len_bytes; /* 4 or 16; 0: any address */
	uint8_t bits;
	uint8_t bytes[16];
};

bool core_prefix_parse(const char *text, struct core_prefix *ret);

/* "MAC[/BITS]": the first and the last address. */
bool core_mac_range_parse(const char *text, uint8_t ret[2][6]);

struct core_ports {
	unsigned count;			       /* 0: any port */
	uint16_t ranges[CORE_WORD_MAX / 2][2]; /* first and last; as many as a rule can spell */
};

enum core_rule_end { CORE_SOURCE, CORE_DESTINATION };

struct core_rule {
	bool allow, inbound, established;
	bool extended;			 /* uses syntax that nodes below CORE_LEVEL_R4 refuse */
	uint8_t protocol;		 /* the IPv4 number; 0: any */
	struct core_prefix addresses[2]; /* by enum core_rule_end */
	struct core_ports ports[2];	 /* likewise */
};

/* 1: a rule; 0: the end, where only ret->extended is set; -1: `line` is no rule. */
int core_rule_next(const char **text, struct core_rule *ret, char line[CORE_WORD_MAX]);

/* For struct core_field. */
bool core_trunk_valid(const char *text);
bool core_prefixes_valid(const char *text);
bool core_macs_valid(const char *text);
bool core_guards_valid(const char *text);
bool core_roles_valid(const char *text);
bool core_uplinks_valid(const char *text);
bool core_addresses_valid(const char *text);
bool core_functions_valid(const char *text);

#endif
