/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds checkpoint files beside a disk that the log does not know.  They appear when an older
 * configuration is restored or a quorum is forced, and may hold the guest's newest data.
 */
#ifndef CD_LAYER_SCAN_H
#define CD_LAYER_SCAN_H

#include <stddef.h>
#include <stdint.h>

/*
 * Looks for PATH.NUMBER.aqcow or .avhdx on the volume whose id is not in known[].  Returns 0 if
 * there is none, -EEXIST if there is one, or another -errno if the directory could not be read.
 * On failure error holds a sentence for the operator.  Blocking.
 */
int cd_layers_check(const char *volume, const char *path, const uint32_t *known, size_t n_known,
		    char *error, size_t cap_bytes);

#endif
