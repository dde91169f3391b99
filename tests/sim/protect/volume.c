/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See volume.h. */
#include "tests/sim/protect/volume.h"

#include <stdio.h>

#define FILE_MAX (8u << 20)

struct pr_image {
	char name[PR_LOG_NAME];
	uint8_t *bytes, *stable;
	size_t len, stable_len, cap;
	struct pr_image *next;
};

unsigned sim_random, volume_fails_in;
int volume_failure;
size_t volume_bytes, volume_other_copy;
unsigned long volume_state_writes;
static struct pr_image *files;
static bool dead;
static size_t unfreed_bytes; /* of deleted files */
static struct late_read {
	struct pr_image *image;
	uint64_t offset;
	void *data;
	size_t len;
} late_reads[64];
static size_t n_late_reads;

unsigned pick(size_t count)
{
	return (unsigned)((size_t)rand_r(&sim_random) % count);
}

static int fault(void)
{
	const bool due = volume_fails_in && !--volume_fails_in;

	dead |= due && volume_failure == -EIO;
	return due || dead ? pr_fail(dead ? -EIO : volume_failure, "injected") : 0;
}

static struct pr_image **find(const char *name)
{
	struct pr_image **at = &files;

	while (*at && strcmp((*at)->name, name) != 0)
		at = &(*at)->next;
	return at;
}

static struct pr_image *file(const char *name)
{
	struct pr_image **at = find(name);

	if (!*at)
		snprintf((*at = pr_alloc(sizeof(**at)))->name, PR_LOG_NAME, "%s", name);
	return *at;
}

static uint8_t *enlarged(uint8_t *old, size_t len, size_t cap)
{
	uint8_t *bytes = pr_alloc(cap);

	if (old)
		memcpy(bytes, old, len);
	free(old);
	return bytes;
}

static int resize(struct pr_image *f, uint64_t len)
{
	if (len > FILE_MAX)
		return pr_fail(-ENOSPC, "injected");
	if (len >= f->cap) {
		f->cap = roundup(2 * len + 1, SECTOR);
		f->bytes = enlarged(f->bytes, f->len, f->cap);
		f->stable = enlarged(f->stable, f->stable_len, f->cap);
	}
	if (len < f->len) {
		memset(f->bytes + len, 0, f->len - len);
		memset(f->stable + len, 0, f->len - len);
	}
	f->len = len;
	return 0;
}

static int settle(struct pr_image *f)
{
	f->stable_len = f->len;
	if (f->len)
		memcpy(f->stable, f->bytes, f->len);
	return 0;
}

void volume_reset(void)
{
	volume_fails_in = dead = false;
	volume_bytes = volume_other_copy = unfreed_bytes = 0;
	while (files)
		pr_file_remove(NULL, files->name);
}

void volume_power_cut(void)
{
	volume_fails_in = dead = false;
	for (struct pr_image *f = files; f; f = f->next) {
		for (size_t at = 0, odds = 1 + pick(20); at < f->len; at += SECTOR)
			if (!pick(odds))
				memcpy(f->bytes + at, f->stable + at, SECTOR);
		resize(f, f->stable_len + pick(f->len - f->stable_len + 1));
		settle(f);
	}
}

void volume_damage(const char *name, uint64_t offset)
{
	struct pr_image *f = *find(name);

	if (f && offset < f->len)
		f->stable[offset] = ++f->bytes[offset];
}

long pr_file_read(struct pr_dir *dir, const char *name, uint64_t offset, void *data,
		  size_t len_bytes)
{
	const struct pr_image *f = *find(name);

	if (!f || offset >= f->len)
		return 0;
	memcpy(data, f->bytes + offset, MIN(len_bytes, f->len - offset));
	return (long)MIN(len_bytes, f->len - offset);
}

int pr_file_write(struct pr_dir *dir, const char *name, uint64_t offset, const void *data,
		  size_t len_bytes)
{
	struct pr_image *f = file(name);
	const int rc = resize(f, MAX(f->len, offset + len_bytes));

	return rc < 0 ? rc : pr_image_write(f, offset, data, len_bytes);
}

int pr_file_sync(struct pr_dir *dir, const char *name)
{
	return pr_image_flush(file(name));
}

