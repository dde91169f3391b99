/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Where a bucket is: restic's location syntax, the region, and the style of addresses. No I/O. */
#ifndef PROTECT_S3_ENDPOINT_H
#define PROTECT_S3_ENDPOINT_H

#include "protect/storage/backend.h"

#define S3_PREFIX_MAX	200u
#define S3_REGION_BYTES 64u

struct s3_endpoint {
	bool tls;
	bool host_style;   /* the bucket is part of the host name, and not of the path */
	bool region_given; /* by the user, so the server cannot correct it */
	char host[264];	   /* with the port, unless that is the default */
	char bucket[64];
	char prefix[S3_PREFIX_MAX + 2]; /* empty, or ends with a slash */
	char region[S3_REGION_BYTES];
};

int s3_endpoint_parse(const struct pr_backend_config *config, struct s3_endpoint *ret_endpoint);
/* Adopts the region that the server names. False: nothing has changed. */
bool s3_endpoint_relocate(struct s3_endpoint *endpoint, const char *region);

enum s3_escape {
	S3_ESCAPE_VALUE, /* of a query parameter */
	S3_ESCAPE_PATH,	 /* slashes stay */
	S3_ESCAPE_AGAIN, /* a value that the server has URL-encoded in its own way */
};

/* The one URI encoding that Signature Version 4 accepts. False: `out` is too small. */
bool s3_escape(char *out, size_t cap_bytes, const char *text, enum s3_escape mode);

#endif
