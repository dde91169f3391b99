/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The configuration file of a VM's vmm (vmm(8)).  Every node writes the same machine for one generation, or the VM could not move. */
#include <stdio.h>
#include <time.h>

#include "clusterd/core/vm/machine_type.h"
#include "clusterd/core/vm/settings/platform.h"
#include "clusterd/core/vm/settings/slots.h"
#include "clusterd/cpu/numa.h"
#include "clusterd/effects/effect.h"
#include "clusterd/effects/effect_track.h"
#include "clusterd/effects/effect_vm.h"
#include "clusterd/system/check.h"
#include "clusterd/system/node_file.h"
#include "clusterd/system/paths.h"
#include "clusterd/vms/presence.h"
#include "clusterd/vms/rundir.h"
#include "clusterd/volumes/csvd.h"

static const char *const bus_names[] = { "virtio", "scsi", "sata", "nvme" };

static json_t *place_of(const struct cd_effect *fx, uint8_t i)
{
	char device[CD_PATH_MAX];

	if (!fx->disk_volumes[i][0])
		return json_pack("{s:s}", "file", fx->vm.disks[i].path);
	if (!fx->disk_raw[i])
		return cd_effect_disk_files(fx, fx->disk_volumes[i], &fx->vm.disks[i], 
					    json_pack("{s:o*}", "formatted",
						      fx->disk_formatted[i] ? json_true() : NULL));
	cd_csvd_raw_device(fx->disk_volumes[i], device, sizeof(device));
	return json_pack("{s:s}", "file", device);
}

json_t *cd_effect_disk_serial(const struct cd_effect *fx, uint8_t disk)
{
	char serial[CORE_DISK_SERIAL_BYTES];

	if (fx->machine_version < 3)
		return NULL;
	core_disk_serial(core_spec(&fx->vm), disk, serial);
	return json_string(serial);
}

json_t *cd_effect_disk_config(const struct cd_effect *fx, uint8_t i)
{
	const struct core_disk *d = &fx->vm.disks[i];
	json_t *disk = place_of(fx, i);

	if (fx->machine_version >= 3)
		json_object_set_new(disk, "serial", cd_effect_disk_serial(fx, i));
	if (d->bus || (fx->vm.os && !d->role))
		json_object_set_new(disk, "bus", json_string(bus_names[d->bus ? d->bus - 1 : fx->bus]));
	if (d->shared)
		json_object_update_new(disk, json_pack("{s:b s:s}", "shared", 1, "bus", "scsi"));
	if (d->sectors_512)
		json_object_set_new(disk, "512e", json_true());
	if (d->role == CORE_DISK_NVRAM && (d->tracked || fx->vm.os))
		json_object_set_new(disk, "tracked", json_true());
	if (d->readonly)
		json_object_set_new(disk, "readonly", json_true());
	if (d->role)
		json_object_set_new(disk, d->role == CORE_DISK_NVRAM ? "nvram" : "cdrom", json_true());
	if (d->role == CORE_DISK_CDROM_FIRST)
		json_object_set_new(disk, "first", json_true());
	if (d->iops)
		json_object_set_new(disk, "iops", json_integer(d->iops));
	if (d->mbps)
		json_object_set_new(disk, "mbps", json_integer(d->mbps));
	return disk;
}

/* Those that were there when it started, or those in its bays: {} is an empty one. */
static json_t *config_disks(const struct cd_effect *fx, bool bays)
{
	json_t *list = json_array();

	for (uint8_t i = 0; !bays && i < fx->vm.disk_count; i++)
		if (!fx->vm.disks[i].bay)
			json_array_append_new(list, cd_effect_disk_config(fx, i));
	for (uint8_t bay = 1; bays && bay <= CORE_BAYS; bay++) {
		json_t *disk = json_object();

		for (uint8_t i = 0; i < fx->vm.disk_count; i++)
			if (fx->vm.disks[i].bay == bay) {
				json_decref(disk);
				disk = cd_effect_disk_config(fx, i);
			}
		json_array_append_new(list, disk);
	}
	return list;
}

static json_int_t queues(const struct cd_effect *fx, uint8_t set)
{
	const unsigned cpus = core_cpus_possible(core_spec(&fx->vm));

	return set ? set : cpus < CL_NET_QUEUES_MAX ? cpus : CL_NET_QUEUES_MAX;
}

/* At most 15 bytes, the same on every node. */
void cd_effect_tap_name(const struct cd_effect *fx, unsigned net, char out[16])
{
	snprintf(out, 16, "hf%u.%u", fx->effect.vm, net);
}

