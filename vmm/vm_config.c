/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads and checks the configuration file.  Unknown members are ignored with a
 * warning, so that a newer clusterd can start an older vmm; everything known is checked before
 * anything is done.
 */
#include "vmm/vm_config.h"

#include <errno.h>
#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/cl_log.h"
#include "common/cl_types.h"
#include "vmm/config/reader.h"
#include "vmm/cpu/topology.h"
#include "vmm/disks/limit.h"
#include "vmm/error.h"

static int name_get(const struct reader *r, const char *field, bool required, char *out)
{
	int e = str_get(r, field, required, out, CL_NAME_MAX);

	if (e == 0 && out[0] && !cl_name_valid(out))
		return refuse(r, field, "not a name",
			      "1 to 63 of A-Z a-z 0-9 . _ -, starting with a letter or digit");
	return e;
}

static void unknown_warn(const struct reader *r, const char *const *known)
{
	const char *key;
	json_t *v;

	json_object_foreach(r->object, key, v) {
		bool found = false;

		for (unsigned i = 0; known[i]; i++)
			found = found || !strcmp(known[i], key);
		if (!found)
			cl_warning("%s: %s%s: unknown, ignored", r->path, r->where, key);
	}
}

/* A path on a volume goes to csvd; it stays below the volume's root. */
static bool volume_path_ok(const char *path)
{
	for (const char *p = path; *p; p++) {
		size_t n = strcspn(p, "/");

		if (n == 0 || (n == 1 && p[0] == '.') || (n == 2 && p[0] == '.' && p[1] == '.'))
			return false;
		p += n;
		if (!*p)
			return true;
	}
	return false;
}

static int paths_get(const struct reader *r, const char *field, char ***ret_paths, unsigned *ret_n)
{
	static const char allowed[] = "at most 65 paths on the volume";
	const json_t *list = json_object_get(r->object, field), *v;
	char **paths;
	size_t i;

	if (!list)
		return 0;
	if (!json_is_array(list) || json_array_size(list) > VMM_PARENTS_MAX)
		return refuse_value(r, field, list, allowed);
	*ret_paths = paths = calloc(VMM_PARENTS_MAX, sizeof(*paths));
	json_array_foreach(list, i, v) {
		const char *path = json_string_value(v);

		if (!path || !path[0] || json_string_length(v) >= PATH_MAX || !volume_path_ok(path))
			return refuse_value(r, field, list, allowed);
		if (paths)
			paths[i] = strdup(path);
		if (!paths || !paths[i])
			return vmm_error(r->ret_error, ENOMEM, "%s: out of memory", r->path);
		(*ret_n)++;
	}
	return 0;
}

void vmm_config_parents_free(struct vmm_config_disk *d)
{
	while (d->n_parents)
		free(d->parents[--d->n_parents]);
	free(d->parents);
	d->parents = NULL;
}

bool vmm_config_parents_read(const json_t *request, struct vmm_config_disk *d)
{
	char *error = NULL;
	const struct reader r = { "request", "", (json_t *)request, &error };
	bool valid = paths_get(&r, "parents", &d->parents, &d->n_parents) == 0;

	free(error);
	if (!valid)
		vmm_config_parents_free(d);
	return valid;
}

bool vmm_config_serial_valid(const char *serial)
{
	return !serial[0] || (strlen(serial) <= VMM_DISK_SERIAL_MAX && cl_name_valid(serial));
}

/* *ret_bus keeps its value if the field is not there. */
static int bus_get(const struct reader *r, const char *field, int *ret_bus)
{
	static const char *const names[] = { "virtio", "scsi", "sata", "nvme" };
	const json_t *v = json_object_get(r->object, field);

	for (int i = 0; json_is_string(v) && i <= VMM_BUS_NVME; i++)
		if (strcmp(json_string_value(v), names[i]) == 0) {
			*ret_bus = i;
			return 0;
		}
	return v ? refuse_value(r, field, v, "virtio, scsi, sata or nvme") : 0;
}

