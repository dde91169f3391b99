/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The Secure Boot keys of a VM that runs on this node.  Workers only. */
#ifndef CD_BOOT_KEYS_H
#define CD_BOOT_KEYS_H

#include <jansson.h>

#define CD_BOOT_KEYS_TEXT_MAX 63000u /* fits into a question to another node */
#define CD_VMM_TOO_OLD	      "the vmm is from an older release; run `clusterctl vm update`"

/* As cd_vmproc_call(), but waits for a short job that the vmm is doing.  Takes over args. */
int cd_boot_call(const char *vm, const char *verb, json_t *args, json_t **ret_result);

/* action: "list", or as in `vm-keys-change`.  Returns the reply to that request. */
json_t *cd_boot_keys_ask(const char *vm, const char *action, const char *data);

#endif
