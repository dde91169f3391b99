/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What an array advertises in a SendTargets discovery, as iscsiadm prints it. */
#ifndef CD_CONNECTIONS_DISCOVERY_H
#define CD_CONNECTIONS_DISCOVERY_H

#include <stdbool.h>
#include <stdint.h>

struct cd_advertised {
	char portal[512];
	const char *target; /* a valid name, behind the portal in the same buffer */
	uint16_t tag;	    /* of the portal group */
};

/* Takes the next line "ADDRESS:PORT,TAG TARGET" off the text, and skips all other lines. */
bool cd_advertised_next(const char **text, struct cd_advertised *ret);

#endif
