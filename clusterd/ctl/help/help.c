/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lays out the overview, the commands of a group and the help of one command, within 80 columns. */
#include "clusterd/ctl/help/help.h"

#include <stdio.h>
#include <string.h>

#include "clusterd/ctl/bulk/bulk.h"

#define WIDTH	       80
#define TEXT_COLUMN    26
#define VERB_COLUMN    17
#define HINT_USAGE_MAX 48
#define OPTION_LETTERS "abcdefghijklmnopqrstuvwxyz0123456789-"

#define SETTING(tag, member, type, key, option, syntax, group, label, help, ...)                   \
	{ option, "--" option " " syntax, group, help },

static const struct {
	const char *option, *term, *group, *help;
} policy[] = { CORE_POLICY_FIELDS(SETTING, CORE_FIELD_SKIP) };

/* The groups of the overview, by their first word. ctl_words-test.sh checks that none is missing.
 */
static const struct {
	const char *heading, *nouns[10];
} topics[] = {
	{ "Virtual machines and other workloads",
	  { "vm", "import", "import-source", "resource", "task" } },
	{ "Cluster",
	  { "cluster", "node", "quorum", "witness", "fence", "config", "notify", "drill" } },
	{ "Storage and networks",
	  { "volume", "lun", "iscsi", "share", "switch", "network", "host-network", "acl",
	    "pci-pool" } },
	{ "Backup and replication",
	  { "backup-job", "backup-target", "backup-file", "backup-export", "replica" } },
	{ "Access", { "role", "token", "totp", "session", "certificate" } },
};

void ctl_command_name(const struct ctl_command *cmd, char name[CTL_COMMAND_NAME_MAX])
{
	struct ctl_words w;

	ctl_usage_parse(cmd->usage, &w);
	snprintf(name, CTL_COMMAND_NAME_MAX, "%s%s%s%s%s", w.noun, w.verb[0] ? " " : "", w.verb,
		 w.more[0] ? " " : "", w.more);
}

/* The length of a word that is cut before each last `mark`, until it fits the room. */
static int word_cut(const char *text, int len, int room, char mark)
{
	while (len > room && memrchr(text + 1, mark, (size_t)len - 1))
		len = (int)((const char *)memrchr(text + 1, mark, (size_t)len - 1) - text);
	return len;
}

/* Continues a line that has reached column, and wraps between words. */
static void wrap(int column, int indent, const char *text)
{
	while (*text) {
		int len = (int)strcspn(text, " ");

		len = word_cut(text, len, WIDTH - indent, '[');
		len = word_cut(text, len, WIDTH - indent, '|');
		if (column + 1 + len > WIDTH) {
			putchar('\n');
			column = 0;
		}
		column += printf("%*s%.*s", column < indent ? indent - column : 1, "", len, text);
		text += len;
		text += strspn(text, " ");
	}
	putchar('\n');
}

static void row(const char *term, const char *text)
{
	int column = 0;

	if (strlen(term) + 2 > WIDTH)
		wrap(0, 2, term);
	else
		column = printf("  %s", term);
	wrap(column + 2 > TEXT_COLUMN ? WIDTH : column, TEXT_COLUMN,
	     text[0] ? text : "(undocumented)");
}

static bool is_policy_option(const char *option)
{
	for (unsigned i = 0; i < CL_ARRAY_LEN(policy); i++)
		if (strcmp(policy[i].option, option) == 0)
			return true;
	return false;
}

static void policy_print(void)
{
	bool shown[CL_ARRAY_LEN(policy)] = { false };

	for (unsigned first = 0; first < CL_ARRAY_LEN(policy); first++) {
		if (shown[first])
			continue;
		printf("\n%s:\n", policy[first].group);
		for (unsigned i = first; i < CL_ARRAY_LEN(policy); i++) {
			if (strcmp(policy[i].group, policy[first].group) != 0)
				continue;
			row(policy[i].term, policy[i].help);
			shown[i] = true;
		}
	}
}

