/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `vm create`, and the disk that --cloud-init gives the VM. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clusterd/ctl/ctl.h"
#include "clusterd/ctl/seed.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"

/* The caller frees *ret_data. */
static int file_take(struct ctl *ctl, const char *option, const char *path, struct ctl_seed_file *file, char **ret_data)
{
	int rc = cd_file_read(path, CTL_SEED_BYTES, ret_data, &file->len_bytes);

	if (rc < 0)
		return ctl_error(ctl, CTL_FAILED, "EIO", "--%s %.300s: %s", option, path, strerror(-rc));
	file->data = *ret_data;
	return CTL_OK;
}

/*
 * A last disk from which cloud-init takes what is in the files, and the VM's name.  On the volume of the first one.  target: its
 * path, "" if there is none.
 */
static int seed_make(struct ctl *ctl, char target[PATH_MAX])
{
	static char disk[CL_NAME_MAX * 2 + 32];
	CL_CLEANUP_FREE uint8_t *image = malloc(CTL_SEED_BYTES);
	CL_CLEANUP_FREE char *data = NULL, *network = NULL;
	CL_CLEANUP_CLOSE int fd = -1;
	char meta[2 * CL_NAME_MAX + 64];
	struct ctl_seed_file files[] = { { "user-data", NULL, 0 }, { "meta-data", meta, 0 }, { "network-config", NULL, 0 } };
	struct ctl_disk first;
	const char *why;
	int rc;

	target[0] = '\0';
	if (ctl->network_config && !ctl->cloud_init)
		return ctl_usage_error(ctl, "--network-config goes with --cloud-init");
	if (!ctl->cloud_init || !ctl->argc || !cl_name_valid(ctl->argv[0]))
		return CTL_OK; /* the request says what is wrong with the name */
	if (!ctl->n_disks || ctl_disk_parse(ctl->disks[0], &first, &why) < 0 || ctl->n_disks == CTL_DISKS_MAX)
		return ctl_usage_error(ctl, "--cloud-init needs a --disk with the system that reads it");
	rc = file_take(ctl, "cloud-init", ctl->cloud_init, &files[0], &data);
	if (rc == CTL_OK && ctl->network_config)
		rc = file_take(ctl, "network-config", ctl->network_config, &files[2], &network);
	if (rc != CTL_OK)
		return rc;
	files[1].len_bytes = (size_t)snprintf(meta, sizeof(meta), "instance-id: %s\nlocal-hostname: %s\n", ctl->argv[0], ctl->argv[0]);
	if (!image || ctl_seed_build(image, files, network ? 3 : 2) < 0)
		return ctl_error(ctl, CTL_FAILED, "EFBIG", "--cloud-init %.300s%s: too large; allowed: 1000 KiB in all", ctl->cloud_init,
				 network ? " and --network-config" : "");
	snprintf(disk, sizeof(disk), "%s/%s-seed.img,readonly", first.volume, ctl->argv[0]);
	cd_path(target, PATH_MAX, CD_DIR_STORAGE, "%s/%s-seed.img", first.volume, ctl->argv[0]);
	fd = open(target, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0 || write(fd, image, CTL_SEED_BYTES) != (ssize_t)CTL_SEED_BYTES || fsync(fd) < 0) {
		rc = errno;
		if (fd >= 0)
			(void)unlink(target);
		return ctl_error(ctl, CTL_FAILED, "EIO", "%s: %s", target, strerror(rc));
	}
	ctl->disks[ctl->n_disks++] = disk;
	return CTL_OK;
}

int ctl_vm_create(struct ctl *ctl)
{
	char seed[PATH_MAX];
	int rc = seed_make(ctl, seed);

	if (rc != CTL_OK)
		return rc;
	rc = ctl_vm_request(ctl);
	/* After a time-out the VM may have been made. */
	if (rc != CTL_OK && rc != CTL_TIMEOUT && seed[0])
		(void)unlink(seed);
	return rc;
}
