/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See location.h. */
#include "clusterd/files/location.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "clusterd/system/check.h"
#include "clusterd/system/field.h"
#include "clusterd/system/paths.h"

bool cd_location_read(const struct core_state *st, struct cd_ipc_call *call, const json_t *request,
		      struct cd_location *ret_location)
{
	const char *name = cd_field_text(request, "volume"), *path = cd_field_text(request, "path");
	const struct core_volume *volume = core_volume_find(st, name, NULL);

	if (!volume) {
		cd_ipc_reply_error(call, ENOENT, "volume '%.80s' does not exist", name);
	} else if (volume->raw) {
		cd_ipc_reply_error(call, EINVAL, "volume %s is a pass-through LUN and has no files",
				   name);
	} else if (volume->state != CORE_VOLUME_ACTIVE) {
		cd_ipc_reply_error(call, EAGAIN, "volume %s is %s", name,
				   core_volume_state_name(volume->state));
	} else if (path[0] && !cd_check_path_valid(path)) {
		cd_ipc_reply_error(call, EINVAL,
				   "path '%.200s': expected a relative path of up to %u bytes, "
				   "without '.', '..' or '.holdfast'",
				   path, (unsigned)CORE_PATH_MAX - 1);
	} else {
		snprintf(ret_location->volume, sizeof(ret_location->volume), "%s", name);
		snprintf(ret_location->path, sizeof(ret_location->path), "%s", path);
		return true;
	}
	return false;
}

json_t *cd_location_disks(const struct core_state *st, const char *volume)
{
	json_t *disks = json_object();
	uint16_t index;

	if (!core_volume_find(st, volume, &index))
		return disks;
	for (unsigned i = 0; i < st->vm_count; i++) {
		const struct core_vm_config *vm = &st->vms[i].config;

		for (unsigned d = 0; st->vms[i].state != CORE_VM_UNUSED && d < vm->disk_count; d++)
			if (vm->disks[d].volume == index)
				json_object_set_new(disks, vm->disks[d].path,
						    json_string(vm->name));
	}
	return disks;
}

static int child_open(int parent, const char *name, bool create)
{
	int fd;

	if (create && ((mkdirat(parent, name, 0755) < 0 && errno != EEXIST) || fsync(parent) < 0))
		return -errno;
	fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	return fd < 0 ? -errno : fd;
}

int cd_location_open(const struct cd_location *directory, bool create)
{
	struct cd_location copy = *directory;
	char *rest = copy.path[0] ? copy.path : NULL;
	int fd = cd_volume_open(copy.volume);

	while (fd >= 0 && rest) {
		int parent = fd;

		fd = child_open(parent, strsep(&rest, "/"), create);
		close(parent);
	}
	return fd;
}

void cd_location_reply_error(struct cd_ipc_call *call, const struct cd_location *at, int rc)
{
	cd_ipc_reply_error(call, -rc, "%s/%s: %s", at->volume, at->path,
			   rc == -ENOTCONN ? "the volume is not mounted on this node"
					   : strerror(-rc));
}