static void cluster_settings_print(void)
{
	printf("\nCluster settings:\n");
	for (unsigned i = 0; i < core_setting_count(); i++) {
		const struct core_setting *s = &core_settings[i];
		const bool named = strchr(s->unit, '|');
		char term[WIDTH], text[512];

		snprintf(term, sizeof(term), "--%s %s", s->name, named ? s->unit : "N");
		snprintf(text, sizeof(text), "%s; %u to %u, default %u", s->text, s->min, s->max,
			 s->value);
		row(term, named ? s->text : text);
	}
}

/* The length of "--option VALUE" within a usage line. VALUE may contain brackets. */
static int term_length(const char *term)
{
	int len, depth = 0;

	for (len = 0; term[len]; len++) {
		const char *at = term + len;

		depth += (*at == '[') - (*at == ']');
		if (depth < 0 || strncmp(at, " [", 2) == 0 || strncmp(at + 1, "--", 2) == 0)
			break;
	}
	return len;
}

static void options_print(const struct ctl_command *cmd, const char *name, bool has_policy)
{
	for (const char *at = strstr(cmd->usage, "--"); at; at = strstr(at + 2, "--")) {
		char option[CTL_WORD_MAX], term[2 * WIDTH], text[512];
		int len = term_length(at);
		const char *summary;

		snprintf(option, sizeof(option), "%.*s", (int)strspn(at + 2, OPTION_LETTERS),
			 at + 2);
		if (!option[0] || (has_policy && is_policy_option(option)))
			continue;
		summary = ctl_option_summary(name, option);
		snprintf(term, sizeof(term), "%.*s", len, at);
		snprintf(text, sizeof(text), "%s%s", summary,
			 summary[0] && strncmp(at + len, "]...", 4) == 0 ? " (repeatable)" : "");
		row(term, text);
	}
}

static void common_options_print(const char *name)
{
	row("--json", "Print the result, or the error, as JSON");
	row("--no-wait", "Return once the cluster has accepted the command");
	row("--timeout SECONDS", ctl_option_summary(name, "timeout"));
}

static void command_print(const struct ctl_command *cmd)
{
	bool has_policy = ctl_usage_names(cmd->usage, "priority") || strstr(cmd->usage, "`vm set`");
	const char *optional = strstr(cmd->usage, " [--");
	char name[CTL_COMMAND_NAME_MAX], synopsis[256];

	ctl_command_name(cmd, name);
	snprintf(synopsis, sizeof(synopsis), "%.*s%s [OPTION]...",
		 optional ? (int)(optional - cmd->usage) : (int)strlen(cmd->usage), cmd->usage,
		 ctl_bulk_action(cmd) ? "..." : "");
	wrap(printf("usage: clusterctl"), 8, synopsis);
	printf("\n%s.\n\nOptions:\n", ctl_command_summary(name));
	options_print(cmd, name, has_policy);
	common_options_print(name);
	if (ctl_bulk_selects(cmd)) {
		printf("\nSelecting VMs%s:\n", ctl_bulk_action(cmd) ? ", instead of NAME" : "");
		row("--tag TAG", "VMs with this tag; if repeated, with all of the tags");
		row("--node NODE", "VMs on this node; if repeated, on any of the nodes");
		row("--all", "All VMs");
	}
	if (has_policy)
		policy_print();
	if (ctl_usage_names(cmd->usage, "SETTING"))
		cluster_settings_print();
}

static bool begins_with(const struct ctl_command *cmd, int argc, char **argv)
{
	struct ctl_words w;
	const char *const words[] = { w.noun, w.verb, w.more };

	ctl_usage_parse(cmd->usage, &w);
	for (int i = 0; i < argc && i < (int)CL_ARRAY_LEN(words); i++)
		if (words[i][0] && strcmp(argv[i], words[i]) != 0)
			return false;
	return true;
}

