/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Layers of a disk, as checkpoints have them: made and merged by `hfimg layer-*`, on a raw disk and on a VHDX.  What was written is
 * there throughout, also when a merge is repeated, and what stands on a merged layer fits it.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "images/file_posix.h"
#include "tests/unit/unit.h"

#define DISK_BYTES (9u << 20)
#define SPOTS	   40u

static uint8_t shadow[DISK_BYTES];
static char folder[] = "layer-XXXXXX";

struct layer {
	struct img_posix file;
	struct img *img;
};

static int hfimg(const char *what, char *out, size_t cap_bytes)
{
	char command[600];
	FILE *f;
	size_t n;

	snprintf(command, sizeof(command), "cd %s && ../images/tool/hfimg %s 2>&1", folder, what);
	if (access("images/tool/hfimg", X_OK) < 0)
		return 127;
	f = popen(command, "r");
	n = fread(out, 1, cap_bytes - 1, f);
	out[n] = '\0';
	if (out[0] && !strstr(what, "-room"))
		printf("hfimg %s: %s", what, out);
	return pclose(f);
}

static void made(const char *below, const char *layer)
{
	char what[200], out[300], path[100];
	int fd;

	snprintf(what, sizeof(what), "layer-room %s", below);
	CU_ASSERT_EQUAL_FATAL(hfimg(what, out, sizeof(out)), 0);
	snprintf(path, sizeof(path), "%s/%s", folder, layer);
	fd = open(path, O_RDWR | O_CREAT, 0600);
	CU_ASSERT_EQUAL_FATAL(posix_fallocate(fd, 0, atoll(out)), 0);
	close(fd);
	snprintf(what, sizeof(what), "layer-make %s %s", below, layer);
	CU_ASSERT_EQUAL_FATAL(hfimg(what, out, sizeof(out)), 0);
}

static void layer_open(struct layer *l, const char *name, bool write)
{
	char path[100];

	snprintf(path, sizeof(path), "%s/%s", folder, name);
	CU_ASSERT_EQUAL_FATAL(img_posix_open(&l->file, path, write ? IMG_POSIX_WRITE : IMG_POSIX_READ), 0);
	if (strstr(name, ".avhdx"))
		l->file.file.resize = NULL; /* it has room for the whole disk */
	CU_ASSERT_EQUAL_FATAL(img_open(&l->file.file, img_format_named(name), write ? IMG_WRITE : 0, &l->img), 0);
}

/* The first is written, in some places, and all of it compared; the others are below it. */
static void used(const char *const names[], unsigned n, unsigned seed)
{
	static uint8_t buf[DISK_BYTES];
	struct layer l[4];

	for (unsigned i = 0; i < n; i++) {
		layer_open(&l[i], names[i], i == 0);
		if (i)
			CU_ASSERT_EQUAL_FATAL(img_parent_set(l[i - 1].img, l[i].img), 0);
	}
	srand(seed);
	for (unsigned i = 0; i < SPOTS; i++) {
		uint64_t at = (uint64_t)rand() % (DISK_BYTES / 512 - 8) * 512;

		memset(shadow + at, rand(), 4096);
		CU_ASSERT_EQUAL(img_write(l[0].img, shadow + at, 4096, at), 0);
	}
	img_finish(l[0].img);
	CU_ASSERT_EQUAL(img_run(l[0].img), 0);
	CU_ASSERT_EQUAL(img_read(l[0].img, buf, DISK_BYTES, 0), 0);
	CU_ASSERT_EQUAL(memcmp(buf, shadow, DISK_BYTES), 0);
	for (unsigned i = 0; i < n; i++) {
		img_close(l[i].img);
		img_posix_close(&l[i].file);
	}
}

/* The LogGuid of both headers is zero. */
static bool has_no_log(const char *vhdx)
{
	char line[400];

	snprintf(line, sizeof(line), "for at in 65584 131120; do cmp -n 16 -i $at:0 %s/%s /dev/zero || exit; done", folder, vhdx);
	return system(line) == 0;
}

