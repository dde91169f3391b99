/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The encoding of blobs and of a pack's header. */
#include "common/cl_wire.h"
#include "protect/repository/internal.h"

#define KIND_TREE	 1u
#define KIND_COMPRESSED	 2u
#define LENGTH_BYTES	 4u
#define HEADER_BYTES_MAX (16u << 20)
#define TAIL_BYTES	 (16u << 10) /* has the header of most packs */

size_t pr_blob_size(const struct pr_blob *blob)
{
	return blob->plain_length ? blob->plain_length : blob->length - PR_SEAL_BYTES;
}

bool pr_blob_is_valid(const struct pr_blob *blob)
{
	return blob->length >= PR_SEAL_BYTES && blob->length <= PR_BLOB_BYTES_MAX + PR_SEAL_BYTES &&
	       blob->plain_length <= PR_BLOB_BYTES_MAX && blob->offset <= UINT32_MAX - blob->length;
}

void pr_blob_encode(struct pr_repo *repo, struct pr_blob *blob, const void *data, size_t len_bytes,
		    struct pr_buffer *out)
{
	const size_t start = out->len;
	size_t compressed;
	uint8_t *sealed;

	pr_buffer_add(out, pr_zeros, PR_NONCE_BYTES);
	pr_zstd_compress(data, len_bytes, blob->type == PR_BLOB_TREE, out);
	compressed = out->len - start - PR_NONCE_BYTES;
	pr_buffer_reserve(out, PR_SEAL_BYTES);
	sealed = (uint8_t *)out->data + start;

	blob->offset = (uint32_t)start;
	blob->length = (uint32_t)MIN(compressed, len_bytes) + PR_SEAL_BYTES;
	blob->plain_length = compressed < len_bytes ? (uint32_t)len_bytes : 0;
	pr_seal(&repo->key, blob->plain_length ? sealed + PR_NONCE_BYTES : data,
		blob->length - PR_SEAL_BYTES, sealed);
	out->len = start + blob->length;
}

static int blob_damaged(const struct pr_blob *blob, const char *problem)
{
	return pr_fail(-EBADMSG, "blob %.8s %s", pr_id_text(&blob->id), problem);
}

int pr_blob_decode(struct pr_repo *repo, const struct pr_blob *blob, const void *sealed, void *out)
{
	CL_CLEANUP_FREE void *frame = blob->plain_length ? pr_alloc_raw(blob->length) : NULL;
	struct pr_id actual;

	if (!pr_unseal(&repo->key, sealed, blob->length, frame ? frame : out))
		return blob_damaged(blob, "fails authentication");
	if (frame && !pr_zstd_expand(frame, blob->length - PR_SEAL_BYTES, out, blob->plain_length))
		return blob_damaged(blob, "cannot be decompressed");
	/* The MAC does not say which blob this is. */
	pr_sha256(out, pr_blob_size(blob), &actual);
	if (!pr_id_equal(&actual, &blob->id) && !CL_MUTANT(765))
		return blob_damaged(blob, "has the wrong contents");
	return 0;
}

static size_t entries_size(const struct pr_pack *pack)
{
	size_t bytes = 0;

	for (size_t i = 0; i < pack->count; i++)
		bytes += 1 + LENGTH_BYTES * (pack->blobs[i].plain_length ? 2 : 1) + PR_ID_BYTES;
	return bytes;
}

uint64_t pr_pack_size(const struct pr_pack *pack)
{
	uint64_t bytes = entries_size(pack) + PR_SEAL_BYTES + LENGTH_BYTES;

	for (size_t i = 0; i < pack->count; i++)
		bytes += pack->blobs[i].length;
	return bytes;
}

void pr_pack_header_append(struct pr_repo *repo, const struct pr_pack *pack, struct pr_buffer *out)
{
	const size_t len = entries_size(pack), sealed_len = len + PR_SEAL_BYTES;
	uint8_t *header = pr_buffer_reserve(out, sealed_len + LENGTH_BYTES);
	struct cl_writer w;

	cl_writer_init(&w, header + PR_NONCE_BYTES, len);
	for (size_t i = 0; i < pack->count; i++) {
		const struct pr_blob *blob = &pack->blobs[i];

		cl_write_u8(&w, (blob->type == PR_BLOB_TREE ? KIND_TREE : 0) |
					(blob->plain_length ? KIND_COMPRESSED : 0));
		cl_write_u32(&w, blob->length);
		if (blob->plain_length)
			cl_write_u32(&w, blob->plain_length);
		cl_write_bytes(&w, &blob->id, PR_ID_BYTES);
	}
	pr_seal(&repo->key, header + PR_NONCE_BYTES, len, header);
	cl_writer_init(&w, header + sealed_len, LENGTH_BYTES);
	cl_write_u32(&w, (uint32_t)sealed_len);
	out->len += sealed_len + LENGTH_BYTES;
}

