/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See directory.h. */
#include "clusterd/validate/directory.h"

#include <glob.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "clusterd/system/exec.h"
#include "clusterd/system/field.h"
#include "clusterd/system/paths.h"
#include "clusterd/validate/accounts.h"
#include "common/cl_cleanup.h"
#include "common/cl_time.h"
#include "common/cl_types.h"
#include "common/cl_nss.h"

#define OUTPUT_BYTES	(4u << 20)
#define DOMAINS_MAX	32u
#define DOMAIN_NAME_MAX 255u
#define NETBIOS_MAX	15u
#define NOT_INSTALLED	127 /* the exit status of env(1) */

struct check {
	const char *root;
	uint64_t end_ms;
	json_t *result, *domains; /* domains is borrowed from result */
	char *out;		  /* of the last program */
};

/* The exit status, or -errno. The output is parsed, so it must not be translated. */
static int run(struct check *c, const char *program, const char *a, const char *b, const char *d)
{
	const uint64_t now_ms = cl_now_ms();

	c->out[0] = '\0';
	if (now_ms >= c->end_ms)
		return -ETIMEDOUT;
	return cd_exec_run((const char *[]){ "env", "LC_ALL=C", program, a, b, d, NULL },
			   (int)(c->end_ms - now_ms), c->out, OUTPUT_BYTES);
}

__attribute__((format(printf, 3, 4))) static void conclude(struct check *c, const char *state,
							   const char *format, ...)
{
	va_list args;

	va_start(args, format);
	json_object_set_new(c->result, "state", json_string(state));
	json_object_set_new(c->result, "text", json_vsprintf(format, args));
	va_end(args);
}

static bool is_domain(const char *name)
{
	for (const char *at = name; *at; at++)
		if (*at <= ' ' || *at > '~')
			return false;
	return name[0] && name[0] != '-' && strlen(name) <= DOMAIN_NAME_MAX;
}

/* online is taken over; null: not known. */
static void domain_add(struct check *c, const char *name, json_t *online)
{
	json_auto_t *domain = json_pack("{s:s s:o}", "name", name, "online", online);

	if (is_domain(name) && json_array_size(c->domains) < DOMAINS_MAX)
		json_array_append(c->domains, domain);
}

static const char *domain_find(const struct check *c, json_type online)
{
	const json_t *domain;

	for (size_t i = 0; (domain = json_array_get(c->domains, i)); i++)
		if (json_typeof(json_object_get(domain, "online")) == online)
			return cd_field_text(domain, "name");
	return NULL;
}

static void domains_conclude(struct check *c, const char *service, const char *unit)
{
	const char *offline = domain_find(c, JSON_FALSE), *unknown = domain_find(c, JSON_NULL);

	if (offline)
		conclude(c, "offline",
			 "%s cannot reach a server of the domain %s. Check the server, DNS and the "
			 "node's clock; a local administrator can log in without the directory.",
			 service, offline);
	else if (unknown || !json_array_size(c->domains))
		conclude(c, "unknown",
			 "%s did not report the state of %s%s. See `journalctl -u %s` on the node.",
			 service, unknown ? "the domain " : "any domain", unknown ? unknown : "",
			 unit);
	else
		conclude(c, "online", "%s is connected to the directory.", service);
}

/* ---- SSSD ---- */

/* Installing libnss-sss is enough to put SSSD into nsswitch.conf. */
static bool sssd_is_configured(const char *root)
{
	char pattern[CD_PATH_MAX];
	glob_t found = { 0 };
	bool configured;

	snprintf(pattern, sizeof(pattern), "%s/etc/sssd/sssd.conf", root);
	if (access(pattern, F_OK) == 0 || errno != ENOENT)
		return true;
	snprintf(pattern, sizeof(pattern), "%s/etc/sssd/conf.d/*.conf", root);
	configured = glob(pattern, 0, NULL, &found) != GLOB_NOMATCH;
	globfree(&found);
	return configured;
}

static bool sssd_is_stopped(const char *root)
{
	CL_CLEANUP_CLOSE int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	struct sockaddr_un address = { .sun_family = AF_UNIX };

	snprintf(address.sun_path, sizeof(address.sun_path), "%s/var/lib/sss/pipes/nss", root);
	return fd >= 0 && connect(fd, (struct sockaddr *)&address, sizeof(address)) < 0 &&
	       (errno == ENOENT || errno == ECONNREFUSED);
}

/* SSSD notices a dead server only by a request, so look up a name that no cache has. */
static json_t *sssd_domain_check(struct check *c, const char *domain)
{
	char user[DOMAIN_NAME_MAX + 64];

	snprintf(user, sizeof(user), "holdfast-check-%llu@%s", (unsigned long long)cl_now_ms(),
		 domain);
	if (run(c, "getent", "--service=sss", "passwd", user) < 0 ||
	    run(c, "sssctl", "domain-status", "--online", domain) != 0)
		return json_null();
	if (strstr(c->out, "Online status: Online"))
		return json_true();
	return strstr(c->out, "Online status: Offline") ? json_false() : json_null();
}

