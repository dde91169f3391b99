/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a VHDX must not be, and what it may have lost. */
#include "common/cl_types.h"
#include "images/bytes.h"
#include "tests/unit/images/sim_file.h"
#include "tests/unit/unit.h"

#define FILE_CAP (12u << 20)
#define BAT_AT	 (3u << 20) /* where vhdx_create.c has it */

static struct sim_file f;

static void fresh(enum img_kind kind)
{
	static const struct img_facts parent = { .id = { 1, 2, 3 },
						 .sector_bytes = 512,
						 .size_bytes = 1 << 20 };
	struct img_make make = { .format = IMG_VHDX,
				 .kind = kind,
				 .size_bytes = 3 << 20,
				 .block_bytes = 1 << 20,
				 .parent = &parent,
				 .parent_name = "f\xc3\xb6lder/parent.vhdx",
				 .parent_path = "/x/\xf0\x9f\x98\x80.vhdx" };

	sim_free(&f);
	sim_new(&f, FILE_CAP);
	CU_ASSERT_EQUAL_FATAL(img_create(&f.file, &make), 0);
	CU_ASSERT_EQUAL(sim_flush(&f.file), 0);
}

/* The error says that word, or it opens if there is none. */
static void opens(const char *word)
{
	struct img *img = NULL;
	int r = img_open(&f.file, IMG_ANY, 0, &img);

	if (!word && r < 0)
		fprintf(stderr, "%s\n", f.file.error);
	if (word && !strstr(f.file.error, word))
		fprintf(stderr, "expected \"%s\", seen \"%s\"\n", word, f.file.error);
	CU_ASSERT_EQUAL(r < 0, word != NULL);
	CU_ASSERT(!word || strstr(f.file.error, word));
	img_close(img);
}

static void entry(unsigned i, uint64_t value)
{
	img_le_put(f.now + BAT_AT + (size_t)i * 8, 8, value);
}

static void contradictions(void)
{
	fresh(IMG_FIXED);
	opens(NULL);
	entry(1, 4 << 20 | 6);
	opens("overlaps other data");
	entry(1, 1 << 20 | 6);
	opens("overlaps other data");
	entry(1, 7ull << 40 | 6);
	opens("truncated");
	entry(1, 5 << 20 | 7);
	opens("state 7");
	entry(1, 5 << 20 | 6);
	opens(NULL);
	f.file.size_bytes -= 1 << 20;
	opens("truncated");
	f.file.size_bytes = 2 << 20;
	opens("truncated");
	f.file.size_bytes = 70000;
	opens("truncated");
}

static void one_header_is_enough(void)
{
	fresh(IMG_DYNAMIC);
	memset(f.now + 0x20000, 0xff, 512);
	opens(NULL);
	memset(f.now + 0x30000, 0xff, 512);
	opens(NULL);
	memset(f.now + 0x10000, 0xff, 512);
	opens("headers");
	fresh(IMG_DYNAMIC);
	memset(f.now + 0x30000, 0xff, 512);
	memset(f.now + 0x40000, 0xff, 512);
	opens("region tables");
}

static void parents(void)
{
	struct img *img = NULL;

	fresh(IMG_DIFFERENCING);
	CU_ASSERT_EQUAL_FATAL(img_open(&f.file, IMG_ANY, 0, &img), 0);
	CU_ASSERT_STRING_EQUAL(img_facts(img)->parent_name, "f\xc3\xb6lder/parent.vhdx");
	CU_ASSERT_STRING_EQUAL(img_facts(img)->parent_path, "/x/\xf0\x9f\x98\x80.vhdx");
	CU_ASSERT_EQUAL(img_facts(img)->parent_id[2], 3);
	img_close(img);
}

/* An entry whose tail lies between entries, and one that changes the headers, are none. */
static void log_entries(void)
{
	struct img *img = NULL;
	uint8_t *log = f.now + IMG_MIB;

	fresh(IMG_DYNAMIC);
	log = f.now + IMG_MIB;
	CU_ASSERT_EQUAL_FATAL(img_open(&f.file, IMG_ANY, IMG_WRITE, &img), 0);
	CU_ASSERT_EQUAL(img_write(img, "x", 1, 0), 0);
	img_commit(img);
	CU_ASSERT_EQUAL(img_run(img), 0);
	img_close(img);
	opens(NULL);
	memset(log, 0, IMG_MIB / 2); /* the older one */
	opens(NULL);
	log += IMG_MIB / 2;
	img_le_put(log + 12, 4, IMG_MIB / 2 + 4096);
	img_le_put(log + 4, 4, 0);
	img_le_put(log + 4, 4, cl_crc32c(0, log, 8192));
	opens("no valid entry");
	img_le_put(log + 12, 4, IMG_MIB / 2);
	img_le_put(log + 64 + 16, 8, 0x10000);
	img_le_put(log + 4, 4, 0);
	img_le_put(log + 4, 4, cl_crc32c(0, log, 8192));
	opens("no valid entry");
}

static void failed_table(void)
{
	struct img *img = NULL;

	fresh(IMG_DYNAMIC);
	CU_ASSERT_EQUAL_FATAL(img_open(&f.file, IMG_ANY, IMG_WRITE, &img), 0);
	CU_ASSERT_EQUAL(img_write(img, "x", 1, 0), 0);
	f.fail_at = f.n_calls + 2; /* the log */
	img_commit(img);
	CU_ASSERT_EQUAL(img_run(img), -EIO);
	f.fail_at = 0;
	img_commit(img);
	CU_ASSERT_EQUAL(img_run(img), -EIO);
	CU_ASSERT_EQUAL(img_write(img, "x", 1, 0), -EIO);
	img_close(img);
	opens(NULL);
	sim_free(&f);
	memset(&f, 0, sizeof(f));
}

UNIT_MAIN("images: vhdx", { "contradictions are refused", contradictions },
	  { "one header is enough", one_header_is_enough }, { "parents", parents },
	  { "log entries", log_entries }, { "a failed table", failed_table })
