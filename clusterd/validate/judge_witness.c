/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Evaluates each node's access to the witness. */
#include "clusterd/validate/judge_int.h"

void cd_judge_witness_lines(json_t *lines, const char *node, const json_t *facts)
{
	const json_t *witness = json_object_get(facts, "witness");
	const struct cd_about access = { "witness", node, "access", "an answer within 3 s",
					 "restore the node's access, or replace the witness" };
	const struct cd_about mount = { "witness", node, "mount options",
					"SMB with nolease; NFS 3, or 4.1 and later",
					"change the options in /etc/fstab, too" };
	const char *error = cd_said(witness, "error"), *problem = cd_said(witness, "mount_problem");

	if (!json_is_object(witness))
		return;
	if (!json_is_string(json_object_get(witness, "error")))
		cd_line(lines, &access, CD_VERDICT_UNKNOWN, "not checked yet");
	else
		cd_line(lines, &access, error[0] ? CD_VERDICT_FAILED : CD_VERDICT_OK,
			error[0] ? error : "the witness answers");
	if (problem[0])
		cd_line(lines, &mount, CD_VERDICT_WARNING, problem);
}