/* With the length field. 0: not plausible. */
static size_t header_size(const uint8_t *tail, size_t len_bytes, uint64_t size_bytes)
{
	struct cl_reader r;
	size_t len;

	if (len_bytes < LENGTH_BYTES)
		return 0;
	cl_reader_init(&r, tail + len_bytes - LENGTH_BYTES, LENGTH_BYTES);
	len = cl_read_u32(&r);
	if (len < PR_SEAL_BYTES || len > HEADER_BYTES_MAX || len + LENGTH_BYTES > size_bytes)
		return 0;
	return len + LENGTH_BYTES;
}

static bool entries_parse(const void *data, size_t len_bytes, uint64_t blobs_bytes,
			  struct pr_buffer *blobs)
{
	struct cl_reader r;
	uint32_t offset = 0;

	cl_reader_init(&r, data, len_bytes);
	while (cl_reader_left(&r)) {
		const unsigned kind = cl_read_u8(&r);
		struct pr_blob blob = { .offset = offset, .length = cl_read_u32(&r) };

		blob.type = kind & KIND_TREE ? PR_BLOB_TREE : PR_BLOB_DATA;
		blob.plain_length = kind & KIND_COMPRESSED ? cl_read_u32(&r) : 0;
		cl_read_bytes(&r, &blob.id, PR_ID_BYTES);
		if (kind > (KIND_TREE | KIND_COMPRESSED) || !pr_blob_is_valid(&blob) ||
		    (kind & KIND_COMPRESSED && !blob.plain_length))
			return false;
		pr_buffer_add(blobs, &blob, sizeof(blob));
		offset += blob.length;
	}
	return cl_reader_done(&r) == 0 && offset == blobs_bytes;
}

int pr_pack_header_parse(struct pr_repo *repo, const struct pr_id *id, uint64_t size_bytes,
			 const void *tail, size_t len_bytes, struct pr_pack *ret_pack)
{
	const size_t len = header_size(tail, len_bytes, size_bytes);
	CL_CLEANUP_FREE void *plain = NULL;
	PR_BUFFER_AUTO blobs = { 0 };

	if (!len || len > len_bytes)
		return pr_repo_damaged(PR_OBJECT_PACK, id, "the header's length is not valid");
	plain = pr_alloc_raw(len);
	if (!pr_unseal(&repo->key, (const char *)tail + len_bytes - len, len - LENGTH_BYTES, plain))
		return pr_repo_damaged(PR_OBJECT_PACK, id, "the header fails authentication");
	if (!entries_parse(plain, len - LENGTH_BYTES - PR_SEAL_BYTES, size_bytes - len, &blobs))
		return pr_repo_damaged(PR_OBJECT_PACK, id, "the header does not describe the pack");
	ret_pack->id = *id;
	ret_pack->count = pr_buffer_count(&blobs, struct pr_blob);
	ret_pack->blobs = cl_steal_ptr(blobs.data);
	return 0;
}

int pr_pack_header_read(struct pr_repo *repo, const struct pr_id *id, uint64_t size_bytes,
			struct pr_pack *ret_pack)
{
	size_t len = 0, wanted = MIN(size_bytes, TAIL_BYTES);
	PR_BUFFER_AUTO tail = { 0 };

	while (len < wanted) {
		const int rc = pr_backend_get(repo->backend, PR_OBJECT_PACK, pr_id_text(id),
					      size_bytes - wanted, pr_buffer_reserve(&tail, wanted),
					      wanted);

		if (rc < 0)
			return rc != -ENOENT && pr_backend_error_is_damage(rc) ? -EBADMSG : rc;
		len = wanted;
		wanted = header_size(tail.data, len, size_bytes);
	}
	return pr_pack_header_parse(repo, id, size_bytes, tail.data, len, ret_pack);
}
