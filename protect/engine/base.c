/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See base.h. */
#include "protect/engine/base.h"

#include <stdarg.h>
#include <stdio.h>

#define DISK_BYTES_MAX	(64ull << 40)
#define NVRAM_BYTES_MAX (64u << 20)
#define WORDS		(PR_POSITION_BYTES / 8)

_Thread_local char pr_error[512];
static uint8_t zeros[CL_RECORD_MAX];
const uint8_t *const pr_zeros = zeros;

/* Parts of a message may come from a peer or a vmm. */
void pr_error_set(const char *format, ...)
{
	char text[sizeof(pr_error)];
	va_list args;

	va_start(args, format);
	vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	for (char *c = text; *c; c++)
		*c = (char)(*c == '\n' ? ' ' : *c < ' ' || *c > '~' ? '?' : *c);
	memcpy(pr_error, text, sizeof(text));
}

void *pr_alloc(size_t bytes)
{
	void *data = calloc(1, bytes);

	if (!data)
		abort();
	return data;
}

const char *pr_text(const json_t *object, const char *key)
{
	const char *text = json_string_value(pr_get(object, key));

	return text ? text : "";
}

uint64_t pr_number(const json_t *object, const char *key)
{
	return (uint64_t)json_integer_value(pr_get(object, key));
}

bool pr_flag(const json_t *object, const char *key)
{
	return pr_get(object, key) == json_true();
}

bool pr_is(const json_t *object, const char *key, const char *text)
{
	return !strcmp(pr_text(object, key), text);
}

void pr_set(json_t *object, const char *key, uint64_t number)
{
	json_object_set_new(object, key, json_integer((json_int_t)number));
}

json_t *pr_disk_at(const json_t *object, size_t index)
{
	return json_array_get(pr_get(object, "disks"), index);
}

json_t *pr_disk_keyed(const json_t *object, uint64_t key)
{
	json_t *disk;

	for (size_t i = 0; (disk = pr_disk_at(object, i)) && pr_number(disk, "key") != key; i++)
		;
	return disk;
}

bool pr_disk_is_constant(const json_t *disk)
{
	return pr_is(disk, "role", "cdrom") || pr_is(disk, "role", "readonly");
}

int pr_manifest_check(const json_t *manifest)
{
	bool valid = pr_disk_at(manifest, 0) && !pr_disk_at(manifest, CL_TRACK_DISKS) &&
		     json_is_object(pr_get(manifest, "machine"));
	const json_t *disk;

	for (size_t i = 0; valid && (disk = pr_disk_at(manifest, i)); i++) {
		const uint64_t key = pr_number(disk, "key"), size = pr_number(disk, "size"),
			       sector = pr_number(disk, "sector");
		const bool nvram = pr_is(disk, "role", "nvram");

		valid = key && key <= UINT32_MAX && pr_disk_keyed(manifest, key) == disk &&
			(sector == 512 || sector == 4096) && size && size % sector == 0 &&
			size <= (nvram ? NVRAM_BYTES_MAX : DISK_BYTES_MAX) &&
			(nvram || pr_is(disk, "role", "disk") || pr_disk_is_constant(disk));
	}
	return valid ? 0 : pr_fail(-EBADMSG, "the description of the VM's disks is not valid");
}

union words {
	struct pr_position position;
	uint64_t at[WORDS];
};

void pr_position_encode(const struct pr_position *p, uint8_t out[PR_POSITION_BYTES])
{
	const union words words = { *p };
	struct cl_writer w;

	cl_writer_init(&w, out, PR_POSITION_BYTES);
	for (unsigned i = 0; i < WORDS; i++)
		cl_write_u64(&w, words.at[i]);
}

struct pr_position pr_position_decode(const struct cl_record *record)
{
	union words words;
	struct cl_reader r;

	cl_reader_init(&r, record->payload, record->payload_bytes);
	for (unsigned i = 0; i < WORDS; i++)
		words.at[i] = cl_read_u64(&r) & PR_ID_MASK;
	return words.position;
}

json_t *pr_position_json(const struct pr_position *p)
{
	const union words words = { *p };
	json_t *json = json_array();

	for (unsigned i = 0; i < WORDS; i++)
		json_array_append_new(json, json_integer((json_int_t)words.at[i]));
	return json;
}

struct pr_position pr_position_read(const json_t *json)
{
	union words words;

	for (unsigned i = 0; i < WORDS; i++)
		words.at[i] = (uint64_t)json_integer_value(json_array_get(json, i)) & PR_ID_MASK;
	return words.position;
}
