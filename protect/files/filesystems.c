/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the file systems on the appliance's disks, and mounts one at a time as the appliance's
 * root, so that a symbolic link cannot leave its file system. The disks have temporary overlays,
 * into which the appliance's kernel replays a journal.
 */
#include <ctype.h>

#include "protect/files/files.h"
#include "protect/files/guestfs.h"

#define DISK_PREFIX "/dev/sd"
#define NAME_BYTES  512u
/* Exit statuses of ntfs-3g.probe(8). */
#define NTFS_HIBERNATED 14
#define NTFS_UNCLEAN	15

static struct {
	json_t *entries; /* by name */
	json_t *states;	 /* by name: device, probed, damaged */
	char mounted[NAME_BYTES];
	char kernel_error[200]; /* the last one that was seen */
	bool has_lvm, has_raid, has_ldm;
} found;

json_t *pr_filesystems(void)
{
	return found.entries;
}

static void text_set(json_t *entry, const char *key, const char *raw)
{
	char text[NAME_BYTES];

	json_object_set_new(entry, key, json_string(cd_guest_escape(raw, text, sizeof(text))));
}

static json_t *entry_add(const char *name, const char *problem)
{
	json_t *entry = json_pack("{s:s s:s*}", "type", problem ? "unreadable" : "directory",
				  "problem", problem);

	text_set(entry, "name", name);
	json_object_set_new(found.entries, pr_text(entry, "name"), entry);
	return entry;
}

static const char *tag_value(char *const *tags, const char *key)
{
	for (; tags && tags[0] && tags[1]; tags += 2)
		if (!strcmp(tags[0], key))
			return tags[1];
	return "";
}

static const char *type_problem(const char *type)
{
	static const char *const problems[][2] = {
		{ "BitLocker",
		  "encrypted with BitLocker; restore the VM and unlock the volume in the guest" },
		{ "crypto_LUKS",
		  "encrypted with LUKS; restore the VM and unlock the volume in the guest" },
		{ "ReFS", "ReFS is not supported; restore the VM" },
		{ "zfs_member", "ZFS is not supported; restore the VM" },
		{ "LVM2_member", "an LVM physical volume; see the entries GROUP:VOLUME" },
		{ "linux_raid_member", "a RAID member; see the entries that begin with md" },
		{ "swap", "swap space has no files" },
		{ "", "no file system was recognized: unused, of an unknown type, or damaged" },
	};

	for (size_t i = 0; i < CL_ARRAY_LEN(problems); i++)
		if (!strcmp(type, problems[i][0]))
			return problems[i][1];
	return NULL;
}

static void device_add(const char *device, const char *name)
{
	const int64_t size_bytes = GUESTFS(blockdev_getsize64, device);
	PR_STRINGS_AUTO char **tags = size_bytes < 0 ? NULL : GUESTFS(blkid, device);
	const char *type = tag_value(tags, "TYPE"), *role = tag_value(tags, "PART_ENTRY_TYPE");
	CL_CLEANUP_FREE char *label = NULL;
	json_t *entry;

	if (size_bytes < 0) {
		entry_add(name, "the volume cannot be activated; one of its disks may be missing "
				"from the backup");
		return;
	}
	found.has_lvm |= !strcmp(type, "LVM2_member");
	found.has_raid |= !strcmp(type, "linux_raid_member");
	found.has_ldm |=
		!strcmp(role, "0x42") || !strcasecmp(role, "af9b60a0-1431-4f62-bc68-3311714a69ad");
	entry = entry_add(name, type_problem(type));
	pr_set(entry, "size", (uint64_t)size_bytes);
	text_set(entry, "filesystem", type);
	/* The tag itself is quoted ambiguously. */
	label = tag_value(tags, "LABEL")[0] ? GUESTFS(vfs_label, device) : NULL;
	text_set(entry, "label", label ? label : "");
	json_object_set_new(found.states, pr_text(entry, "name"),
			    json_pack("{s:s}", "device", device));
}

/* /dev/sdb2 is disk2-part2, if the second of `disks` is disk2. */
static void disk_device_add(const json_t *disks, const char *device)
{
	const char *rest = device + strnlen(device, strlen(DISK_PREFIX)), *disk;
	size_t number = 0;

	while (islower((unsigned char)*rest))
		number = number * 26 + (size_t)(*rest++ - 'a' + 1);
	disk = pr_text(json_array_get(disks, number - 1), "name");
	if (disk[0] && !strncmp(device, DISK_PREFIX, strlen(DISK_PREFIX)))
		device_add(device, pr_format("%s%s%.8s", disk, *rest ? "-part" : "", rest));
	else
		device_add(device, basename(device));
}

static bool is_partitioned(const char *device, char *const *partitions)
{
	const size_t len = strlen(device);

	for (; *partitions; partitions++)
		if (!strncmp(*partitions, device, len) &&
		    isdigit((unsigned char)(*partitions)[len]))
			return true;
	return false;
}

