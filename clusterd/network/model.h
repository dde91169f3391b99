/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A node's networking as JSON documents (README.md): what the log wants, what the kernel has, and
 * the plan between them. Nothing declared here does I/O.
 */
#ifndef CD_NETWORK_MODEL_H
#define CD_NETWORK_MODEL_H

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "clusterd/core/core.h"
#include "clusterd/system/field.h"

#define NET_NAME_MAX	   16u
#define NET_VXLAN_PORT	   4789
#define NET_PROBE_MAC	   "03:48:46:00:00:01"
#define NET_RULES	   "the nftables table" /* the subject of its step */
#define NET_TRIED	   "the new settings"	/* an object beside the one that it may replace */
#define NET_MARK	   "holdfast" /* the table's name, and the alias of a managed tap */
#define NET_HTB		   "4846"     /* the handle of the uplinks' qdisc */
#define NET_CLASS_FIRST	   16
#define NET_NATIVE_VLAN	   1
#define NET_GUIDE(section) "see \"" section "\" in the guide's networks.md"

static inline int net_number(const json_t *json, const char *key)
{
	return (int)json_integer_value(json_object_get(json, key));
}

static inline bool net_flag(const json_t *json, const char *key)
{
	return json_is_true(json_object_get(json, key));
}

static inline bool net_is(const json_t *json, const char *key, const char *text)
{
	return !strcmp(cd_field_text(json, key), text);
}

static inline json_t *net_at(const json_t *json, const char *key, const char *name)
{
	return json_object_get(json_object_get(json, key), name);
}

/* Whether Holdfast created the device: a switch, bond, tenant bridge, VXLAN, ifb or probe tap. */
static inline bool net_is_own(const char *name)
{
	return !strncmp(name, "hf", 2) && name[2] && strchr("sbvxip", name[2]) && name[3] == '-';
}

/* The object at key, which is created if it is missing. */
static inline json_t *net_child(json_t *json, const char *key)
{
	if (!json_object_get(json, key))
		json_object_set_new(json, key, json_object());
	return json_object_get(json, key);
}

/* Declares `name` and `value`. The body must not add or remove members. */
/* NOLINTBEGIN(bugprone-macro-parentheses) */
#define NET_EACH(json, key, name, value)                                                           \
	for (const char *name =                                                                    \
		     json_object_iter_key(json_object_iter(json_object_get(json, key)));           \
	     name; name = json_object_iter_key(json_object_iter_next(                              \
			   json_object_get(json, key), json_object_key_to_iter(name))))            \
		for (json_t *value = json_object_iter_value(json_object_key_to_iter(name)); value; \
		     value = NULL)
/* NOLINTEND(bugprone-macro-parentheses) */

/* ---- wanted.c ---- */
enum net_stage { NET_BEFORE_TURN, NET_FROM_TURN, NET_COMMITTED };
/* tried: a changed definition or NULL. */
json_t *net_wanted(const struct core_state *st, uint8_t node, const struct core_netdef *tried,
		   enum net_stage stage);
/* The bridge behind what a NIC names. */
void net_bridge_name(const struct core_state *st, const char *name, char out[NET_NAME_MAX]);

/* ---- plan.c ---- */
json_t *net_plan(const json_t *wanted, const json_t *observed);
/* Why the tried definition cannot be applied, or NULL. */
const char *net_plan_problem(const json_t *wanted, const json_t *plan, const char *name);

/* ---- plan_pools.c ---- */
/* Why the pool cannot use this device of its list, or NULL. */
const char *net_pci_problem(const json_t *observed, const json_t *pool, const char *address);

/* ---- rules.c ---- */
/* The contents of the nftables tables; "" if none are needed. free() it. */
char *net_rules(const json_t *wanted, const json_t *plan);

#endif