/* Before the disks, which may name another. */
static int default_bus_get(const struct reader *r, struct vmm_config *c)
{
	int e = bool_get(r, "scsi", &c->scsi), bus = c->scsi ? VMM_BUS_SCSI : VMM_BUS_VIRTIO;

	e = e < 0 ? e : bus_get(r, "disk_bus", &bus);
	for (unsigned i = 0; i < VMM_DISKS_MAX; i++)
		c->disks[i].bus = bus;
	return e;
}

static int disk_get(const struct reader *r, struct vmm_config_disk *d)
{
	static const char *const known[] = { "volume", "path", "file", "size", "readonly", "iops", "mbps", "nvram", "cdrom", "first", "parents", "spares", "serial", "bus", "tracked", "512e", "shared", "formatted", NULL };
	uint64_t iops = 0, mbps = 0;
	bool file = json_object_get(r->object, "file"),
	     volume = json_object_get(r->object, "volume");
	int e;

	unknown_warn(r, known);
	e = bool_get(r, "readonly", &d->readonly);
	if (e == 0)
		e = bus_get(r, "bus", &d->bus);
	if (e == 0)
		e = uint_get(r, "iops", 0, VMM_LIMIT_IOPS_MAX, false, &iops);
	if (e == 0)
		e = uint_get(r, "mbps", 0, VMM_LIMIT_MBPS_MAX, false, &mbps);
	if (e == 0)
		e = bool_get(r, "nvram", &d->nvram);
	if (e == 0)
		e = bool_get(r, "tracked", &d->tracked);
	if (e == 0)
		e = bool_get(r, "512e", &d->sectors_512);
	if (e == 0)
		e = bool_get(r, "shared", &d->shared);
	if (e == 0)
		e = bool_get(r, "formatted", &d->formatted);
	if (e == 0)
		e = bool_get(r, "cdrom", &d->cdrom);
	if (e == 0)
		e = bool_get(r, "first", &d->first);
	if (e == 0)
		e = str_get(r, "serial", false, d->serial, sizeof(d->serial));
	if (e < 0)
		return e;
	if (!vmm_config_serial_valid(d->serial))
		return refuse(r, "serial", d->serial, "up to 20 of A-Z a-z 0-9 . _ -");
	if (d->cdrom && d->nvram)
		return refuse(r, "cdrom", "true", "only one role per disk");
	if (d->first && !d->cdrom)
		return refuse(r, "first", "true", "only with \"cdrom\": true; otherwise the first disk boots first");
	if (d->shared && d->bus != VMM_BUS_SCSI)
		return refuse(r, "shared", "true", "only on bus scsi");
	d->readonly |= d->cdrom || d->shared;
	d->iops = (uint32_t)iops;
	d->mbps = (uint32_t)mbps;
	if (file == volume)
		return refuse(r, "file", file ? "both file and volume" : "neither file nor volume",
			      "{\"volume\", \"path\"} or {\"file\"}");
	if (file)
		return path_get(r, "file", true, d->file, sizeof(d->file));
	e = name_get(r, "volume", true, d->volume);
	if (e == 0)
		e = str_get(r, "path", true, d->path, sizeof(d->path));
	if (e == 0 && !volume_path_ok(d->path))
		return refuse(r, "path", d->path, "a path on the volume, without leading /, . or ..");
	e = e < 0 ? e : paths_get(r, "parents", &d->parents, &d->n_parents);
	return e < 0 ? e : paths_get(r, "spares", &d->spares, &d->n_spares);
}

