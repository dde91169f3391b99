/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See signature.h, and "Authenticating Requests" in the Amazon S3 API Reference. */
#include "protect/storage/s3/signature.h"

#include <assert.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <stdio.h>

#include "protect/repository/objects.h"

#define ALGORITHM   "AWS4-HMAC-SHA256"
#define MD5_BYTES   16u
#define NAMES_BYTES 400u

void s3_sha256_hex(char out[S3_SHA256_TEXT], const void *data, size_t len_bytes)
{
	struct pr_id digest;

	pr_sha256(data, len_bytes, &digest);
	pr_id_print(out, &digest);
}

void s3_md5_base64(char out[S3_MD5_TEXT], const void *data, size_t len_bytes)
{
	uint8_t digest[MD5_BYTES];

	if (!EVP_Digest(data, len_bytes, digest, NULL, EVP_md5(), NULL))
		abort();
	EVP_EncodeBlock((uint8_t *)out, digest, sizeof(digest));
}

static const char *header_find(const struct s3_message *message, const char *name)
{
	for (size_t i = 0; i < message->header_count; i++)
		if (!strcmp(message->headers[i].name, name))
			return message->headers[i].value;
	abort();
}

/* The hash of the canonical request, and the names of the headers in it. */
static void canonical_hash(const struct s3_message *message, char hash[S3_SHA256_TEXT],
			   char names[NAMES_BYTES])
{
	CL_CLEANUP_FREE char *text = NULL;
	size_t len_bytes = 0, names_len = 0;
	FILE *stream = open_memstream(&text, &len_bytes);

	if (!stream)
		abort();
	fprintf(stream, "%s\n%s\n%s\n", message->method, message->path, message->query);
	for (size_t i = 0; i < message->header_count; i++) {
		const struct s3_header *header = &message->headers[i];

		assert(i == 0 || strcmp(header[-1].name, header->name) < 0);
		fprintf(stream, "%s:%s\n", header->name, header->value);
		names_len += snprintf(names + names_len, NAMES_BYTES - names_len, "%s%s",
				      i ? ";" : "", header->name);
		assert(names_len < NAMES_BYTES);
	}
	fprintf(stream, "\n%s\n%s", names, header_find(message, "x-amz-content-sha256"));
	if (fclose(stream) != 0)
		abort();
	s3_sha256_hex(hash, text, len_bytes);
}

void s3_sign(char out[S3_AUTHORIZATION_BYTES], const struct s3_message *message,
	     const struct s3_credentials *credentials, const char *region)
{
	const char *time = header_find(message, "x-amz-date");
	char day[9], scope[100], hash[S3_SHA256_TEXT], names[NAMES_BYTES] = "", to_sign[256];
	char key[S3_CREDENTIAL_MAX + sizeof("AWS4")];
	/* The HMAC of each step is the key of the next, and the last is the signature. */
	const char *const steps[] = { day, region, "s3", "aws4_request", to_sign };
	int key_bytes = snprintf(key, sizeof(key), "AWS4%s", credentials->secret_key);
	struct pr_id mac;

	canonical_hash(message, hash, names);
	snprintf(day, sizeof(day), "%.8s", time);
	snprintf(scope, sizeof(scope), "%s/%.63s/s3/aws4_request", day, region);
	snprintf(to_sign, sizeof(to_sign), ALGORITHM "\n%.16s\n%s\n%s", time, scope, hash);
	for (size_t i = 0; i < CL_ARRAY_LEN(steps); i++) {
		if (!HMAC(EVP_sha256(), key, key_bytes, (const uint8_t *)steps[i], strlen(steps[i]),
			  mac.bytes, NULL))
			abort();
		memcpy(key, mac.bytes, sizeof(mac));
		key_bytes = sizeof(mac);
	}
	explicit_bzero(key, sizeof(key));
	pr_id_print(hash, &mac);
	snprintf(out, S3_AUTHORIZATION_BYTES,
		 ALGORITHM " Credential=%s/%s, SignedHeaders=%s, Signature=%s",
		 credentials->access_key, scope, names, hash);
}
