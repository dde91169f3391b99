/* SPDX-License-Identifier: GPL-2.0-or-later */
/* An agent's short description, without running the agent. */
#ifndef FENCING_SUMMARY_H
#define FENCING_SUMMARY_H

#include "fencing/agent/metadata.h"

/* From the man page, which is generated from the agent's metadata. False: there is none. */
bool agent_summary_read(const char *agent, char out[METADATA_TEXT_MAX]);

#endif
