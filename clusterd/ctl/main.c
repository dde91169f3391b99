/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * clusterctl: its options, and how a command line is taken apart.  The commands are in requests/verb_table.h; what
 * each does is in verbs.c.
 */
#include <getopt.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clusterd/config/durations.h"
#include "clusterd/config/guest_os.h"
#include "clusterd/core/vm/settings/field.h"
#include "clusterd/core/network/storage.h"
#include "clusterd/ctl/access.h"
#include "clusterd/ctl/import/batch/batch.h"
#include "clusterd/ctl/bulk/bulk.h"
#include "clusterd/ctl/choices.h"
#include "clusterd/ctl/ctl.h"
#include "clusterd/ctl/drill/commands.h"
#include "clusterd/ctl/help/help.h"
#include "clusterd/ctl/import/source.h"
#include "clusterd/ctl/network/network.h"
#include "clusterd/ctl/parse.h"
#include "clusterd/ctl/protect/protect.h"
#include "clusterd/system/ipc_qb.h"
#include "common/cl_version.h"

#define TIMEOUT_DEFAULT_S 300
#define TIMEOUT_STOP_S 900 /* Windows has 600 s to shut down */

/* ---- the table ------------------------------------------------------------------------------ */

#define CD_CHANGE(name, kind, members, run, usage) { run, usage, name, members },
#define CTL_COMMAND(run, usage) { run, usage, NULL, "" },

static const struct ctl_command commands[] = {
#include "clusterd/requests/verb_table.h"
};

#define CTL_DEFAULT_VERB(noun, verb) { noun, verb },

static const struct {
	const char *noun, *verb;
} default_verbs[] = {
#include "clusterd/requests/verb_table.h"
};

/* The words of each command, by its index in commands[]. */
static struct ctl_words words[CL_ARRAY_LEN(commands)];

static void words_make(void)
{
	for (unsigned i = 0; i < CL_ARRAY_LEN(commands); i++)
		ctl_usage_parse(commands[i].usage, &words[i]);
}

/* --usage, which the completion reads: all commands, or those that begin with the words that were given. */
static int usage(int argc, char **argv)
{
	printf("usage: clusterctl COMMAND [--json] [--no-wait] [--timeout SECONDS]\n\n");
	for (unsigned i = 0; i < CL_ARRAY_LEN(commands); i++) {
		if (argc && strcmp(argv[0], words[i].noun) != 0)
			continue;
		if (argc > 1 && words[i].verb[0] && strcmp(argv[1], words[i].verb) != 0)
			continue;
		printf("  clusterctl %s\n", commands[i].usage);
	}
	printf("\nexit: 0 done, 1 failed, 2 usage, 3 no clusterd or no cluster here, 4 timed out,"
	       " 5 no quorum; see clusterctl(8)\n");
	return 0;
}

/* ---- options -------------------------------------------------------------------------------- */

/* A text or a flag of struct ctl. */
#define TEXT(name, field) { name, required_argument, offsetof(struct ctl, field), false }
#define FLAG(name, field) { name, no_argument, offsetof(struct ctl, field), false }
/* A scoped option exists only for the commands that name it, so that abbreviations such as --ta and --de stay unambiguous. */
#define SCOPED_TEXT(name, field) { name, required_argument, offsetof(struct ctl, field), true }
#define SCOPED_FLAG(name, field) { name, no_argument, offsetof(struct ctl, field), true }
#define HARDWARE(tag, member, type, key, option, ...) CORE_IF_VALUE_##type(TEXT(option, hardware.member), )