/* "bays": the disks in them, behind those that stay; an empty one is {}. */
static int bays_get(const struct reader *r, struct vmm_config *c)
{
	json_t *array = json_object_get(r->object, "bays"), *v;
	char where[32], allowed[64];
	size_t i;

	if (!array)
		return 0;
	(void)snprintf(allowed, sizeof(allowed), "an array of %u objects, with at most %u other disks", VMM_BAYS, VMM_UNSLOTTED_DISKS_MAX - VMM_BAYS);
	if (!json_is_array(array) || json_array_size(array) != VMM_BAYS || c->n_disks + VMM_BAYS > VMM_UNSLOTTED_DISKS_MAX)
		return refuse_value(r, "bays", array, allowed);
	json_array_foreach(array, i, v) {
		struct reader sub = { r->path, where, v, r->ret_error };
		struct vmm_config_disk *d = &c->disks[c->n_disks];
		int e;

		(void)snprintf(where, sizeof(where), "bays[%zu].", i);
		if (!json_is_object(v))
			return refuse_value(r, "bays", v, allowed);
		e = json_object_size(v) ? disk_get(&sub, d) : 0;
		if (e < 0)
			return e;
		d->bay = (uint8_t)(i + 1);
		c->n_disks++;
	}
	return 0;
}

bool vmm_config_mac(const char *text, uint8_t mac[6])
{
	unsigned b[6];
	int end = 0;

	if (sscanf(text, "%2x:%2x:%2x:%2x:%2x:%2x%n", &b[0], &b[1], &b[2], &b[3], &b[4], &b[5],
		   &end) != 6 ||
	    end != 17 || text[17])
		return false;
	for (unsigned i = 0; i < 6; i++)
		mac[i] = (uint8_t)b[i];
	return !(mac[0] & 1) && memcmp(mac, "\0\0\0\0\0", 6) != 0;
}

static int trunk_get(const struct reader *r, struct vmm_config_net *n)
{
	static const char allowed[] = "an array of [first, last], from 1 to 4094";
	json_t *array = json_object_get(r->object, "trunk"), *v;
	json_int_t first, last;
	size_t i;

	if (array && !json_is_array(array))
		return refuse_value(r, "trunk", array, allowed);
	json_array_foreach(array, i, v) {
		if (json_unpack(v, "[II!]", &first, &last) < 0 || first < 1 || first > last || last > 4094)
			return refuse_value(r, "trunk", v, allowed);
		for (; first <= last; first++)
			n->trunk[first / 64] |= 1ull << first % 64;
	}
	return 0;
}

static int net_get(const struct reader *r, struct vmm_config_net *n)
{
	static const char *const known[] = { "tap", "bridge", "mac", "switch", "mtu", "queues", "offload", "e1000e", "link_down", "standby", "trunk", NULL };
	char mac[32] = "";
	uint64_t mtu = 0, queues = 0;
	int e = str_get(r, "tap", true, n->tap, sizeof(n->tap));

	unknown_warn(r, known);
	if (e == 0)
		e = str_get(r, "bridge", false, n->bridge, sizeof(n->bridge));
	if (e == 0)
		e = str_get(r, "mac", !n->bay, mac, sizeof(mac));
	if (e == 0 && (mac[0] || !n->bay) && !vmm_config_mac(mac, n->mac))
		return refuse(r, "mac", mac,
			      "a unicast address as 52:54:00:12:34:56, not all zeros");
	if (e == 0 && (strchr(n->tap, '/') || strchr(n->tap, ' ') || strchr(n->tap, '%')))
		return refuse(r, "tap", n->tap, "the name of a network interface");
	if (e == 0)
		e = uint_get(r, "mtu", CL_MTU_MIN, CL_MTU_MAX, false, &mtu);
	if (e == 0)
		e = uint_get(r, "queues", 1, CL_NET_QUEUES_MAX, false, &queues);
	n->mtu = (uint16_t)mtu;
	e = e < 0 ? e : bool_get(r, "e1000e", &n->e1000e);
	e = e < 0 ? e : bool_get(r, "link_down", &n->link_down);
	e = e < 0 ? e : bool_get(r, "standby", &n->standby);
	e = e < 0 ? e : trunk_get(r, n);
	n->queues = n->e1000e ? 0 : (unsigned)queues;
	return e < 0 ? e : bool_get(r, "offload", &n->offload);
}

int vmm_config_disk_read(const json_t *object, struct vmm_config_disk *d, char **ret_error)
{
	const struct reader r = { "request", "", (json_t *)object, ret_error };

	json_object_del(r.object, "spares"); /* clusterd grants them through csvd */
	return disk_get(&r, d);
}

