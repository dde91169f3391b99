/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `hfimg layer-rename OVERLAY NAME`: records the name of a new backing file, for clusterd. */
#include "images/tool/layer_file.h"

int tool_layer_rename(struct tool_options *o)
{
	struct layer l = { .file.fd = -1 };
	int r = layer_files_open(o, &l, IMG_POSIX_WRITE, NULL);

	r = r < 0 ? r : layer_image_open(o, &l, IMG_LAZY);
	if (r == 0 && (r = img_parent_rename(l.img, o->args[1], img_format_named(o->args[1]))) < 0)
		(void)tool_fail(o, r, "%s: %s", l.path, l.file.file.error);
	layer_close(&l);
	return r;
}