static const struct {
	const char *name;
	int has_arg;
	size_t at;
	bool scoped;
} plain_options[] = {
	FLAG("background", background), FLAG("thin", thin), FLAG("linked", linked),
	FLAG("instant", instant), FLAG("keep-chain", keep_chain), FLAG("on-all-nodes", on_all_nodes),
	TEXT("address", address), TEXT("token", token),	      TEXT("token-ms", token_ms),
	TEXT("name", name),	  FLAG("drain", drain),	      FLAG("failback", failback),
	FLAG("shutdown", shutdown), FLAG("keep-out", keep_out), FLAG("unfence", unfence),
	TEXT("lun", lun),	  FLAG("import", import),     FLAG("force", force),
	CORE_VM_FIELDS(HARDWARE, CORE_FIELD_SKIP)
	TEXT("to", to),	      FLAG("live", live),
	FLAG("quick", quick),	  FLAG("follow", follow),     TEXT("since", since),
	FLAG("plan", plan),	  FLAG("raise", raise),	      FLAG("keep-disks", keep_disks), FLAG("keep", keep_disks),
	FLAG("paths", paths),	  TEXT("report", report),	      TEXT("scratch", scratch),
	TEXT("map", map), TEXT("rules-file", rules_file), TEXT("share", share), FLAG("local", local), TEXT("size", size),
	TEXT("agent", agent),	  TEXT("secret-file", secret_file), TEXT("level", level),
	TEXT("off-time", off_time), TEXT("delay", delay),   FLAG("kill", kill),
	FLAG("http", http),	  FLAG("watch", watch),	      TEXT("with", with),
	TEXT("possible", possible), TEXT("start-time", start_time), TEXT("stop-time", stop_time),
	TEXT("monitor-time", monitor_time), TEXT("period", period), TEXT("every", every), TEXT("if-unchanged", if_unchanged), TEXT("iops", iops), TEXT("mbps", mbps),
	TEXT("location", location), TEXT("sheet-file", sheet_file), TEXT("credentials-file", credentials_file),
	TEXT("region", region), TEXT("s3-style", s3_style), TEXT("ca-file", ca_file), TEXT("as-of", as_of), TEXT("point", point),
	TEXT("passphrase-file", passphrase_file), TEXT("network-config", network_config),
	TEXT("volume", volume), TEXT("limit", limit), TEXT("cloud-init", cloud_init), TEXT("sort", sort),	  TEXT("command", command),   TEXT("reboot", reboot),
	FLAG("resume", resume),	  TEXT("time", time),	  FLAG("display", display),
	TEXT("firmware", firmware), TEXT("drive", drive), TEXT("boot", boot), FLAG("full", full), FLAG("facts", facts),
	TEXT("allow", allow), TEXT("format", format), FLAG("no-display", no_display), FLAG("revert", revert),
	FLAG("with-memory", with_memory), FLAG("with-settings", with_settings), TEXT("to-cluster", to_cluster), FLAG("pass-through", pass_through),
	SCOPED_FLAG("abandon", abandon),
	SCOPED_FLAG("adapt", adapt),
	SCOPED_FLAG("anonymous", anonymous),
	SCOPED_TEXT("deadline", deadline),
	SCOPED_TEXT("description", description),
	SCOPED_FLAG("disruptive", disruptive),
	SCOPED_TEXT("idle-volumes", idle_volumes),
	SCOPED_TEXT("network", network),
	SCOPED_FLAG("skip", skip),
	SCOPED_TEXT("steps", steps),
	SCOPED_TEXT("target", target),
	SCOPED_TEXT("fingerprint", fingerprint),
	SCOPED_TEXT("from", from),
	SCOPED_FLAG("keep-snapshots", keep_snapshots),
	SCOPED_TEXT("mutual-password-file", mutual_password_file),
	SCOPED_TEXT("password-file", password_file),
	SCOPED_FLAG("power-off", power_off),
	SCOPED_FLAG("require-totp", require_totp),
	SCOPED_TEXT("save", save),
	SCOPED_TEXT("shutdown-timeout", shutdown_timeout),
	SCOPED_FLAG("start", start),
	SCOPED_TEXT("tags", role_tags),
	SCOPED_FLAG("unattended", unattended),
	SCOPED_TEXT("user", user),
	SCOPED_FLAG("warm", warm),
	SCOPED_FLAG("without-memory", without_memory),
};

/* Options that do something else, or may be given several times. */
static const struct option other_options[] = {
	{ "json", no_argument, NULL, 'j' },	     { "no-wait", no_argument, NULL, 'n' },
	{ "timeout", required_argument, NULL, 't' }, { "help", no_argument, NULL, 'h' },
	{ "version", no_argument, NULL, 'V' },	     { "disk", required_argument, NULL, 'D' },
	{ "net", required_argument, NULL, 'E' },	     { "node", required_argument, NULL, 'N' },
	{ "parameter", required_argument, NULL, 'P' }, { "param", required_argument, NULL, 'P' },
	{ "after", required_argument, NULL, 'A' },   { "tag", required_argument, NULL, 'T' },
	{ "cdrom", required_argument, NULL, 'C' },
	{ "all", no_argument, NULL, 'a' },	     { "usage", no_argument, NULL, 'u' },
};

