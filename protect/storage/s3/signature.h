/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * AWS Signature Version 4, and the digests of a request. The signer of libcurl 7.88 neither
 * canonicalizes the query nor sends x-amz-content-sha256, and S3 requires both.
 */
#ifndef PROTECT_S3_SIGNATURE_H
#define PROTECT_S3_SIGNATURE_H

#include "protect/storage/s3/http.h"

#define S3_CREDENTIAL_MAX      256u
#define S3_SHA256_TEXT	       65u
#define S3_MD5_TEXT	       25u
#define S3_AUTHORIZATION_BYTES 1024u

struct s3_credentials {
	char access_key[S3_CREDENTIAL_MAX + 1], secret_key[S3_CREDENTIAL_MAX + 1];
};

void s3_sha256_hex(char out[S3_SHA256_TEXT], const void *data, size_t len_bytes);
void s3_md5_base64(char out[S3_MD5_TEXT], const void *data, size_t len_bytes);
/* Signs all headers, which include x-amz-date and x-amz-content-sha256. */
void s3_sign(char out[S3_AUTHORIZATION_BYTES], const struct s3_message *message,
	     const struct s3_credentials *credentials, const char *region);

#endif
