/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See endpoint.h. */
#include "protect/storage/s3/endpoint.h"

#include <ctype.h>
#include <stdio.h>

#define DIGITS	     "0123456789"
#define LOWER	     "abcdefghijklmnopqrstuvwxyz"
#define ALPHANUMERIC DIGITS LOWER "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define AMAZON	     ".amazonaws.com"

bool s3_escape(char *out, size_t cap_bytes, const char *text, enum s3_escape mode)
{
	size_t len = 0;

	for (const unsigned char *at = (const unsigned char *)text; *at; at++) {
		unsigned char c = *at;

		if (mode == S3_ESCAPE_AGAIN && c == '+') {
			c = ' ';
		} else if (mode == S3_ESCAPE_AGAIN && c == '%' && isxdigit(at[1]) &&
			   isxdigit(at[2])) {
			c = strtoul((const char[]){ at[1], at[2], 0 }, NULL, 16);
			at += 2;
		}
		if (len + sizeof("%00") > cap_bytes) {
			out[0] = 0;
			return false;
		}
		if ((c && strchr(ALPHANUMERIC "-._~", c)) || (c == '/' && mode == S3_ESCAPE_PATH))
			out[len++] = c;
		else
			len += snprintf(out + len, cap_bytes - len, "%%%02X", c);
	}
	out[len] = 0;
	return true;
}

static bool consists_of(const char *text, const char *allowed)
{
	return *text && !text[strspn(text, allowed)];
}

static bool skip(const char **text, const char *word)
{
	if (strncasecmp(*text, word, strlen(word)) != 0)
		return false;
	*text += strlen(word);
	return true;
}

/* Copies up to the next slash, and advances past it. False: too long. */
static bool segment_take(const char **text, char *out, size_t cap_bytes)
{
	const size_t len = strcspn(*text, "/");

	if (len >= cap_bytes)
		return false;
	memcpy(out, *text, len);
	out[len] = 0;
	*text += len + strspn(*text + len, "/");
	return true;
}

static bool host_take(const char **text, struct s3_endpoint *e)
{
	unsigned long port;
	char *end;

	if (!segment_take(text, e->host, sizeof(e->host)))
		return false;
	for (char *c = e->host; *c; c++)
		*c = tolower((unsigned char)*c);
	if (e->host[0] == '[') {
		end = e->host + 1 + strspn(e->host + 1, DIGITS "abcdef:.");
		if (*end++ != ']')
			return false;
	} else {
		end = e->host + strspn(e->host, DIGITS LOWER "-._");
	}
	if (end == e->host || !*end)
		return end != e->host;
	if (*end != ':' || !consists_of(end + 1, DIGITS))
		return false;
	port = strtoul(end + 1, NULL, 10);
	if (port == (e->tls ? 443 : 80))
		*end = 0;
	return port >= 1 && port <= UINT16_MAX;
}

/* Refuses what restic would read differently, in a URL or by cleaning the path. */
static bool prefix_take(const char *text, struct s3_endpoint *e)
{
	for (const char *c = text; *c; c++)
		if (iscntrl((unsigned char)*c) || strchr("?#%\\", *c) || (*c == ' ' && !c[1]))
			return false;
	for (size_t len = 0; *text;) {
		char *segment = e->prefix + len;

		if (!segment_take(&text, segment, S3_PREFIX_MAX + 1 - len) ||
		    !strcmp(segment, ".") || !strcmp(segment, ".."))
			return false;
		len += strlen(segment);
		e->prefix[len++] = '/';
	}
	return true;
}

static bool region_set(struct s3_endpoint *e, const char *region)
{
	if (!consists_of(region, ALPHANUMERIC "-_") || strlen(region) >= sizeof(e->region))
		return false;
	memcpy(e->region, region, strlen(region) + 1);
	return true;
}

/* Providers name their hosts like s3.eu-west-1.example.com. */
static void region_guess(struct s3_endpoint *e)
{
	const char *host = e->host;
	char label[S3_REGION_BYTES] = "";

	if (skip(&host, "s3.dualstack.") || skip(&host, "s3.") || skip(&host, "s3-"))
		memcpy(label, host, MIN(strcspn(host, ".:"), sizeof(label) - 1));
	if (!strchr(label, '-') || !strpbrk(label, DIGITS) || !region_set(e, label))
		region_set(e, "us-east-1");
}

/* Amazon's global host only redirects for the buckets of newer regions. */
static void host_regionalize(struct s3_endpoint *e)
{
	if (!strcmp(e->host, "s3" AMAZON))
		snprintf(e->host, sizeof(e->host), "s3.%.63s" AMAZON, e->region);
}

bool s3_endpoint_relocate(struct s3_endpoint *endpoint, const char *region)
{
	if (endpoint->region_given || !strcmp(endpoint->region, region) ||
	    !region_set(endpoint, region))
		return false;
	host_regionalize(endpoint);
	return true;
}

static int style_choose(struct s3_endpoint *e, const char *style)
{
	/* A wildcard certificate does not cover a bucket with a dot in its name. */
	if (!style || !*style)
		e->host_style = strstr(e->host, AMAZON) && consists_of(e->bucket, DIGITS LOWER "-");
	else if (!strcasecmp(style, "host"))
		e->host_style = true;
	else if (strcasecmp(style, "path") != 0)
		return pr_fail(-EINVAL, "S3 style '%s': expected path or host", style);
	if (e->host_style && (e->host[0] == '[' || consists_of(e->host, DIGITS ".:")))
		return pr_fail(-EINVAL, "the S3 style host needs a host name, but %s is an address",
			       e->host);
	return 0;
}

static int location_parse(const char *location, struct s3_endpoint *e)
{
	const char *text = location;
	const bool is_s3 = skip(&text, "s3:");

	e->tls = !skip(&text, "http://");
	if (e->tls && !skip(&text, "https://"))
		skip(&text, "//");
	if (!is_s3 || !host_take(&text, e) || !*text) {
		/* This message must not repeat a secret. */
		if (strchr(location, '@'))
			return pr_fail(-EINVAL, "an S3 location must not contain credentials");
		return pr_fail(
			-EINVAL,
			"location '%.120s': expected s3:[https://]HOST[:PORT]/BUCKET[/PREFIX]",
			location);
	}
	if (!segment_take(&text, e->bucket, sizeof(e->bucket)) || strlen(e->bucket) < 3 ||
	    !consists_of(e->bucket, ALPHANUMERIC "-._"))
		return pr_fail(-EINVAL,
			       "location '%.120s': a bucket's name has 3 to 63 letters, digits, "
			       "dots and hyphens",
			       location);
	if (!prefix_take(text, e))
		return pr_fail(-EINVAL,
			       "location '%.100s': a prefix has at most %u bytes, and no . or .. "
			       "part, final space, control character or any of ?#%%\\",
			       location, S3_PREFIX_MAX);
	return 0;
}

int s3_endpoint_parse(const struct pr_backend_config *config, struct s3_endpoint *ret_endpoint)
{
	struct s3_endpoint *e = ret_endpoint;
	int rc;

	*e = (struct s3_endpoint){ 0 };
	rc = location_parse(config->location, e);
	if (rc < 0)
		return rc;
	e->region_given = config->region && *config->region;
	if (!e->region_given)
		region_guess(e);
	else if (region_set(e, config->region))
		host_regionalize(e);
	else
		return pr_fail(-EINVAL, "region '%.80s': expected a name such as eu-west-1",
			       config->region);
	return style_choose(e, config->style);
}