/* getopt_long() returns one of these plus the option's index in its table. */
#define PLAIN_FIRST   256
#define NETDEF_FIRST  448
#define SETTING_FIRST 512
#define POLICY_FIRST  768

#define OPTIONS_MAX \
	(CL_ARRAY_LEN(plain_options) + CL_ARRAY_LEN(other_options) + CTL_POLICY_OPTIONS + CORE_SETS_MAX + CTL_NETDEF_TAGS)

static bool matches(unsigned command, int argc, char **argv)
{
	const struct ctl_words *w = &words[command];

	return argc >= w->count && strcmp(argv[0], w->noun) == 0 &&
	       (!w->verb[0] || strcmp(argv[1], w->verb) == 0) && (!w->more[0] || strcmp(argv[2], w->more) == 0);
}

/* The command takes a VM's policy: then --drain and --failback have values. */
static bool takes_policy(const struct ctl_command *cmd)
{
	return ctl_usage_names(cmd->usage, "priority") || strstr(cmd->usage, "[what `vm set` takes]");
}

static bool takes(const struct ctl_command *cmd, const struct option *option)
{
	if (option->val >= POLICY_FIRST)
		return takes_policy(cmd);
	if (option->val >= SETTING_FIRST)
		return ctl_usage_names(cmd->usage, "SETTING");
	if ((option->val == 'T' || option->val == 'N' || option->val == 'a') && ctl_bulk_selects(cmd))
		return true;
	return option->val == 'j' || option->val == 'n' || option->val == 't' ||
	       ctl_usage_names(cmd->usage, option->name);
}

/* The command, wherever it stands among the options; or NULL. */
static const struct ctl_command *command_among(int argc, char **argv)
{
	for (int a = 1; a + 1 < argc; a++)
		for (unsigned i = 0; i < CL_ARRAY_LEN(commands); i++)
			if (matches(i, argc - a, argv + a))
				return &commands[i];
	return NULL;
}

/* All options: a VM's policy, if the command takes one, and the cluster's settings.  out has room for them and the end. */
static void options_make(struct option *out, const struct ctl_command *cmd)
{
	const bool policy = cmd && takes_policy(cmd);
	unsigned n = 0;

	if (cmd && (cmd->run == ctl_protect || cmd->run == ctl_backup_file || cmd->run == ctl_schedule_preview))
		n = ctl_protect_options(cmd, NETDEF_FIRST, out);
	for (const struct core_field *f = core_fields(CORE_SCOPE_NETDEF); f->tag && cmd; f++)
		if (cmd->run == (f->bit & CORE_STORAGE_KINDS ? ctl_storage_change : ctl_network_change))
			out[n++] = (struct option){ f->option, required_argument, NULL, NETDEF_FIRST + f->tag };
	for (unsigned i = 0; policy && i < CTL_POLICY_OPTIONS; i++)
		out[n++] = (struct option){ ctl_policy_options[i], required_argument, NULL,
					    POLICY_FIRST + (int)i };
	for (unsigned i = 0; i < CL_ARRAY_LEN(other_options); i++)
		out[n++] = other_options[i];
	for (unsigned i = 0; i < CL_ARRAY_LEN(plain_options); i++)
		if (plain_options[i].scoped &&
		    (!cmd || (policy && (!strcmp(plain_options[i].name, "tags") || !strcmp(plain_options[i].name, "description"))) || cmd->run == ctl_protect || !ctl_usage_names(cmd->usage, plain_options[i].name)))
			continue;
		else if (!policy || (strcmp(plain_options[i].name, "drain") != 0 &&
				strcmp(plain_options[i].name, "failback") != 0 &&
				strcmp(plain_options[i].name, "possible") != 0))
			out[n++] = (struct option){ plain_options[i].name, plain_options[i].has_arg,
						    NULL, PLAIN_FIRST + (int)i };
	for (unsigned i = 0; i < core_setting_count(); i++)
		out[n++] = (struct option){ core_settings[i].name, required_argument, NULL,
					    SETTING_FIRST + (int)i };
	out[n] = (struct option){ 0 };
}