static void sssd_check(struct check *c)
{
	json_t *domain;
	int rc;

	if (sssd_is_stopped(c->root)) {
		conclude(c, "offline",
			 "SSSD is not running, so no directory user can log in. Run `systemctl "
			 "restart sssd` on the node.");
		return;
	}
	rc = run(c, "sssctl", "domain-list", NULL, NULL);
	if (rc != 0) {
		conclude(c, "unknown", "The directory could not be checked: %s.",
			 rc == NOT_INSTALLED ? "sssctl is missing. Install sssd-tools and sssd-dbus"
			 : rc == -ETIMEDOUT
				 ? "SSSD does not respond. Run `systemctl restart sssd`"
				 : "`sssctl domain-list` fails. Install sssd-dbus, or see "
				   "`journalctl -u sssd-ifp`");
		return;
	}
	for (char *rest = c->out, *line; (line = strsep(&rest, "\n"));)
		domain_add(c, line, json_null());
	for (size_t i = 0; (domain = json_array_get(c->domains, i)); i++)
		json_object_set_new(domain, "online",
				    sssd_domain_check(c, cd_field_text(domain, "name")));
	domains_conclude(c, "SSSD", "sssd");
}

/* ---- winbind ---- */

/* winbind also lists BUILTIN and the node's own accounts, which are always online. */
static bool is_local_domain(const char *name)
{
	char host[256] = "";

	(void)gethostname(host, sizeof(host) - 1);
	host[MIN(strcspn(host, "."), NETBIOS_MAX)] = '\0';
	return !strcmp(name, "BUILTIN") || !strcasecmp(name, host);
}

static json_t *winbind_state(const char *text)
{
	if (!strcmp(text, "active connection"))
		return json_true();
	return strcmp(text, "no active connection") ? json_null() : json_false();
}

static void winbind_check(struct check *c)
{
	int rc = run(c, "wbinfo", "--ping", NULL, NULL), reached;

	if (rc == 1) {
		conclude(c, "offline",
			 "winbind is not running, so no directory user can log in. Run `systemctl "
			 "restart winbind` on the node.");
		return;
	}
	/* Connections are made on demand, and this is a demand. */
	reached = rc == 0 ? run(c, "wbinfo", "--ping-dc", NULL, NULL) : rc;
	if (rc != 0 || run(c, "wbinfo", "--online-status", NULL, NULL) != 0) {
		conclude(c, "unknown", "The directory could not be checked: %s.",
			 rc == NOT_INSTALLED
				 ? "wbinfo is missing. Install winbind"
				 : "winbind does not respond. See `journalctl -u winbind`");
		return;
	}
	for (char *rest = c->out, *line; (line = strsep(&rest, "\n"));) {
		char *colon = strstr(line, " : ");

		if (!colon)
			continue;
		*colon = '\0';
		if (!is_local_domain(line))
			domain_add(c, line, winbind_state(colon + strlen(" : ")));
	}
	/* The node's own domain is the first. A trusted one has no connection while it is idle. */
	json_object_set_new(json_array_get(c->domains, 0), "online", json_boolean(reached == 0));
	for (size_t i = 1; i < json_array_size(c->domains); i++)
		if (!json_is_true(json_object_get(json_array_get(c->domains, i), "online")))
			json_object_set_new(json_array_get(c->domains, i), "online", json_null());
	if (reached == 0 && json_array_size(c->domains))
		conclude(c, "online", "winbind is connected to the directory.");
	else
		domains_conclude(c, "winbind", "winbind");
}

/* Returns the NSS service that was checked, or NULL. */
static const char *service_check(struct check *c)
{
	char path[CD_PATH_MAX];
	int sources;

	snprintf(path, sizeof(path), "%s/etc/nsswitch.conf", c->root);
	sources = cl_nss_directories(path);
	if (sources < 0) {
		conclude(c, "unknown", "/etc/nsswitch.conf could not be read: %s.",
			 strerror(-sources));
	} else if ((sources & CL_NSS_SSSD) && sssd_is_configured(c->root)) {
		json_object_set_new(c->result, "service", json_string("sssd"));
		sssd_check(c);
		return "--service=sss";
	} else if (sources & CL_NSS_WINBIND) {
		json_object_set_new(c->result, "service", json_string("winbind"));
		winbind_check(c);
		return "--service=winbind";
	} else if (sources & CL_NSS_LDAP) {
		conclude(c, "unknown",
			 "The node uses the NSS module ldap, whose state cannot be checked. Use "
			 "SSSD, as the guide's login.md describes.");
	} else {
		conclude(c, "none",
			 "The node uses local accounts only. To use Active Directory or LDAP, set "
			 "up SSSD as the guide's login.md describes.");
	}
	return NULL;
}

json_t *cd_directory_read(const char *root, const char *node, unsigned timeout_ms)
{
	CL_CLEANUP_FREE char *out = calloc(1, OUTPUT_BYTES);
	struct check c = { .root = root, .end_ms = cl_now_ms() + timeout_ms, .out = out };
	const char *service;
	bool truncated;
	int rc = 0;

	if (!out)
		abort();
	c.result = json_pack("{s:s s:n s:[]}", "node", node, "service", "domains");
	c.domains = json_object_get(c.result, "domains");
	service = service_check(&c);
	if (service)
		rc = run(&c, "getent", service, "group", NULL);
	truncated = rc != 0 || strlen(out) >= OUTPUT_BYTES - 1;
	json_object_update_new(c.result, cd_accounts_read(root, out));
	if (truncated)
		json_object_set_new(c.result, "groups_truncated", json_true());
	return c.result;
}

json_t *cd_directory_describe(const char *node)
{
	return json_pack("{s:b s:o}", "ok", 1, "directory",
			 cd_directory_read("", node, CD_DIRECTORY_MS));
}