void cd_effect_mac_text(const uint8_t m[6], char out[20])
{
	snprintf(out, 20, "%02x:%02x:%02x:%02x:%02x:%02x", m[0], m[1], m[2], m[3], m[4], m[5]);
}

json_t *cd_effect_nic_config(const struct cd_effect *fx, const struct core_net *net, unsigned i)
{
	char tap[16], mac[20];

	cd_effect_tap_name(fx, i, tap);
	cd_effect_mac_text(net->mac, mac);
	return json_pack("{s:s s:s* s:s s:O* s:b s:o* s:o* s:o* s:o* s:o*}", "tap", tap, "bridge", net->network[0] ? net->network : NULL, "mac", mac,
			 "trunk", json_object_get(fx->trunks, mac),
			 "offload", fx->offload, "standby", net->vf[0] ? json_true() : NULL, "link_down", net->link_down ? json_true() : NULL,
			 "e1000e", core_nic_is_e1000e(core_spec(&fx->vm), net->model) ? json_true() : NULL, "mtu",
			 net->mtu ? json_integer(net->mtu) : NULL, "queues", fx->offload ? json_integer(queues(fx, net->queues)) : NULL);
}

/* Those that were there when it started; one in a bay is the last. */
static json_t *config_nets(const struct cd_effect *fx)
{
	json_t *list = json_array();

	for (uint8_t i = 0; i < fx->vm.net_count && !fx->vm.nets[i].bay; i++)
		json_array_append_new(list, cd_effect_nic_config(fx, &fx->vm.nets[i], i));
	return list;
}

/* With its tap, whether a network is there or not.  NULL: there are as many as can be. */
static json_t *config_net_bay(const struct cd_effect *fx)
{
	uint8_t i = fx->vm.net_count;
	char tap[16];

	if (i && fx->vm.nets[i - 1].bay)
		return cd_effect_nic_config(fx, &fx->vm.nets[i - 1], i - 1u);
	if (i >= CORE_NETS_OF_MACHINE(fx->machine_version))
		return NULL;
	cd_effect_tap_name(fx, i, tap);
	return json_pack("{s:s s:b s:o* s:o*}", "tap", tap, "offload", fx->offload, "e1000e", core_nic_slot_is_e1000e(core_spec(&fx->vm)) ? json_true() : NULL,
			 "queues", fx->offload ? json_integer(queues(fx, 0)) : NULL);
}

/* Another one for a copy of the VM, which has a UUID of its own, and each time that the VM goes back to a checkpoint. */
static json_t *config_generation_id(const struct cd_effect *fx)
{
	uint64_t change = fx->reverts ? cl_hash64(fx->reverts, fx->vm.uuid, CL_UUID_BYTES) : 0;
	uint8_t id[CL_UUID_BYTES];
	char text[CD_UUID_TEXT];

	for (unsigned i = 0; i < CL_UUID_BYTES; i++)
		id[i] = fx->vm.uuid[i] ^ (uint8_t)(change >> i % 8 * 8);
	cd_uuid_text(id, text);
	return json_string(text);
}

static void memory_put(const struct cd_effect *fx, json_t *json)
{
	const json_int_t map_mib = fx->map_mib, boot_mib = fx->vm.memory_mib - fx->vm.added_mib;
	char paging[CD_PATH_MAX];

	json_object_set_new(json, "memory_mib", json_integer(map_mib ? map_mib : boot_mib));
	if (fx->vm.memory_limit_mib > boot_mib)
		json_object_update_new(json, json_pack("{s:I s:I}", "added_mib", (json_int_t)fx->vm.added_mib, "addable_mib",
						       (fx->vm.memory_limit_mib - boot_mib) / CORE_DIMM_MIB * CORE_DIMM_MIB));
	if (!map_mib)
		return;
	json_object_set_new(json, "balloon", json_true());
	if (fx->effect.kind != CORE_FX_VM_START || !(fx->effect.flags & CORE_FLAG_PAGED)) {
		json_object_set_new(json, "lent_mib", json_integer(map_mib - fx->grant_mib));
		return;
	}
	/* It boots with all of its startup memory; what it was granted of that is memory. */
	cd_path(paging, sizeof(paging), CD_DIR_STATE, ".");
	json_object_update_new(json, json_pack("{s:I s:I s:s}", "lent_mib", map_mib - fx->vm.memory_mib, "paged_mib",
					       map_mib - fx->grant_mib, "paging_dir", paging));
}