void ctl_verbs_text(const struct ctl_command *commands, unsigned count, const char *noun,
		    const char *verb, const char *conjunction, char out[CTL_HELP_TEXT_MAX])
{
	char list[CTL_HELP_TEXT_MAX] = "", key[CTL_WORD_MAX + 2];
	size_t len = 0, last = 0;
	struct ctl_words w;

	/* list has " WORD," for each word. */
	for (unsigned i = 0; i < count; i++) {
		const char *word = verb ? w.more : w.verb;

		ctl_usage_parse(commands[i].usage, &w);
		snprintf(key, sizeof(key), " %s,", word);
		if (strcmp(w.noun, noun) != 0 || (verb && strcmp(w.verb, verb) != 0) || !word[0] ||
		    strstr(list, key) || len + strlen(key) >= sizeof(list))
			continue;
		last = len;
		len = (size_t)(stpcpy(list + len, key) - list);
	}
	list[len ? len - 1 : 1] = '\0';
	snprintf(out, CTL_HELP_TEXT_MAX, "%.*s%s%s", last ? (int)last - 2 : 0, list + 1,
		 last ? conjunction : "", list + last + 1);
}

void ctl_help_overview(const struct ctl_command *commands, unsigned count)
{
	char text[CTL_HELP_TEXT_MAX];
	struct ctl_words w;

	printf("usage: clusterctl [GROUP] VERB [--json] [--no-wait] [--timeout SECONDS] ...\n\n");
	for (unsigned i = 0; i < CL_ARRAY_LEN(topics); i++) {
		printf("%s:\n", topics[i].heading);
		for (const char *const *noun = topics[i].nouns; *noun; noun++) {
			ctl_verbs_text(commands, count, *noun, NULL, ", ", text);
			wrap(printf("  %s", *noun), VERB_COLUMN, text);
		}
	}
	text[0] = '\0';
	for (unsigned i = 0; i < count; i++) {
		ctl_usage_parse(commands[i].usage, &w);
		if (!w.verb[0])
			snprintf(text + strlen(text), sizeof(text) - strlen(text), "%s%s",
				 text[0] ? ", " : "", w.noun);
	}
	wrap(printf("Without a group:"), VERB_COLUMN, text);
	printf("Add --help or --usage to a group or verb. See also --version and "
	       "clusterctl(8).\n");
}

static void list_print(const struct ctl_command *commands, unsigned count, int argc, char **argv)
{
	char name[CTL_COMMAND_NAME_MAX];

	printf("usage: clusterctl %s VERB [OPTION]...\n\n", argv[0]);
	for (unsigned i = 0; i < count; i++) {
		if (!begins_with(&commands[i], argc, argv))
			continue;
		ctl_command_name(&commands[i], name);
		row(name, ctl_command_summary(name));
	}
	printf("\nOptions of every command:\n");
	common_options_print("");
	row("--help", "Describe the command and its options");
	row("--usage", "Print the full syntax, one line for each command");
	row("--version", "Print the version");
	printf("\nExit status: 0 done, 1 failed, 2 usage error, 3 no clusterd or no cluster,\n"
	       "4 timed out, 5 no quorum. See clusterctl(8).\n");
}

bool ctl_help(const struct ctl_command *commands, unsigned count, int argc, char **argv)
{
	unsigned found = 0, last = 0;

	for (unsigned i = 0; i < count; i++) {
		if (begins_with(&commands[i], argc, argv)) {
			found++;
			last = i;
		}
	}
	if (found == 1)
		command_print(&commands[last]);
	else if (found)
		list_print(commands, count, argc, argv);
	return found > 0;
}

void ctl_help_hint(const struct ctl_command *cmd, char *out, size_t cap_bytes)
{
	char name[CTL_COMMAND_NAME_MAX];

	if (!cmd) {
		snprintf(out, cap_bytes, "see clusterctl --help");
	} else if (strlen(cmd->usage) <= HINT_USAGE_MAX) {
		snprintf(out, cap_bytes, "usage: clusterctl %s", cmd->usage);
	} else {
		ctl_command_name(cmd, name);
		snprintf(out, cap_bytes, "see clusterctl %s --help", name);
	}
}