int vmm_config_net_read(const json_t *object, struct vmm_config_net *n, char **ret_error)
{
	return net_get(&(struct reader){ "request", "", (json_t *)object, ret_error }, n);
}

/* Calls get on each object of an array; which 0: disk, 1: net. */
static int array_get(const struct reader *r, const char *field, struct vmm_config *c, unsigned max,
		     unsigned *ret_n)
{
	json_t *array = json_object_get(r->object, field), *v;
	char where[32], allowed[64];
	size_t i;

	*ret_n = 0;
	if (!array)
		return 0;
	(void)snprintf(allowed, sizeof(allowed), "an array of at most %u objects", max);
	if (!json_is_array(array) || json_array_size(array) > max)
		return refuse_value(r, field, array, allowed);
	json_array_foreach(array, i, v) {
		struct reader sub = { r->path, where, v, r->ret_error };
		int e;

		(void)snprintf(where, sizeof(where), "%s[%zu].", field, i);
		if (!json_is_object(v))
			return refuse_value(r, field, v, allowed);
		e = c->slots && !json_object_size(v) ? 0 : field[0] == 'd' ? disk_get(&sub, &c->disks[i]) : net_get(&sub, &c->nets[i]);
		if (e < 0)
			return e;
		(*ret_n)++;
	}
	return 0;
}

/* "net_bay": the network in it, behind those that stay; an empty one has no MAC. */
static int net_bay_get(const struct reader *r, struct vmm_config *c)
{
	json_t *v = json_object_get(r->object, "net_bay");
	struct reader sub = { r->path, "net_bay.", v, r->ret_error };
	struct vmm_config_net *n = &c->nets[c->n_nets];

	if (!v)
		return 0;
	if (!json_is_object(v) || c->n_nets >= VMM_UNSLOTTED_NETS_MAX || !json_object_get(r->object, "bays"))
		return refuse_value(r, "net_bay", v, "an object, only with \"bays\" and fewer than 4 NICs");
	n->bay = true;
	c->n_nets++;
	return net_get(&sub, n);
}

static bool disk_same(const struct vmm_config_disk *a, const struct vmm_config_disk *b)
{
	return (a->file[0] || a->volume[0]) && strcmp(a->file, b->file) == 0 && strcmp(a->volume, b->volume) == 0 &&
	       strcmp(a->path, b->path) == 0;
}

/* Refuses duplicates within the VM.  Two names of one file are found when they are opened. */
static int unique_check(const struct reader *r, const struct vmm_config *c)
{
	for (unsigned i = 0; i < c->n_disks; i++) {
		for (unsigned k = 0; k < i; k++) {
			char field[32];

			(void)snprintf(field, sizeof(field), "disks[%u]", i);
			if (disk_same(&c->disks[i], &c->disks[k]))
				return refuse(r, field,
					      c->disks[i].file[0] ? c->disks[i].file
								  : c->disks[i].path,
					      "each file once in a VM");
			if (c->disks[i].serial[0] && strcmp(c->disks[i].serial, c->disks[k].serial) == 0)
				return refuse(r, field, c->disks[i].serial, "each serial number once in a VM");
		}
	}
	for (unsigned i = 0; i < c->n_nets; i++) {
		for (unsigned k = 0; k < i && c->nets[i].tap[0]; k++) {
			const uint8_t *m = c->nets[i].mac;
			char field[32], seen[32];

			(void)snprintf(field, sizeof(field), "nets[%u].mac", i);
			(void)snprintf(seen, sizeof(seen), "%02x:%02x:%02x:%02x:%02x:%02x", m[0],
				       m[1], m[2], m[3], m[4], m[5]);
			if (memcmp(m, c->nets[k].mac, 6) == 0)
				return refuse(r, field, seen, "each address once in a VM");
			(void)snprintf(field, sizeof(field), "nets[%u].tap", i);
			if (strcmp(c->nets[i].tap, c->nets[k].tap) == 0)
				return refuse(r, field, c->nets[i].tap,
					      "each interface once in a VM");
		}
	}
	return 0;
}

