/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the VMs of this node use: processor and memory as the kernel has them, disks and networks as their vmms count
 * them (common/cl_meters.h).  No vmm is asked anything, so none can keep anybody waiting.
 */
#ifndef CD_USAGE_H
#define CD_USAGE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct cd;
struct cd_usage;
struct cl_memory;

/*
 * What a guest has in use itself, as a new program would see it, in bytes; UINT64_MAX: it does not say.  The driver's own sums
 * differ in whether they have the balloon in them.
 */
uint64_t cd_usage_needed(const struct cl_memory *m);
/* Loop thread: which VMs are here; free(). */
struct cd_usage *cd_usage_ask(const struct cd *cd);
/*
 * Worker: {node, at_us, cpus, busy_us, memory_used, vms: [...]} (docs/formats/ipc.md, "meters").  What cannot be read is null and never 0.
 * summed: all disks of a VM as one, and all networks.
 */
json_t *cd_usage_read(const struct cd_usage *ask, bool summed);

#endif
