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
#include "clusterd/ctl/text_file.h"
#include "clusterd/system/free_name.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"

/* Text becomes UTF-8 with LF, which is all that cloud-init reads; gzip data stays as it is.  The caller frees *ret_data. */
static int file_take(const struct ctl *ctl, const char *option, const char *path, struct ctl_seed_file *file, char **ret_data)
{
	CL_CLEANUP_FREE char *data = NULL;
	size_t len_bytes;
	int rc = cd_file_read(path, 4 * (size_t)CTL_SEED_BYTES, &data, &len_bytes);

	if (rc == 0 && (strncmp(data, "\x1f\x8b", 2) == 0 || (strlen(data) > 4 && strlen(data) < len_bytes && (uint8_t)data[0] < 0x80))) {
		*ret_data = cl_steal_ptr(data); /* or a MIME document with a binary part */
		file->len_bytes = len_bytes;
	} else if (rc == 0) {
		rc = ctl_text_decode(data, len_bytes, ret_data, &file->len_bytes);
	}
	if (rc < 0)
		return ctl_error(ctl, CTL_FAILED, "EIO", "--%s %.300s: %s", option, path, ctl_text_file_error(rc));
	file->data = *ret_data;
	return CTL_OK;
}

struct seed {
	char disk[CL_NAME_MAX + CORE_PATH_MAX + 32]; /* as --disk takes it */
	char target[PATH_MAX];		 /* "": there is none */
	uint8_t image[CTL_SEED_BYTES];
};

/* A last disk from which cloud-init takes what is in the files, and the VM's name.  On the volume of the first one. */
static int seed_build(const struct ctl *ctl, struct seed *seed)
{
	CL_CLEANUP_FREE char *data = NULL, *network = NULL;
	char meta[2 * CL_NAME_MAX + 64];
	struct ctl_seed_file files[] = { { "user-data", NULL, 0 }, { "meta-data", meta, 0 }, { "network-config", NULL, 0 } };
	struct core_disk first;
	char volume[CL_NAME_MAX], file[CORE_PATH_MAX], why[CTL_WHY_MAX];
	int rc;

	seed->target[0] = '\0';
	if (ctl->network_config && !ctl->cloud_init)
		return ctl_usage_error(ctl, "--network-config requires --cloud-init");
	if (!ctl->cloud_init || !ctl->argc || !cl_name_valid(ctl->argv[0]))
		return CTL_OK; /* the request says what is wrong with the name */
	if (!ctl->n_disks || ctl_disk_parse(ctl->disks[0], volume, &first, why) < 0 || ctl->n_disks == CTL_DISKS_MAX)
		return ctl_usage_error(ctl, "--cloud-init needs a --disk with an operating system");
	rc = file_take(ctl, "cloud-init", ctl->cloud_init, &files[0], &data);
	if (rc == CTL_OK && ctl->network_config)
		rc = file_take(ctl, "network-config", ctl->network_config, &files[2], &network);
	if (rc != CTL_OK)
		return rc;
	files[1].len_bytes = (size_t)snprintf(meta, sizeof(meta), "instance-id: %s\nlocal-hostname: %s\n", ctl->argv[0], ctl->argv[0]);
	if (ctl_seed_build(seed->image, files, network ? 3 : 2) < 0)
		return ctl_error(ctl, CTL_FAILED, "EFBIG", "--cloud-init %.300s%s: too large; allowed: 1000 KiB in all", ctl->cloud_init,
				 network ? " and --network-config" : "");
	snprintf(file, sizeof(file), "%s-seed.img", ctl->argv[0]);
	cd_free_name_choose(volume, NULL, file);
	snprintf(seed->disk, sizeof(seed->disk), "%s/%s,readonly", volume, file);
	cd_path(seed->target, PATH_MAX, CD_DIR_STORAGE, "%s/%s", volume, file);
	return CTL_OK;
}

static int seed_write(const struct ctl *ctl, const struct seed *seed)
{
	CL_CLEANUP_CLOSE int fd = open(seed->target, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	int rc = fd < 0 ? -errno : cd_write_all(fd, seed->image, CTL_SEED_BYTES);

	if (rc == 0 && fsync(fd) < 0)
		rc = -errno;
	if (rc == 0)
		return CTL_OK;
	if (fd >= 0)
		(void)unlink(seed->target);
	return ctl_error(ctl, CTL_FAILED, "EIO", "%s: %s", seed->target, strerror(-rc));
}

int ctl_seed_check(const struct ctl *ctl)
{
	CL_CLEANUP_FREE struct seed *seed = malloc(sizeof(*seed));

	if (!seed)
		abort();
	return seed_build(ctl, seed);
}

int ctl_vm_create(struct ctl *ctl)
{
	static struct seed seed; /* ctl->disks borrows from it */
	int rc = seed_build(ctl, &seed);

	if (rc == CTL_OK && seed.target[0])
		rc = seed_write(ctl, &seed);
	if (rc != CTL_OK)
		return rc;
	if (seed.target[0])
		ctl->disks[ctl->n_disks++] = seed.disk;
	rc = ctl_vm_request(ctl);
	/* After a time-out the VM may have been made. */
	if (rc != CTL_OK && rc != CTL_TIMEOUT && seed.target[0])
		(void)unlink(seed.target);
	return rc;
}