/* False: its value is wrong, or it was given too often. */
static bool option_take(struct ctl *ctl, int c)
{
	uint64_t n;

	if (c >= POLICY_FIRST) {
		ctl->policy[c - POLICY_FIRST] = optarg;
	} else if (c >= SETTING_FIRST) {
		ctl->sets[c - SETTING_FIRST] = optarg;
	} else if (c >= NETDEF_FIRST) {
		if (ctl->netdef[c - NETDEF_FIRST]) /* a second --rules would silently replace the first */
			return false;
		ctl->netdef[c - NETDEF_FIRST] = optarg ? optarg : "";
	} else if (c >= PLAIN_FIRST) {
		void *at = (char *)ctl + plain_options[c - PLAIN_FIRST].at;

		if (optarg)
			*(const char **)at = optarg;
		else
			*(bool *)at = true;
	} else if (c == 'j') {
		ctl->json = true;
	} else if (c == 'n') {
		ctl->no_wait = true;
	} else if (c == 't') {
		if (ctl_quantity_parse(optarg, "s", 1, 86400, &n) < 0)
			return false;
		ctl->timeout_s = (long)n;
	} else if (c == 'D') {
		if (ctl->n_disks == CTL_DISKS_MAX)
			return false;
		ctl->disks[ctl->n_disks++] = optarg;
	} else if (c == 'C') {
		if (ctl->n_cdroms == CORE_DRIVES_MAX)
			return false;
		ctl->cdrom = ctl->cdroms[ctl->n_cdroms++] = optarg;
	} else if (c == 'E') {
		if (ctl->n_nets == CTL_NETS_MAX)
			return false;
		ctl->nets[ctl->n_nets++] = optarg;
	} else if (c == 'N') {
		if (ctl->n_nodes == CL_NODES_MAX)
			return false;
		ctl->nodes[ctl->n_nodes++] = optarg;
	} else if (c == 'a') {
		ctl->all = true;
	} else if (c == 'T') {
		if (ctl->n_tags == CTL_TAGS_MAX)
			return false;
		ctl->tags[ctl->n_tags++] = optarg;
	} else if (c == 'A') {
		if (ctl->n_after == CORE_AFTER_MAX)
			return false;
		ctl->after[ctl->n_after++] = optarg;
	} else if (c == 'P') {
		if (ctl->n_parameters == CTL_PARAMETERS_MAX)
			return false;
		ctl->parameters[ctl->n_parameters++] = optarg;
	}
	return true;
}

/* ---- the command ---------------------------------------------------------------------------- */

int ctl_usage_error(const struct ctl *ctl, const char *what)
{
	char hint[200];

	ctl_help_hint(ctl->cmd, hint, sizeof(hint));
	return ctl_error(ctl, CTL_USAGE, "EINVAL", "%s; %s", what, hint);
}

/* The first (noun NULL) or second word of a command that is nearest to word; NULL: none is near. */
static const char *nearest(const char *noun, const char *word)
{
	unsigned best = CTL_WORD_MAX;
	const char *found = NULL;

	for (unsigned i = 0; i < CL_ARRAY_LEN(commands); i++) {
		const char *other = noun ? words[i].verb : words[i].noun;

		if (noun && strcmp(noun, words[i].noun) != 0)
			continue;
		if (other[0] && ctl_near(word, other) && ctl_distance(word, other) < best) {
			best = ctl_distance(word, other);
			found = other;
		}
	}
	return found;
}