static int host_nodes_get(const struct reader *r, struct vmm_config *c)
{
	static const char allowed[] = "one number from 0 to 63 for each NUMA node";
	json_t *list = json_object_get(r->object, "host_nodes"), *v;
	size_t i;

	if (!list)
		return 0;
	if (json_array_size(list) != c->numa)
		return refuse_value(r, "host_nodes", list, allowed);
	json_array_foreach(list, i, v) {
		if (!json_is_integer(v) || json_integer_value(v) < 0 || json_integer_value(v) > 63)
			return refuse_value(r, "host_nodes", v, allowed);
		c->host_nodes[i] = (uint8_t)json_integer_value(v);
	}
	c->bound = true;
	return 0;
}

static int numbers_get(const struct reader *r, struct vmm_config *c)
{
	uint64_t memory = 0, cpus = 1, numa = 1, uid = 0, downtime = 300, lent = 0, paged = 0;
	int e = uint_get(r, "generation", 0, INT64_MAX, false, &c->generation);

	if (e == 0)
		e = uint_get(r, "memory_mib", VMM_MEMORY_MIB_MIN, VMM_MEMORY_MIB_MAX, true, &memory);
	if (e == 0)
		e = uint_get(r, "lent_mib", 0, memory - VMM_MEMORY_MIB_MIN, false, &lent);
	if (e == 0)
		e = uint_get(r, "paged_mib", 0, memory - VMM_MEMORY_MIB_MIN, false, &paged);
	if (e == 0)
		e = uint_get(r, "cpus", 1, CL_VM_CPUS_MAX, true, &cpus);
	if (e == 0)
		e = uint_get(r, "numa", 1, VMM_NODES_MAX, false, &numa);
	if (e == 0 && cpus % numa)
		return refuse_value(r, "numa", json_object_get(r->object, "numa"), "a number that divides cpus");
	if (e == 0)
		e = uint_get(r, "uid", 1, UINT32_MAX - 1, true, &uid);
	if (e == 0)
		e = uint_get(r, "downtime_ms", 1, 60000, false, &downtime);
	if (e == 0)
		e = uint_get(r, "stopped_since_ms", 0, INT64_MAX / 1000000, false,
			     &c->stopped_since_ms);
	if (e == 0 && json_object_get(r->object, "boot") && !cl_boot_parse(json_object_get(r->object, "boot"), &c->boot))
		return refuse_value(r, "boot", json_object_get(r->object, "boot"), "the member \"boot\" of a vmm's status");
	c->memory_mib = (unsigned)memory;
	c->lent_mib = (unsigned)lent;
	c->paged_mib = (unsigned)paged;
	c->cpus = (unsigned)cpus;
	c->numa = (unsigned)numa;
	c->uid = (uid_t)uid;
	c->downtime_ms = (unsigned)downtime;
	return e ? e : host_nodes_get(r, c);
}

static int strings_get(const struct reader *r, struct vmm_config *c)
{
	int e = name_get(r, "name", true, c->name);

	if (e == 0)
		e = str_get(r, "uuid", false, c->uuid, sizeof(c->uuid));
	if (e == 0)
		e = path_get(r, "firmware", false, c->firmware, sizeof(c->firmware));
	if (e == 0)
		e = path_get(r, "kernel", !c->firmware[0], c->kernel, sizeof(c->kernel));
	if (e == 0 && c->firmware[0] && c->kernel[0])
		return refuse(r, "kernel", c->kernel, "no kernel together with firmware, which boots from a disk");
	if (e == 0)
		e = path_get(r, "vars", false, c->vars, sizeof(c->vars));
	if (e == 0)
		e = path_get(r, "video_rom", false, c->video_rom, sizeof(c->video_rom));
	if (e == 0)
		e = path_get(r, "net_rom", false, c->net_rom, sizeof(c->net_rom));
	if (e == 0)
		e = path_get(r, "e1000e_rom", false, c->e1000e_rom, sizeof(c->e1000e_rom));
	if (e == 0)
		e = path_get(r, "initrd", false, c->initrd, sizeof(c->initrd));
	if (e == 0)
		e = str_get(r, "append", false, c->append, sizeof(c->append));
	if (e == 0)
		e = path_get(r, "run_dir", true, c->run_dir, sizeof(c->run_dir));
	if (e == 0)
		e = path_get(r, "lease", false, c->lease, sizeof(c->lease));
	if (e == 0)
		e = path_get(r, "paging_dir", false, c->paging_dir, sizeof(c->paging_dir));
	return e;
}

