/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `hfimg layer-export TARGET FILE [PARENT...]`: a VM's disk with its overlays as one VMDK, for
 * `vm export`.  As in layer.c, only the files that are named are opened.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "images/tool/layer_file.h"

/* In the form of qemu-img, which clusterctl reads. */
static void progress_print(unsigned percent)
{
	printf("    (%u/100%%)\r", percent);
	(void)fflush(stdout);
}

static int chain_open(struct tool_options *o, struct layer *files, unsigned n)
{
	int r = 0;

	for (unsigned i = 0; i < n && r == 0; i++)
		r = layer_image_open(o, &files[i], 0);
	for (unsigned i = 0; i + 1 < n && r == 0; i++)
		if ((r = img_parent_set(files[i].img, files[i + 1].img)) < 0)
			(void)tool_fail(o, r, "%s: %s", files[i].path, files[i].file.file.error);
	if (r == 0 && img_facts(files[n - 1].img)->sector_bytes != 512)
		r = tool_fail(o, -EOPNOTSUPP,
			      "%s: the disk has sectors of %u bytes; a VMDK has 512",
			      files[n - 1].path, img_facts(files[n - 1].img)->sector_bytes);
	return r;
}

/* files[0] is the target. */
static int files_open(struct tool_options *o, struct layer *files)
{
	int created;

	for (unsigned i = 1; i < o->n_args; i++) {
		const int r = img_posix_open(&files[i].file, files[i].path, IMG_POSIX_READ);

		if (r < 0)
			return tool_fail(o, r, "%s: %s", files[i].path, files[i].file.file.error);
		/* An export must not hold up a merge.  clusterctl discards it if one has begun. */
		(void)flock(files[i].file.fd, LOCK_UN);
	}
	created = open(files[0].path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
	if (created < 0 || close(created) < 0)
		return tool_fail(o, -errno, "%s: %s", files[0].path, strerror(errno));
	if (img_posix_open(&files[0].file, files[0].path, IMG_POSIX_WRITE) < 0)
		return tool_fail(o, -EIO, "%s: %s", files[0].path, files[0].file.file.error);
	return tool_confine(o);
}

int tool_layer_export(struct tool_options *o)
{
	struct layer *files = calloc(o->n_args, sizeof(*files));
	int r;

	if (!files)
		return tool_fail(o, -ENOMEM, "out of memory");
	for (unsigned i = 0; i < o->n_args; i++)
		files[i] = (struct layer){ .file.fd = -1, .path = o->args[i] };
	o->force = true; /* admits a VHD */
	r = files_open(o, files);
	r = r < 0 ? r : chain_open(o, files + 1, o->n_args - 1);
	if (r == 0)
		r = tool_vmdk_write(o, files[1].img, &files[0].file.file, files[0].path,
				    progress_print);
	for (unsigned i = 0; i < o->n_args; i++)
		layer_close(&files[i]);
	free(files);
	return r;
}
