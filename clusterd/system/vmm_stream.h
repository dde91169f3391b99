/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Asks a vmm on this node for a stream of records: a backup, a transfer or a feed. */
#ifndef CD_VMM_STREAM_H
#define CD_VMM_STREAM_H

#include <jansson.h>

/* Takes over args. Returns the stream's socket, or -errno. Blocking. */
int cd_vmm_stream(const char *vm, const char *verb, json_t *args, json_t **ret_reply,
		  char **ret_error);

#endif