/* There is no such command: says which there are, and which one is near. */
static int no_command(struct ctl *ctl, int argc, char **argv)
{
	char verbs[CTL_HELP_TEXT_MAX], what[2 * CTL_HELP_TEXT_MAX];
	const char *meant;

	ctl->cmd = NULL;
	if (!argc)
		return ctl_usage_error(ctl, "no command");
	if (ctl_synonym(argc, argv, what))
		return ctl_error(ctl, CTL_USAGE, "EINVAL", "%s", what);
	if (argc > 1) {
		ctl_verbs_text(commands, CL_ARRAY_LEN(commands), argv[0], argv[1], " or ", verbs);
		if (verbs[0]) {
			snprintf(what, sizeof(what), "%.40s %.40s needs a subcommand: %s", argv[0], argv[1], verbs);
			return ctl_usage_error(ctl, what);
		}
	}
	ctl_verbs_text(commands, CL_ARRAY_LEN(commands), argv[0], NULL, " or ", verbs);
	meant = nearest(verbs[0] ? argv[0] : NULL, verbs[0] ? argc > 1 ? argv[1] : "" : argv[0]);
	if (!verbs[0])
		snprintf(what, sizeof(what), "there is no such command: %.40s%s%.40s%s", argv[0],
			 meant ? "; did you mean " : "", meant ? meant : "", meant ? "?" : "");
	else if (argc == 1)
		snprintf(what, sizeof(what), "%s: which of %s?", argv[0], verbs);
	else
		snprintf(what, sizeof(what),
			 "there is no such command: %.40s %.40s; %s%.40s%sexpected %s", argv[0], argv[1],
			 meant ? "did you mean " : "", meant ? meant : "", meant ? "? " : "",
			 verbs);
	return ctl_usage_error(ctl, what);
}

/* The command that stands at the beginning of argv, or NULL. */
static const struct ctl_command *command_find(int argc, char **argv, const struct ctl_words **ret_words)
{
	for (unsigned i = 0; i < CL_ARRAY_LEN(commands); i++)
		if (matches(i, argc, argv)) {
			*ret_words = &words[i];
			return &commands[i];
		}
	return NULL;
}

/* used[i]: options[i] was given. */
static int dispatch(struct ctl *ctl, int argc, char **argv, const struct option *options,
		    const bool *used)
{
	const struct ctl_words *w;
	char what[100];
	int given;

	ctl->cmd = command_find(argc, argv, &w);
	if (!ctl->cmd)
		return no_command(ctl, argc, argv);
	for (unsigned i = 0; options[i].name; i++)
		if (used[i] && !takes(ctl->cmd, &options[i])) {
			snprintf(what, sizeof(what), "--%s does not belong to this command",
				 options[i].name);
			return ctl_usage_error(ctl, what);
		}
	if (ctl->cmd->run == ctl_vm_stop)
		ctl_vm_stop_warn(ctl);
	if (!ctl->timeout_s) {
		const char *request = ctl->cmd->request ? ctl->cmd->request : "";

		ctl->timeout_s = !strcmp(request, "vm-stop") || !strcmp(request, "vm-reboot") ? TIMEOUT_STOP_S : TIMEOUT_DEFAULT_S;
	}
	given = argc - w->count;
	if (ctl_bulk_wanted(ctl, given))
		return ctl_bulk(ctl, given, argv + w->count);
	if (given > w->args && strstr(ctl->cmd->usage, " [VM]...")) {
		ctl->n_names = given - w->args;
		given = w->args;
		argc -= ctl->n_names;
		ctl->names = argv + argc;
	}
	if (given < w->args || given > w->args + w->more_args)
		return ctl_usage_error(ctl, given < w->args ? "an argument is missing" :
							      "too many arguments");
	for (int a = 0; a < given; a++)
		ctl->argv[a] = argv[argc - given + a];
	ctl->argc = given;
	return ctl->cmd->run(ctl);
}

/* The option that is nearest to the one given; NULL: none is near. */
static const char *nearest_option(const struct option *options, const char *given)
{
	unsigned best = CTL_WORD_MAX;
	const char *found = NULL;
	char word[CTL_WORD_MAX + 2];

	if (strncmp(given, "--", 2) != 0)
		return NULL;
	snprintf(word, sizeof(word), "%.*s", (int)strcspn(given + 2, "="), given + 2);
	for (; options->name; options++)
		if (ctl_near(word, options->name) && ctl_distance(word, options->name) < best) {
			best = ctl_distance(word, options->name);
			found = options->name;
		}
	return found;
}

static int bad_option(const struct ctl *ctl, const struct option *options, int c, const char *given)
{
	const char *meant = c == '?' ? nearest_option(options, given) : NULL;
	char what[200];

	if (meant) {
		snprintf(what, sizeof(what), "option %.60s is not known; did you mean --%.40s?",
			 given, meant);
		return ctl_usage_error(ctl, what);
	}
	snprintf(what, sizeof(what),
		 c == '?' ? "option %.100s is not known" :
		 c == ':' ? "option %.100s needs a value" :
			    "option value '%.100s' is not allowed",
		 given);
	return ctl_usage_error(ctl, what);
}

