/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which physical adapters carry some traffic. All ports of one card are one adapter. */
#ifndef CD_ADAPTERS_H
#define CD_ADAPTERS_H

#include "clusterd/pulse/page.h"

#define CD_ADAPTERS_MAX 32u

struct cd_adapters {
	const char *sysfs; /* "/sys" */
	bool by_port;	   /* each PCI function counts as an adapter */
	bool unknown;	   /* the traffic may also use others */
	unsigned count;
	uint64_t ids[CD_ADAPTERS_MAX];
};

/* flags: of getaddrinfo(), which blocks without AI_NUMERICHOST. Family 0: no such address. */
union pulse_address cd_address_find(const char *host, unsigned port, int flags);

/* These add to the set. Bridges, bonds and VLANs count with all adapters below them. */
void cd_adapters_of_interface(struct cd_adapters *set, const char *name);
void cd_adapters_of_route(struct cd_adapters *set, const union pulse_address *to);
void cd_adapters_of_disk(struct cd_adapters *set, const char *device);
bool cd_adapters_overlap(const struct cd_adapters *a, const struct cd_adapters *b);
/* False also if either set is empty or not known. */
bool cd_adapters_apart(const struct cd_adapters *a, const struct cd_adapters *b);

#endif
