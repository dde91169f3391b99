/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Compares the nodes' firmware, and checks Secure Boot.  What no VM uses is no fault. */
#include <string.h>

#include "clusterd/validate/judge_int.h"

static const json_t *fact_of(const json_t *node, const char *part)
{
	return json_object_get(json_object_get(json_object_get(node, "facts"), "firmware"), part);
}

static bool is_used(const json_t *nodes, const char *part)
{
	for (size_t i = 0; i < json_array_size(nodes); i++)
		if (json_is_true(json_object_get(fact_of(json_array_get(nodes, i), part), "used")))
			return true;
	return false;
}

static void compare(json_t *lines, const json_t *nodes, const char *part, const char *package)
{
	const struct cd_about about = { "firmware", "", package, "installed, the same on all nodes",
					"install the same version of the package on all nodes" };
	const char *first = cd_said(fact_of(json_array_get(nodes, 0), part), "sha256");
	bool alike = true, silent = false, differ = false;
	const char *known = "";
	char seen[SEEN_MAX] = "";

	if (!is_used(nodes, part))
		return;
	for (size_t i = 0; i < json_array_size(nodes); i++) {
		const json_t *node = json_array_get(nodes, i);
		const char *sha256 = cd_said(fact_of(node, part), "sha256");
		const char *error = cd_said(fact_of(node, part), "error");

		known = known[0] ? known : sha256;
		alike &= sha256[0] && !strcmp(sha256, first);
		silent |= !sha256[0] && !error[0];
		differ |= error[0] || (sha256[0] && strcmp(sha256, known) != 0);
		cd_seen_add(seen, "%s%.63s: %.12s%.40s", i ? ", " : "", cd_said(node, "name"),
			    sha256,
			    sha256[0]  ? ""
			    : error[0] ? error
				       : "not known");
	}
	if (alike) {
		seen[0] = '\0';
		cd_seen_add(seen, "SHA-256 %.12s", first);
	}
	cd_line(lines, &about,
		differ	 ? CD_VERDICT_WARNING
		: silent ? CD_VERDICT_UNKNOWN
			 : CD_VERDICT_OK,
		seen);
}

static void enforcement(json_t *lines, const json_t *node, bool used)
{
	const struct cd_about about = {
		"firmware", cd_said(node, "name"), "Secure Boot",
		"a firmware that enforces Secure Boot",
		"install Debian 12's ovmf: this node starts only those Secure Boot VMs that keep "
		"their own firmware"
	};
	const json_t *uefi = fact_of(node, "uefi"), *enforces = json_object_get(uefi, "enforces");
	const char *text = cd_said(uefi, cd_said(uefi, "error")[0] ? "error" : "support");
	enum cd_verdict verdict = json_is_true(enforces) ? CD_VERDICT_OK : CD_VERDICT_UNKNOWN;
	char seen[SEEN_MAX] = "";

	if (!used && !json_is_boolean(enforces))
		return;
	if (json_is_false(enforces) || cd_said(uefi, "error")[0])
		verdict = used ? CD_VERDICT_FAILED : CD_VERDICT_WARNING;
	cd_seen_add(seen, "ovmf: %.200s", text[0] ? text : "not known");
	cd_line(lines, &about, verdict, seen);
}

void cd_judge_firmware_lines(json_t *lines, const json_t *nodes)
{
	const bool secure_boot = is_used(nodes, "secure_boot");

	compare(lines, nodes, "bios", "seabios");
	compare(lines, nodes, "uefi", "ovmf");
	for (size_t i = 0; i < json_array_size(nodes); i++)
		enforcement(lines, json_array_get(nodes, i), secure_boot);
}
