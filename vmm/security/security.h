/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A VM's TPM and Secure Boot keys.  Functions return 0, or -errno with a message. */
#ifndef VMM_SECURITY_SECURITY_H
#define VMM_SECURITY_SECURITY_H

#include "vmm/security/variables.h"

struct vmm;
struct vmm_tpm;

int vmm_security_new(struct vmm *vm, char **ret_error);
/*
 * On the worker before a boot: loads the UEFI variables, checks the TPM state, chooses the
 * firmware, imposes the keys and adds a first boot entry.
 */
int vmm_security_load(struct vmm *vm, char **ret_error);
void vmm_security_free(struct vmm *vm);

/* The keys that a new VM gets. */
struct vmm_bytes vmm_keys_default(const struct vmm *vm);
/* On the worker.  The keys of the next boot, with the guest's updates; valid until the next call.
 */
int vmm_keys_read(struct vmm *vm, struct vmm_bytes *ret_keys, char **ret_error);
/* After vmm_keys_read().  name NULL restores the default keys. */
int vmm_keys_write(struct vmm *vm, const char *name, struct vmm_bytes value, char **ret_error);

/* tpm.c */
int vmm_tpm_new(struct vmm *vm, char **ret_error);
int vmm_tpm_check(struct vmm_tpm *t, bool *ret_cloned, char **ret_error);
void vmm_tpm_free(struct vmm_tpm *t);

#endif