/* qemu-img reads the VMDK. */
static void exported(const char *chain)
{
	static uint8_t buf[DISK_BYTES];
	char line[400], out[300];
	struct layer l;

	snprintf(line, sizeof(line), "layer-export out.vmdk %s > /dev/null", chain);
	CU_ASSERT_EQUAL_FATAL(hfimg(line, out, sizeof(out)), 0);
	CU_ASSERT_NOT_EQUAL(hfimg(line, out, sizeof(out)), 0); /* the file exists */
	snprintf(line, sizeof(line), "cd %s && qemu-img check -q out.vmdk && qemu-img convert -f vmdk out.vmdk out.img && rm out.vmdk", folder);
	CU_ASSERT_EQUAL_FATAL(system(line), 0);
	layer_open(&l, "out.img", false);
	CU_ASSERT_EQUAL_FATAL(img_facts(l.img)->size_bytes, DISK_BYTES);
	CU_ASSERT_EQUAL(img_read(l.img, buf, DISK_BYTES, 0), 0);
	CU_ASSERT_EQUAL(memcmp(buf, shadow, DISK_BYTES), 0);
	img_close(l.img);
	img_posix_close(&l.file);
}

static void played(const char *base, const char *made_by, bool empty)
{
	char out[300], what[200];

	CU_ASSERT_EQUAL_FATAL(hfimg(made_by, out, sizeof(out)), 0);
	memset(shadow, 0, sizeof(shadow));
	if (!empty)
		used((const char *[]){ base }, 1, 1);
	made(base, "1.avhdx");
	used((const char *[]){ "1.avhdx", base }, 2, 2);
	made("1.avhdx", "2.avhdx");
	used((const char *[]){ "2.avhdx", "1.avhdx", base }, 3, 3);
	snprintf(what, sizeof(what), "2.avhdx 1.avhdx %s", base);
	exported(what);
	/* The middle one goes: first into the base, then what stands on it. */
	snprintf(what, sizeof(what), "layer-merge 1.avhdx %s", base);
	CU_ASSERT_EQUAL(hfimg(what, out, sizeof(out)), 0);
	used((const char *[]){ "2.avhdx", "1.avhdx", base }, 3, 4);
	CU_ASSERT_EQUAL(hfimg(what, out, sizeof(out)), 0);
	used((const char *[]){ "2.avhdx", base }, 2, 5);
	snprintf(what, sizeof(what), "layer-merge 2.avhdx %s", base);
	CU_ASSERT_EQUAL(hfimg(what, out, sizeof(out)), 0);
	CU_ASSERT_TRUE(!strstr(base, ".vhdx") || has_no_log(base));
	used((const char *[]){ base }, 1, 6);
	snprintf(what, sizeof(what), "%s/1.avhdx", folder);
	CU_ASSERT_EQUAL(unlink(what), 0);
	snprintf(what, sizeof(what), "%s/2.avhdx", folder);
	CU_ASSERT_EQUAL(unlink(what), 0);
	snprintf(what, sizeof(what), "%s/%s", folder, base);
	CU_ASSERT_EQUAL(unlink(what), 0);
}

/* A middle checkpoint is deleted: the lower layer lacks the blocks, and its own parent is not open. */
static void into_a_layer(void)
{
	char out[300];

	CU_ASSERT_EQUAL_FATAL(hfimg("create base.img 9M", out, sizeof(out)), 0);
	memset(shadow, 0, sizeof(shadow));
	used((const char *[]){ "base.img" }, 1, 1);
	made("base.img", "lower.avhdx");
	made("lower.avhdx", "upper.avhdx");
	used((const char *[]){ "upper.avhdx", "lower.avhdx", "base.img" }, 3, 2);
	CU_ASSERT_EQUAL_FATAL(hfimg("layer-merge upper.avhdx lower.avhdx", out, sizeof(out)), 0);
	used((const char *[]){ "lower.avhdx", "base.img" }, 2, 3);
}

static void on_a_raw_disk(void)
{
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
	played("disk.img", "create disk.img 9M", false);
}

static void on_a_vhdx(void)
{
	played("disk.vhdx", "create disk.vhdx 9M --fixed", false);
}

/* The base has no block yet, so its file must grow during the merge. */
static void on_a_dynamic_vhdx(void)
{
	played("disk.vhdx", "create disk.vhdx 9M --block 1M", true);
}

