/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The texts of storage.h, all of which become arguments of iscsiadm or mount. */
#include <string.h>

#include "clusterd/core/explain/text.h"
#include "clusterd/core/network/storage.h"

#define DIGITS	     "0123456789"
#define ALPHANUMERIC DIGITS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define HOST_MAX     200u
#define PORTALS_MAX  32u

static bool consists_of(const char *text, const char *characters)
{
	return text[0] && !text[strspn(text, characters)];
}

/* The rest of the text, or NULL. */
static const char *after(const char *text, const char *prefix)
{
	return strncmp(text, prefix, strlen(prefix)) ? NULL : text + strlen(prefix);
}

static bool is_address(const char *text, unsigned len_bytes)
{
	struct core_prefix prefix;

	return !strchr(text, '/') && core_prefix_parse(text, &prefix) &&
	       prefix.len_bytes == len_bytes;
}

/* Copies a name, an IPv4 address or "[IPv6]". Returns what follows, or NULL. */
static const char *host_take(const char *text, char out[CORE_WORD_MAX])
{
	const bool v6 = text[0] == '[';
	const size_t len = v6 ? strcspn(text, "]") : strspn(text, ALPHANUMERIC "._-");

	if (!len || len > HOST_MAX || text[0] == '-' || (v6 && !text[len]))
		return NULL;
	core_str_copy(out, len + 1, text);
	if (v6 ? !is_address(out + 1, 16) : consists_of(out, DIGITS ".") && !is_address(out, 4))
		return NULL;
	core_str_copy(out, len + v6 + 1, text);
	return text + len + v6;
}

static bool is_port(const char *text)
{
	return consists_of(text, DIGITS) && text[0] != '0' &&
	       (strlen(text) < 5 || (strlen(text) == 5 && strcmp(text, "65535") <= 0));
}

int core_portal_next(const char **list, char out[CORE_WORD_MAX])
{
	char item[CORE_WORD_MAX], host[CORE_WORD_MAX];
	const char *rest;

	if (!core_word_next(list, ",+ ", item))
		return 0;
	if (is_address(item, 16)) {
		core_text_join(out, CORE_WORD_MAX, "[", item, "]:3260", NULL);
		return 1;
	}
	rest = host_take(item, host);
	if (!rest || (rest[0] && (rest[0] != ':' || !is_port(rest + 1))))
		return -1;
	core_text_join(out, CORE_WORD_MAX, host, rest[0] ? rest : ":3260", NULL);
	return 1;
}

bool core_portals_valid(const char *text)
{
	char portal[CORE_WORD_MAX];
	unsigned count = 0;
	int found;

	while ((found = core_portal_next(&text, portal)) > 0)
		count++;
	return !found && count && count <= PORTALS_MAX;
}

bool core_target_valid(const char *text)
{
	return (after(text, "iqn.") || after(text, "eui.") || after(text, "naa.")) &&
	       consists_of(text + 4, ALPHANUMERIC ".:_-") && strlen(text) <= 223;
}

const char *core_share_parse(const char *source, char out[CORE_SOURCE_MAX])
{
	const char *smb = after(source, "smb://"), *nfs = after(source, "nfs://"), *path;
	char host[CORE_WORD_MAX];

	if (after(source, "//") || after(source, "\\\\"))
		smb = source + 2;
	path = host_take(smb ? smb : nfs ? nfs : source, host);
	if (!path || strchr(path, ',') || strlen(source) >= CORE_SOURCE_MAX)
		return NULL;
	if (!smb) {
		path = nfs ? path : after(path, ":");
		core_text_join(out, CORE_SOURCE_MAX, host, ":", path, NULL);
		return path && path[0] == '/' ? "nfs" : NULL;
	}
	core_text_join(out, CORE_SOURCE_MAX, "//", host, path, NULL);
	for (char *at; (at = strchr(out, '\\'));)
		*at = '/';
	path = out + 2 + strlen(host);
	return path[0] == '/' && path[1] && path[1] != '/' ? "cifs" : NULL;
}

bool core_source_valid(const char *text)
{
	char source[CORE_SOURCE_MAX];

	return core_share_parse(text, source);
}

/* No secret, and nothing that makes mount(8) do something else than mount this share once. */
bool core_mount_options_valid(const char *text)
{
	static const char *const refused[] = { "pass", "cred",	  "user", "bind", "rbind",
					       "move", "remount", "loop", "x-",	  "X-",
					       "bg",   "helper",  "suid", "dev",  "multiuser" };
	char option[CORE_WORD_MAX];

	if (!consists_of(text, ALPHANUMERIC ",=._:-"))
		return false;
	while (core_word_next(&text, ",", option)) {
		if (strcmp(option, "?") == 0) /* too long to be checked */
			return false;
		for (size_t i = 0; i < CL_ARRAY_LEN(refused); i++)
			if (after(option, refused[i]))
				return false;
	}
	return true;
}
