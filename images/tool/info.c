/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `hfimg info` and `hfimg check`. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "images/tool/tool.h"

static json_t *facts_json(const struct img_link *l)
{
	const struct img_facts *f = img_facts(l->img);
	json_t *j =
		json_pack("{s:s, s:s, s:s, s:I, s:I, s:i, s:i}", "file", l->path, "format",
			  img_format_name(f->format), "kind", img_kind_name(f->kind), "size_bytes",
			  (json_int_t)f->size_bytes, "file_bytes",
			  (json_int_t)l->file.file.size_bytes, "sector_bytes", (int)f->sector_bytes,
			  "physical_sector_bytes", (int)f->physical_bytes);
	char path[PATH_MAX];

	if (f->block_bytes)
		json_object_update_new(
			j, json_pack("{s:i, s:I, s:I, s:I, s:b}", "block_bytes",
				     (int)f->block_bytes, "blocks", (json_int_t)f->blocks,
				     "blocks_here", (json_int_t)f->blocks_here, "free_bytes",
				     (json_int_t)f->free_bytes, "log_pending", f->log_pending));
	if (f->kind == IMG_DIFFERENCING && img_chain_parent_path(l, path))
		json_object_set_new(j, "parent", json_string(path));
	return j;
}

static void facts_print(const struct img_link *l)
{
	const struct img_facts *f = img_facts(l->img);
	char size[32], file[32], block[32], path[PATH_MAX];

	printf("%s: %s, %s, a disk of %s, sectors of %u bytes (physical %u)\n", l->path,
	       img_format_name(f->format), img_kind_name(f->kind), tool_size(f->size_bytes, size),
	       f->sector_bytes, f->physical_bytes);
	if (f->block_bytes)
		printf("  blocks of %s: %llu of %llu allocated; file size %s\n",
		       tool_size(f->block_bytes, block), (unsigned long long)f->blocks_here,
		       (unsigned long long)f->blocks, tool_size(l->file.file.size_bytes, file));
	if (f->log_pending)
		printf("  in use or not closed cleanly; opening for writing replays the log\n");
	if (f->kind == IMG_DIFFERENCING)
		printf("  parent: %s\n", img_chain_parent_path(l, path) ? path : "not recorded");
}

int tool_info(struct tool_options *o)
{
	struct img_chain c;
	json_t *parents;
	int r = img_chain_open(&c, o->args[0], o->from, 0);

	if (r < 0)
		(void)tool_fail(o, r, "%s", c.error);
	/* What is known of the image itself is worth showing without its parents. */
	if (r == -ESTALE)
		r = img_chain_open_one(&c, o->args[0], o->from, 0);
	if (r < 0)
		return r;
	parents = json_array();
	json_object_update_new(o->result, facts_json(c.links[0]));
	for (unsigned i = 1; i < c.n; i++)
		json_array_append_new(parents, facts_json(c.links[i]));
	json_object_set_new(o->result, "parents", parents);
	for (unsigned i = 0; !o->json && i < c.n; i++)
		facts_print(c.links[i]);
	img_chain_close(&c);
	return 0;
}

/* Opening checks every structure. */
int tool_check(struct tool_options *o)
{
	struct img_chain c;
	const struct img_facts *f;
	char size[32];
	int r = img_chain_open(&c, o->args[0], o->from, 0);

	if (r < 0)
		return tool_fail(o, r, "%s", c.error);
	f = img_facts(c.links[0]->img);
	json_object_update_new(o->result, facts_json(c.links[0]));
	if (!o->json)
		printf("%s: consistent: %s, %llu of %llu blocks, %s unused in the file%s\n", o->args[0],
		       img_format_name(f->format), (unsigned long long)f->blocks_here,
		       (unsigned long long)f->blocks, tool_size(f->free_bytes, size),
		       f->log_pending ? "; not closed cleanly, but the log is valid" : "");
	img_chain_close(&c);
	return 0;
}
