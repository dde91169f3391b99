/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether some cluster link has physical ports that carry no storage traffic. */
#include <netdb.h>
#include <string.h>

#include "clusterd/failover/adapters.h"
#include "clusterd/system/field.h"
#include "clusterd/validate/validate_int.h"

static void route_add(struct cd_adapters *set, const char *host)
{
	const union pulse_address address = cd_address_find(host, 1, AI_NUMERICHOST);

	cd_adapters_of_route(set, &address);
}

/* The volumes' LUNs and shares; before the first volume, every LUN on a SAN. */
static bool storage_add(struct cd_adapters *set, const struct cd_facts *ask, const json_t *facts)
{
	const json_t *item, *path;
	bool any = false;
	size_t i, k;

	json_array_foreach(json_object_get(facts, "luns"), i, item)
	{
		bool used = !ask->n_luns && !ask->n_shares &&
			    json_is_true(json_object_get(item, "san"));

		for (unsigned lun = 0; lun < ask->n_luns; lun++)
			used |= strcmp(ask->luns[lun].id, cd_field_text(item, "id")) == 0;
		json_array_foreach(used ? json_object_get(item, "paths") : NULL, k, path)
		{
			cd_adapters_of_disk(set, cd_field_text(path, "device"));
			any = true;
		}
	}
	json_array_foreach(json_object_get(facts, "shares"), i, item)
	{
		if (!cd_field_text(item, "server")[0])
			continue;
		route_add(set, cd_field_text(item, "server"));
		any = true;
	}
	return any;
}

const char *cd_adapters_fact(const char *sysfs, const struct cd_facts *ask, const json_t *facts)
{
	struct cd_adapters storage = { .sysfs = sysfs, .by_port = true };
	const json_t *links = json_object_get(facts, "links"), *link;
	const char *verdict = "shared";
	size_t i;

	if (!json_array_size(links) || !storage_add(&storage, ask, facts))
		return "";
	for (json_int_t number = 0; number < CORE_LINKS_MAX; number++) {
		struct cd_adapters ports = { .sysfs = sysfs, .by_port = true };
		bool exists = false;

		json_array_foreach(links, i, link)
		{
			if (json_integer_value(json_object_get(link, "link")) != number)
				continue;
			route_add(&ports, cd_field_text(link, "address"));
			exists = true;
		}
		if (cd_adapters_apart(&ports, &storage))
			return "apart";
		if (exists && !cd_adapters_overlap(&ports, &storage))
			verdict = "unknown";
	}
	return verdict;
}