static int processor_get(const struct reader *r, struct vmm_config *c)
{
	char text[CL_CPU_TEXT_MAX + 1] = "";
	int e = str_get(r, "processor", false, text, sizeof(text));

	if (e == 0 && text[0] && cl_cpu_parse(text, &c->processor) < 0)
		return refuse(r, "processor", text, "the output of `vmm --processor`");
	return e;
}

static int machine_get(const struct reader *r, struct vmm_config *c)
{
	int e = str_get(r, "machine", false, c->machine, sizeof(c->machine));

	c->machine_version = 1;
	if (e < 0 || !c->machine[0])
		return e;
	for (; c->machine_version <= VMM_MACHINE_VERSION_MAX; c->machine_version++) {
		char name[CL_NAME_MAX];

		(void)snprintf(name, sizeof(name), "%s-%u", c->firmware[0] ? "pc" : "direct", c->machine_version);
		if (strcmp(c->machine, name) == 0 && (c->firmware[0] || c->machine_version != 4))
			return 0;
	}
	return refuse(r, "machine", c->machine, "direct-1 to direct-3, direct-5 or direct-6 with a kernel, pc-1 to pc-6 with firmware");
}

/* A UEFI's variables and the one disk where they are kept go together. */
static int vars_check(const struct reader *r, const struct vmm_config *c)
{
	unsigned n = 0, n_cds = 0;

	for (unsigned i = 0; i < c->n_disks; i++) {
		n += c->disks[i].nvram && !c->disks[i].readonly;
		n_cds += c->disks[i].cdrom;
	}
	if (n_cds > 1 && !c->slots)
		return refuse(r, "cdrom", "true", "one CD in a VM");
	if (n != (c->vars[0] ? 1 : 0))
		return refuse(r, "vars", c->vars[0] ? c->vars : "missing", "only together with exactly one disk that has \"nvram\": true");
	if (c->vars[0] && (!c->firmware[0] || c->video_rom[0]))
		return refuse(r, "vars", c->vars, "only with the matching firmware, and without video_rom");
	return 0;
}

static int netboot_get(const struct reader *r, struct vmm_config *c)
{
	int e = bool_get(r, "netboot", &c->netboot);

	if (e == 0 && c->netboot && !c->firmware[0])
		return refuse(r, "netboot", "true", "only with firmware");
	if (e == 0 && c->net_rom[0] && (!c->netboot || c->vars[0]))
		return refuse(r, "net_rom", c->net_rom, "only with netboot and a BIOS; UEFI has a built-in driver");
	return e;
}