static void processors_put(const struct cd_effect *fx, json_t *json)
{
	char cpu[CL_CPU_TEXT_MAX];

	cl_cpu_text(&fx->cpu, cpu);
	json_object_set_new(json, "cpus", json_integer(core_cpus_possible(core_spec(&fx->vm))));
	if (fx->vm.cpus_limit > fx->vm.cpus)
		json_object_set_new(json, "absent_cpus", json_integer(fx->vm.cpus_limit - fx->vm.cpus));
	if (fx->vm.nested)
		json_object_set_new(json, "nested", json_true());
	if (fx->cpu.vendor)
		json_object_set_new(json, "processor", json_string(cpu));
	if (fx->numa_guest.nodes > 1)
		json_object_set_new(json, "numa", json_integer(fx->numa_guest.nodes));
	if (fx->vm.sockets)
		json_object_set_new(json, "sockets", json_integer(fx->vm.sockets));
	if (fx->vm.threads)
		json_object_set_new(json, "threads", json_integer(fx->vm.threads));
	if (fx->hyperv)
		json_object_set_new(json, "enlightenments", json_true());
	if (fx->tolerant)
		json_object_set_new(json, "dirty_ring", json_true());
}

static void binding_put(const struct cd_effect *fx, const char *dir, json_t *json)
{
	const bool successor = cd_rundir_held(CD_RUNDIR_NOW, fx->vm.name) > 0;
	json_t *nodes = cd_numa_bind(fx->vm.name, dir, &fx->numa_guest, successor ? NULL : cd_presence_each);

	if (nodes)
		json_object_set_new(json, "host_nodes", nodes);
}

static unsigned machine_version(const struct cd_effect *fx)
{
	if (fx->vm.machine_type)
		return fx->vm.machine_type;
	return fx->vm.os ? 4 : fx->machine_version;
}

static void boot_put(const struct cd_effect *fx, json_t *json)
{
	const bool uefi = core_vm_nvram(core_spec(&fx->vm)), direct = fx->vm.kernel[0];

	if (fx->typed)
		json_object_set_new(json, "machine", json_sprintf("%s-%u", direct ? "direct" : "pc", machine_version(fx)));
	json_object_set_new(json, direct ? "kernel" : "firmware", json_string(direct ? fx->vm.kernel : uefi ? CD_UEFI : CD_BIOS));
	if (fx->vm.initrd[0])
		json_object_set_new(json, "initrd", json_string(fx->vm.initrd));
	if (uefi)
		json_object_set_new(json, "vars", json_string(CD_UEFI_VARS));
	if (fx->vm.tpm)
		json_object_update_new(json, json_pack("{s:b s:I}", "tpm", 1, "tpm_id", (json_int_t)fx->vm.tpm_id));
	if (fx->vm.secure_boot)
		json_object_set_new(json, "secure_boot", json_string(CD_UEFI_KEYS));
	/* Also without Secure Boot, a TPM's kept firmware may need system management mode. */
	if (fx->smm && (fx->vm.secure_boot || fx->vm.tpm))
		json_object_set_new(json, "smm_firmware", json_string(CD_UEFI_SMM));
	if (fx->vm.os && !direct)
		cd_effect_boot_order_put(fx, json);
	else if (fx->devices & CORE_GUEST_NETBOOT)
		json_object_update_new(json, json_pack("{s:b s:s*}", "netboot", 1, "net_rom",
						       uefi ? NULL : cd_ipxe_path(core_nic_slot_is_e1000e(core_spec(&fx->vm)) ? CD_E1000E_BIOS : CD_NET_BIOS)));
	if (fx->vm.options & CORE_VM_DISPLAY)
		json_object_update_new(json, json_pack("{s:b s:s*}", "display", 1, "video_rom", uefi ? NULL : CD_VIDEO_BIOS));
}

static void devices_put(const struct cd_effect *fx, json_t *json)
{
	static const struct {
		uint8_t bit;
		const char *key;
	} flags[] = { { CORE_GUEST_AGENT, "agent" }, { CORE_GUEST_PANIC, "panic" }, { CORE_GUEST_WATCHDOG, "watchdog" },
		      { CORE_GUEST_SCSI, "scsi" } };

	for (unsigned i = 0; i < CL_ARRAY_LEN(flags); i++)
		if (fx->devices & flags[i].bit)
			json_object_set_new(json, flags[i].key, json_true());
	if (fx->bus > CORE_BUS_SCSI)
		json_object_set_new(json, "disk_bus", json_string(bus_names[fx->bus]));
	/* The installer of Windows has to read its CD before it has a driver for virtio. */
	if (fx->devices & CORE_GUEST_SCSI && !fx->hyperv && !fx->vm.os)
		json_object_set_new(json, "scsi_cdrom", json_true());
	if (fx->devices & CORE_GUEST_GENID)
		json_object_set_new(json, "generation_id", config_generation_id(fx));
	if (fx->devices & CORE_GUEST_BAYS && !fx->vm.os)
		json_object_update_new(json, json_pack("{s:o s:o*}", "bays", config_disks(fx, true), "net_bay", config_net_bay(fx)));
}

