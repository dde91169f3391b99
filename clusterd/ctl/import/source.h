/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Import sources: ESXi hosts and vCenters. Functions return an exit code, after showing the error.
 */
#ifndef CTL_IMPORT_SOURCE_H
#define CTL_IMPORT_SOURCE_H

#include <jansson.h>

struct ctl;

/* ---- source.c ---- */
int ctl_import_source_add(struct ctl *ctl);
int ctl_import_source_list(struct ctl *ctl);
int ctl_import_source_show(struct ctl *ctl);
int ctl_import_source_remove(struct ctl *ctl);
/* The reply of `import-source-show` with the VMs of all pages. vm may be NULL. */
int ctl_import_source_vms(struct ctl *ctl, const char *source, const char *vm, json_t **ret_reply);

/* ---- link.c: this process's vm-vsphere, for ctl->from ---- */
/* Needs root. Any access to the directory blocks until the request "open" has succeeded. */
int import_link_start(struct ctl *ctl);
/* Where the source VM's files appear. */
const char *import_link_directory(void);
/* Takes over the request. Returns a reply, with `code` and `error` unless `ok` is true. */
json_t *import_link_call(json_t *request);
/* Why a read from that directory has failed, or NULL. */
const char *import_link_cause(void);
/* Waits until vm-vsphere has logged out. */
void import_link_end(void);
/* Sets the request's member to the text of the file, such as a password. An exit code. */
int ctl_secret_file_add(const struct ctl *ctl, json_t *request, const char *key, const char *path);

#endif