/* Call this before getopt_long() reorders argv. */
static bool timeout_follows_command(int argc, char **argv)
{
	const struct ctl_words *w;
	bool after = false;

	/* Scripts append --timeout to `vm stop --force` to limit the wait, and expect an immediate power-off. */
	for (int i = 1; i < argc && strcmp(argv[i], "--force") != 0; i++) {
		if (after && strncmp(argv[i], "--timeout", strlen("--timeout")) == 0)
			return true;
		after = after || command_find(argc - i, argv + i, &w);
	}
	return false;
}

/* The verb that a noun followed by an option stands for, or NULL.  --help and --usage describe the whole group. */
static const char *default_verb(int argc, char **argv)
{
	if (argc < 3 || argv[2][0] != '-' || strchr("hu", argv[2][strspn(argv[2], "-")]))
		return NULL;
	for (unsigned i = 0; i < CL_ARRAY_LEN(default_verbs); i++)
		if (strcmp(argv[1], default_verbs[i].noun) == 0)
			return default_verbs[i].verb;
	return NULL;
}

/* A copy of the arguments, with the verb after the first word. */
static char **verb_insert(int argc, char **argv, const char *verb)
{
	static char **copy;

	copy = calloc((size_t)argc + 2, sizeof(*copy));
	if (!copy)
		abort();
	memcpy(copy, argv, 2 * sizeof(*copy));
	copy[2] = (char *)verb;
	memcpy(copy + 3, argv + 2, (size_t)(argc - 2) * sizeof(*copy));
	return copy;
}

int main(int argc, char **argv)
{
	struct ctl ctl = { .tty = isatty(2) };
	struct option options[OPTIONS_MAX + 1];
	bool used[OPTIONS_MAX] = { false }, help = false, syntax = false;
	char warning[CD_DURATION_WARNING_MAX], what[CTL_HELP_TEXT_MAX];
	const char *verb = default_verb(argc, argv);
	const struct ctl_words *w;
	int c, index, rc;

	opterr = 0;
	if (verb)
		argv = verb_insert(argc++, argv, verb);
	words_make();
	ctl.command_timeout = timeout_follows_command(argc, argv);
	options_make(options, command_among(argc, argv));
	for (int i = 1; i < argc; i++)
		if (strcmp(argv[i], "--json") == 0)
			ctl.json = true;
	/* A bad option is reported with the usage of the command before it, if there is one. */
	ctl.cmd = command_find(argc - 1, argv + 1, &w);
	/* Another product's term comes with that product's options, which must not hide the suggestion. */
	if (!ctl.cmd && ctl_synonym(argc - 1, argv + 1, what))
		return no_command(&ctl, argc - 1, argv + 1);
	while ((c = getopt_long(argc, argv, ":h", options, &index)) != -1) {
		if (c == 'V') {
			printf("clusterctl %s\n", cl_version);
			return 0;
		}
		if (c == 'h' || c == 'u') {
			help = true;
			syntax |= c == 'u';
			continue;
		}
		if (c == '?' || c == ':')
			return bad_option(&ctl, options, c, argv[optind - 1]);
		if (!option_take(&ctl, c))
			return bad_option(&ctl, options, 0, optarg ? optarg : argv[optind - 1]);
		used[index] = true;
		if (optarg && cd_duration_option_warning(options[index].name, optarg, warning))
			fprintf(stderr, "clusterctl: warning: %s\n", warning);
	}
	if (ctl.hardware.os)
		ctl.hardware.os = cd_os_name(ctl.hardware.os);
	/* The witness's commands are found under `quorum`, too. */
	if (argc - optind >= 2 && strcmp(argv[optind], "quorum") == 0 && strcmp(argv[optind + 1], "witness") == 0)
		optind++;
	if (syntax)
		return usage(argc - optind, argv + optind);
	if (help) {
		if (optind == argc || !ctl_help(commands, CL_ARRAY_LEN(commands), argc - optind, argv + optind))
			ctl_help_overview(commands, CL_ARRAY_LEN(commands));
		return CTL_OK;
	}
	rc = dispatch(&ctl, argc - optind, argv + optind, options, used);
	cd_ipc_client_free(ctl.client);
	return rc;
}