static int config_get(const struct reader *r, struct vmm_config *c)
{
	static const char *const known[] = { "name",
					     "uuid",
					     "generation",
					     "memory_mib",
					     "cpus",
					     "machine",
					     "firmware",
					     "display",
					     "video_rom",
					     "netboot",
					     "scsi",
					     "scsi_cdrom",
					     "net_rom",
					     "e1000e_rom",
					     "smm_firmware",
					     "vars",
					     "kernel",
					     "initrd",
					     "append",
					     "uid",
					     "disks",
					     "bays",
					     "nets",
					     "net_bay",
					     "run_dir",
					     "downtime_ms",
					     "paused",
					     "stopped_since_ms", "boot",
					     "lease",
					     "agent",
					     "processor",
					     "balloon",
					     "lent_mib",
					     "panic",
					     "watchdog",
					     "generation_id",
					     "numa",
					     "host_nodes",
					     "enlightenments",
					     "paged_mib",
					     "paging_dir",
					     "disk_bus", "sockets", "threads", "clock_offset_s",
					     "bios_uuid", "manufacturer", "product", "serial_number", "asset_tag",
					     "slots", "absent_cpus", "addable_mib", "added_mib", "cd_drives", "boot_order", "answer_cd_prompt",
					     "tpm", "tpm_id", "secure_boot", "nested", "pci", "track", "dirty_ring",
					     NULL };
	int e;

	if (!json_is_object(r->object))
		return refuse(r, "(top)", "not an object", "a JSON object, see vmm(8)");
	unknown_warn(r, known);
	e = strings_get(r, c);
	if (e == 0)
		e = numbers_get(r, c);
	if (e == 0)
		e = default_bus_get(r, c);
	if (e == 0)
		e = bool_get(r, "slots", &c->slots);
	if (e == 0)
		e = array_get(r, "disks", c, c->slots ? VMM_DISKS_MAX : VMM_UNSLOTTED_DISKS_MAX, &c->n_disks);
	if (e == 0)
		e = bays_get(r, c);
	if (e == 0)
		e = array_get(r, "nets", c, c->slots ? VMM_NETS_MAX : VMM_UNSLOTTED_NETS_MAX, &c->n_nets);
	if (e == 0)
		e = net_bay_get(r, c);
	if (e == 0)
		e = bool_get(r, "paused", &c->paused);
	if (e == 0)
		e = bool_get(r, "agent", &c->agent);
	if (e == 0)
		e = bool_get(r, "dirty_ring", &c->dirty_ring);
	if (e == 0)
		e = bool_get(r, "enlightenments", &c->enlightenments);
	if (e == 0)
		e = processor_get(r, c);
	if (e == 0)
		e = bool_get(r, "balloon", &c->balloon);
	if (e == 0)
		e = bool_get(r, "display", &c->display);
	if (e == 0 && c->display && !c->firmware[0])
		e = refuse(r, "display", "true", "a display only with firmware; direct kernel "
						 "boot uses the serial console");
	if (e == 0)
		e = vars_check(r, c);
	if (e == 0 && c->video_rom[0] && !c->display)
		e = refuse(r, "video_rom", c->video_rom, "only with a display");
	if (e == 0)
		e = netboot_get(r, c);
	if (e == 0)
		e = bool_get(r, "scsi_cdrom", &c->scsi_cdrom);
	if (e == 0)
		e = bool_get(r, "panic", &c->panic);
	if (e == 0)
		e = bool_get(r, "watchdog", &c->watchdog);
	if (e == 0)
		e = machine_get(r, c);
	if (e == 0)
		e = vmm_config_platform_get(r, c);
	if (e == 0 && json_object_get(r->object, "track") && !vmm_config_track_read(json_object_get(r->object, "track"), &c->track))
		e = refuse(r, "track", "invalid", "an object with volume, path, seq and keys");
	return e < 0 ? e : unique_check(r, c);
}

int vmm_config_load(const char *path, struct vmm_config **ret_config, char **ret_error)
{
	struct vmm_config *c = calloc(1, sizeof(*c));
	json_error_t error;
	struct reader r = { path, "", NULL, ret_error };
	int e;

	if (!c)
		return vmm_error(ret_error, ENOMEM, "%s: out of memory", path);
	r.object = json_load_file(path, JSON_REJECT_DUPLICATES, &error);
	if (!r.object) {
		if (error.line < 0)
			e = vmm_error(ret_error, ENOENT, "%s", error.text);
		else
			e = vmm_error(ret_error, EINVAL, "%s: line %d: %s", path, error.line,
				      error.text);
	} else {
		e = config_get(&r, c);
	}
	json_decref(r.object);
	if (e < 0)
		vmm_config_free(c);
	else
		*ret_config = c;
	return e;
}

void vmm_config_free(struct vmm_config *config)
{
	for (unsigned i = 0; config && i < VMM_DISKS_MAX; i++) {
		struct vmm_config_disk *d = &config->disks[i];

		vmm_config_parents_free(d);
		while (d->n_spares)
			free(d->spares[--d->n_spares]);
		free(d->spares);
	}
	free(config);
}