static json_int_t clock_offset_s(const struct cd_effect *fx)
{
	const uint8_t basis = core_clock_basis(core_spec(&fx->vm));
	const time_t now = time(NULL);
	struct tm local;

	if (basis == fx->clock_basis)
		return fx->clock_offset_s;
	tzset();
	return basis == CORE_CLOCK_LOCAL && localtime_r(&now, &local) ? local.tm_gmtoff : 0;
}

static void sparse_set(json_t *list, size_t at, json_t *device)
{
	while (json_array_size(list) <= at && json_array_append_new(list, json_object()) == 0)
		;
	json_array_set_new(list, at, device);
}

static void slots_put(const struct cd_effect *fx, json_t *json)
{
	const struct core_vm_config *c = core_spec(&fx->vm);
	json_t *disks = json_array(), *nets = json_array();

	for (uint8_t i = 0; i < c->disk_count; i++)
		sparse_set(disks, (uint8_t)core_disk_number(c, i), cd_effect_disk_config(fx, i));
	for (uint8_t i = 0; i < c->net_count; i++)
		sparse_set(nets, (uint8_t)core_nic_number(c, i), cd_effect_nic_config(fx, &c->nets[i], core_nic_number(c, i)));
	json_object_update_new(json, json_pack("{s:b s:i s:o s:o}", "slots", 1, "cd_drives", core_cd_drives(c), "disks", disks, "nets", nets));
}

static void platform_put(const struct cd_effect *fx, const char *uuid, json_t *json)
{
	const struct core_vm_spec *vm = &fx->vm;

	slots_put(fx, json);
	if (json_array_size(fx->pci))
		json_object_set(json, "pci", fx->pci);
	if (vm->bios_uuid[0])
		uuid = vm->bios_uuid;
	json_object_update_new(json, json_pack("{s:I s:s s:s s:s s:s s:s}", "clock_offset_s", clock_offset_s(fx), "bios_uuid", uuid,
					       "serial_number", vm->serial_number[0] ? vm->serial_number : uuid, "asset_tag", vm->asset_tag,
					       "manufacturer", vm->manufacturer[0] ? vm->manufacturer : "Holdfast",
					       "product", vm->product[0] ? vm->product : "KVM Virtual Machine"));
}

int cd_effect_vmm_config(const struct cd_effect *fx, const char *dir, const char *path, bool paused)
{
	char uuid[CD_UUID_TEXT], lease[CD_PATH_MAX];
	json_t *json;

	cd_uuid_text(fx->vm.uuid, uuid);
	cd_path(lease, sizeof(lease), CD_DIR_RUN, "lease");
	json = json_pack("{s:s s:s s:I s:s s:I s:o s:o s:s s:i s:b s:s}", "name", fx->vm.name, "uuid", uuid, "generation",
			 (json_int_t)fx->effect.generation, "append", fx->vm.append, "uid", (json_int_t)CD_VM_UID(fx->effect.vm),
			 "disks", config_disks(fx, false), "nets", config_nets(fx), "run_dir", dir, "downtime_ms", 300, "paused",
			 paused, "lease", lease);
	if (json) {
		memory_put(fx, json);
		processors_put(fx, json);
		binding_put(fx, dir, json);
		boot_put(fx, json);
		devices_put(fx, json);
	}
	if (json && fx->vm.os)
		platform_put(fx, uuid, json);
	if (json && (fx->boot.fault || fx->boot.short_boots))
		json_object_set_new(json, "boot", cl_boot_json(&fx->boot));
	if (json && fx->track_seq)
		json_object_set_new(json, "track", cd_effect_track_config(fx));
	if (json && fx->saving_ms && fx->effect.kind != CORE_FX_VM_START)
		json_object_set_new(json, "stopped_since_ms", json_integer((json_int_t)fx->saving_ms));
	return cd_json_write(path, json);
}