/* Takes over the list. A list that could not be read becomes an entry that says so. */
static void volumes_add(const char *kind, char **list)
{
	PR_STRINGS_AUTO char **devices = list;

	if (!devices) {
		pr_guestfs_fail();
		entry_add(kind, pr_format("cannot list these volumes: %s", pr_error));
	}
	for (char **at = devices; at && *at; at++) {
		char group[128], volume[128];
		const bool lvm = !strcmp(kind, "lvm") &&
				 sscanf(*at, "/dev/%127[^/]/%127[^/]", group, volume) == 2;

		device_add(*at, lvm ? pr_format("%s:%s", group, volume) : basename(*at));
	}
}

int pr_filesystems_find(const json_t *disks)
{
	PR_STRINGS_AUTO char **devices = GUESTFS(list_devices);
	PR_STRINGS_AUTO char **partitions = devices ? GUESTFS(list_partitions) : NULL;

	if (!partitions)
		return pr_guestfs_fail();
	found.entries = json_object();
	found.states = json_object();
	for (char **at = devices; *at; at++)
		if (!is_partitioned(*at, partitions))
			disk_device_add(disks, *at);
	for (char **at = partitions; *at; at++)
		disk_device_add(disks, *at);
	if (found.has_raid)
		volumes_add("md", GUESTFS(list_md_devices));
	if (found.has_ldm)
		volumes_add("ldm", GUESTFS(list_ldm_volumes));
	if (found.has_lvm) {
		/* This fails for a group that lacks a disk, but activates its complete volumes. */
		GUESTFS(vg_activate_all, 1);
		volumes_add("lvm", GUESTFS(lvs));
	}
	return 0;
}

/* ntfs-3g reads such a volume, but cannot apply the log of Windows. */
static void ntfs_probe(json_t *entry, const char *device)
{
	const int status = GUESTFS(ntfs_3g_probe, 1, device);

	if (status != 0)
		text_set(entry, "warning",
			 pr_format("%s, so files that were changed just before the backup may be "
				   "missing or outdated",
				   status == NTFS_HIBERNATED ? "Windows was hibernated or running"
				   : status == NTFS_UNCLEAN  ? "Windows was not shut down"
							    : "the state of this NTFS is unknown"));
}

/* 1: the kernel has logged an error of ext4 since the last call. Each line has a timestamp. */
static int kernel_error_is_new(void)
{
	CL_CLEANUP_FREE char *log = GUESTFS(dmesg);
	const char *last = NULL;

	if (!log)
		return pr_guestfs_fail();
	for (char *rest = log; rest;) {
		const char *line = strsep(&rest, "\n");

		if (strstr(line, "EXT4-fs error"))
			last = line;
	}
	if (!last || !strncmp(last, found.kernel_error, sizeof(found.kernel_error) - 1))
		return 0;
	snprintf(found.kernel_error, sizeof(found.kernel_error), "%s", last);
	return 1;
}

static bool is_ext(const json_t *entry)
{
	return !strncmp(pr_text(entry, "filesystem"), "ext", 3);
}

/*
 * ext4 skips a bad directory block and only logs an error. The log is rate-limited, so after the
 * first error no directory of that file system is known to be complete.
 */
int pr_filesystem_is_damaged(void)
{
	json_t *state = pr_get(found.states, found.mounted);
	int rc;

	if (pr_flag(state, "damaged"))
		return 1;
	rc = is_ext(pr_get(found.entries, found.mounted)) ? kernel_error_is_new() : 0;
	if (rc == 1)
		json_object_set_new(state, "damaged", json_true());
	return rc;
}

int pr_filesystem_mount(const char *name, json_t **ret_entry)
{
	char key[NAME_BYTES];
	json_t *entry = pr_get(found.entries, cd_guest_escape(name, key, sizeof(key)));
	json_t *state = pr_get(found.states, key);
	const char *device = pr_text(state, "device");

	*ret_entry = entry;
	if (!entry)
		return pr_fail(-ENOENT,
			       "the backup has no such file system; list / for their names");
	if (pr_get(entry, "problem"))
		return pr_fail(-EMEDIUMTYPE, "%s", pr_text(entry, "problem"));
	if (!strcmp(found.mounted, key))
		return 0;
	if (found.mounted[0] && GUESTFS(umount_all) < 0)
		return pr_guestfs_fail();
	found.mounted[0] = 0;
	if (pr_is(entry, "filesystem", "ntfs") && !pr_flag(state, "probed"))
		ntfs_probe(entry, device);
	json_object_set_new(state, "probed", json_true());
	if (is_ext(entry))
		kernel_error_is_new(); /* earlier errors belong to another mount */
	if (GUESTFS(mount_options, "ro,nodev,noexec,nosuid", device, "/") < 0) {
		const char *cause;

		pr_guestfs_fail();
		cause = strrchr(pr_error, ':'); /* the rest names the appliance's own paths */
		return pr_fail(-EIO, "the %.32s file system is damaged or unsupported: %s",
			       pr_text(entry, "filesystem"),
			       cause ? cause + strspn(cause, ": ") : pr_error);
	}
	memcpy(found.mounted, key, sizeof(key));
	return 0;
}