int pr_file_truncate(struct pr_dir *dir, const char *name, uint64_t len_bytes)
{
	int rc = fault();

	rc = rc < 0 ? rc : resize(file(name), len_bytes);
	return rc < 0 ? rc : settle(file(name));
}

int pr_file_replace(struct pr_dir *dir, const char *name, const char *text)
{
	const int rc = pr_file_truncate(dir, name, strlen(text));
	struct pr_image *f = file(name);

	volume_state_writes++;
	if (rc == 0 && f->len)
		memcpy(f->bytes, text, f->len);
	return rc < 0 ? rc : settle(f);
}

bool pr_file_remove(struct pr_dir *dir, const char *name)
{
	struct pr_image **at = find(name), *f = *at;

	if (!f || dead)
		return false;
	*at = f->next;
	free(f->bytes);
	free(f->stable);
	free(f);
	return true;
}

size_t volume_free(void)
{
	size_t used = volume_other_copy + unfreed_bytes;

	for (const struct pr_image *f = files; f; f = f->next)
		used += f->len;
	return volume_bytes ? volume_bytes - MIN(used, volume_bytes) : SIZE_MAX;
}

bool pr_dir_is_full(struct pr_dir *dir)
{
	return volume_free() < VOLUME_RESERVE;
}

void pr_dir_space_await(struct pr_dir *dir, unsigned timeout_ms)
{
	unfreed_bytes = 0;
}

bool pr_dir_is_low(struct pr_dir *dir)
{
	return volume_free() < 2 * VOLUME_RESERVE;
}

int pr_dir_reclaim(struct pr_dir *dir)
{
	const bool found = volume_other_copy;

	unfreed_bytes += volume_other_copy;
	volume_other_copy = 0;
	return found;
}

int pr_dir_disk_create(struct pr_dir *dir, json_t *disk)
{
	json_object_set_new(disk, "path", json_sprintf("disk-%lu", pr_number(disk, "key")));
	pr_disk_remove(disk);
	return pr_file_truncate(dir, pr_text(disk, "path"), pr_number(disk, "size"));
}

void pr_disk_remove(const json_t *disk)
{
	pr_file_remove(NULL, pr_text(disk, "path"));
}

int pr_image_open(const json_t *disk, bool write, struct pr_image **ret_image)
{
	*ret_image = *find(pr_text(disk, "path"));
	return *ret_image ? 0 : pr_fail(-ENOENT, "a disk is missing");
}

uint64_t pr_image_size(const struct pr_image *image)
{
	return image->len;
}

int pr_image_grow(struct pr_image **image, uint64_t size_bytes)
{
	return pr_file_truncate(NULL, (*image)->name, MAX(size_bytes, (*image)->len));
}

int pr_image_read(struct pr_image *image, uint64_t offset, void *data, size_t len_bytes)
{
	memset(data, 0, len_bytes);
	pr_file_read(NULL, image->name, offset, data, len_bytes);
	return 0;
}

int pr_image_read_later(struct pr_image *image, uint64_t offset, void *data, size_t len_bytes)
{
	late_reads[n_late_reads++] = (struct late_read){ image, offset, data, len_bytes };
	return n_late_reads == CL_ARRAY_LEN(late_reads) ? pr_images_wait() : 0;
}

int pr_images_wait(void)
{
	for (const struct late_read *r = late_reads; n_late_reads; r++, n_late_reads--)
		pr_image_read(r->image, r->offset, r->data, r->len);
	return 0;
}

bool pr_image_is_hole(const struct pr_image *image, uint64_t offset, size_t len_bytes)
{
	return offset + len_bytes <= image->len && cl_is_zero(image->bytes + offset, len_bytes);
}

int pr_image_write(struct pr_image *image, uint64_t offset, const void *data, size_t len_bytes)
{
	const int rc = offset + len_bytes > image->len
			       ? pr_fail(-EINVAL, "a write is outside the disk")
			       : fault();

	if (rc == 0 && len_bytes)
		memcpy(image->bytes + offset, data ? data : pr_zeros, len_bytes);
	return rc;
}

int pr_image_flush(struct pr_image *image)
{
	const int rc = fault();

	return rc < 0 ? rc : settle(image);
}

int pr_image_close(struct pr_image *image)
{
	pr_images_wait();
	return image ? pr_image_flush(image) : 0;
}
