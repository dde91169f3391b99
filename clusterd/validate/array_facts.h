/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What `validate` reports about a storage array (docs/formats/join.md).  Sends only queries. */
#ifndef CD_ARRAY_FACTS_H
#define CD_ARRAY_FACTS_H

#include <jansson.h>

#include "scsi3pr/array.h"

/* Adds the ALUA state and the mode bits, and the kernel's counterparts, to a path's facts. */
void cd_array_path_facts(json_t *path, struct scsi3pr_dev *dev, enum scsi3pr_alua alua);

/* {failover, failover_enabled} of a LUN where key is registered, from the facts of its paths. */
json_t *cd_array_failover_facts(const json_t *paths, uint64_t key, enum scsi3pr_trial trial);

#endif