static void a_vhdx_grows(void)
{
	for (unsigned fixed = 0; fixed < 2; fixed++) {
		char out[300];
		struct layer l;

		CU_ASSERT_EQUAL_FATAL(hfimg(fixed ? "create g.vhdx 9M --fixed --force" : "create g.vhdx 9M", out, sizeof(out)), 0);
		memset(shadow, 0, sizeof(shadow));
		used((const char *[]){ "g.vhdx" }, 1, 1);
		CU_ASSERT_NOT_EQUAL(hfimg("grow-room g.vhdx 8M", out, sizeof(out)), 0);
		CU_ASSERT_EQUAL(hfimg("grow-room g.vhdx 80M", out, sizeof(out)), 0);
		CU_ASSERT_EQUAL(atoll(out) > 80 << 20, fixed);
		for (unsigned again = 0; again < 2; again++)
			CU_ASSERT_EQUAL(hfimg("grow g.vhdx 80M", out, sizeof(out)), 0);
		used((const char *[]){ "g.vhdx" }, 1, 2);
		layer_open(&l, "g.vhdx", false);
		CU_ASSERT_EQUAL(img_facts(l.img)->size_bytes, 80u << 20);
		CU_ASSERT_EQUAL(img_facts(l.img)->blocks_here == img_facts(l.img)->blocks, fixed);
		img_close(l.img);
		img_posix_close(&l.file);
	}
}

static uint64_t written_bytes(void)
{
	FILE *f = fopen("/proc/self/io", "r");
	unsigned long long bytes = 0;

	CU_ASSERT_FATAL(f && fscanf(f, "rchar: %*u wchar: %llu", &bytes) == 1);
	fclose(f);
	return bytes;
}

/* With gaps inside blocks, and a read of what no write has reached. */
static void written_once(void)
{
	static uint8_t buf[DISK_BYTES];
	const unsigned piece = 256u << 10;
	uint64_t before, size_before;
	char out[300];
	struct layer l;

	CU_ASSERT_EQUAL_FATAL(hfimg("create once.vhdx 9M --block 2M", out, sizeof(out)), 0);
	layer_open(&l, "once.vhdx", true);
	img_posix_no_holes(&l.file);
	memset(shadow, 0, sizeof(shadow));
	size_before = l.file.file.size_bytes;
	before = written_bytes();
	for (unsigned at = piece; at + 2 * piece < DISK_BYTES; at += 3 * piece)
		CU_ASSERT_EQUAL(img_write(l.img, memset(shadow + at, 7, 2 * piece), 2 * piece, at), 0);
	CU_ASSERT(img_read(l.img, buf, DISK_BYTES, 0) == 0 && memcmp(buf, shadow, DISK_BYTES) == 0);
	CU_ASSERT_EQUAL(l.file.file.flush(&l.file.file), 0);
	CU_ASSERT_EQUAL(written_bytes() - before, l.file.file.size_bytes - size_before);
	CU_ASSERT_EQUAL(lseek(l.file.fd, (off_t)size_before, SEEK_HOLE), (off_t)l.file.file.size_bytes);
	img_close(l.img);
	img_posix_close(&l.file);
}

/* A VHD takes no layer.  One that it has all the same can be merged into a copy, as a clone does. */
static void on_a_vhd(void)
{
	char out[300];

	memset(shadow, 0, sizeof(shadow));
	CU_ASSERT_EQUAL_FATAL(hfimg("create disk.vhd 9M", out, sizeof(out)), 0);
	CU_ASSERT_EQUAL_FATAL(hfimg("create disk.img 9M", out, sizeof(out)), 0);
	CU_ASSERT_NOT_EQUAL(hfimg("layer-room disk.vhd", out, sizeof(out)), 0);
	made("disk.img", "1.avhdx");
	used((const char *[]){ "1.avhdx", "disk.img" }, 2, 2);
	CU_ASSERT_NOT_EQUAL(hfimg("layer-merge 1.avhdx disk.vhd", out, sizeof(out)), 0);
	CU_ASSERT_EQUAL(hfimg("layer-merge 1.avhdx disk.vhd --force --to vhd", out, sizeof(out)), 0);
	used((const char *[]){ "disk.vhd" }, 1, 3);
	snprintf(out, sizeof(out), "rm -r %s", folder);
	CU_ASSERT_EQUAL(system(out), 0);
}

UNIT_MAIN("layers", { "on a raw disk", on_a_raw_disk }, { "on a VHDX", on_a_vhdx }, { "on a dynamic VHDX", on_a_dynamic_vhdx },
	  { "into a layer", into_a_layer }, { "new space is written once", written_once },
	  { "a VHDX grows", a_vhdx_grows }, { "on a VHD", on_a_vhd })
