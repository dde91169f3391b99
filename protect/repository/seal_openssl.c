/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See seal.h. Only a lack of memory or a broken installation makes libcrypto fail here. */
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <stdio.h>
#include <sys/random.h>

#include "protect/repository/seal.h"

#define MAC_BYTES 16u

static pthread_once_t once = PTHREAD_ONCE_INIT;
static EVP_CIPHER *aes_256_ctr, *aes_128;
static EVP_MAC *poly1305;
static EVP_MD *sha256;

static void require(bool success)
{
	if (success)
		return;
	fputs("libcrypto cannot provide AES, Poly1305 or SHA-256\n", stderr);
	abort();
}

static void algorithms_fetch(void)
{
	aes_256_ctr = EVP_CIPHER_fetch(NULL, "AES-256-CTR", NULL);
	aes_128 = EVP_CIPHER_fetch(NULL, "AES-128-ECB", NULL);
	poly1305 = EVP_MAC_fetch(NULL, "POLY1305", NULL);
	sha256 = EVP_MD_fetch(NULL, "SHA256", NULL);
	require(aes_256_ctr && aes_128 && poly1305 && sha256);
}

void pr_random_fill(void *out, size_t len_bytes)
{
	if (getentropy(out, len_bytes) < 0)
		abort();
}

void pr_sha256(const void *data, size_t len_bytes, struct pr_id *ret_id)
{
	pthread_once(&once, algorithms_fetch);
	require(EVP_Digest(data, len_bytes, ret_id->bytes, NULL, sha256, NULL));
}

void pr_seal_key_derive(const struct pr_seal_key *key, const char *purpose, struct pr_id *ret)
{
	pthread_once(&once, algorithms_fetch);
	require(HMAC(sha256, key->encrypt, sizeof(key->encrypt), (const uint8_t *)purpose,
		     strlen(purpose), ret->bytes, NULL));
}

bool pr_seal_key_stretch(const char *password, const struct pr_buffer *salt, uint64_t n, uint64_t r,
			 uint64_t p, struct pr_seal_key *ret_key)
{
	return EVP_PBE_scrypt(password, strlen(password), salt->data, salt->len, n, r, p,
			      UINT32_MAX, (uint8_t *)ret_key, sizeof(*ret_key)) == 1;
}

static void cipher_apply(const EVP_CIPHER *cipher, const uint8_t *key, const uint8_t *iv,
			 const void *in, size_t len_bytes, void *out)
{
	EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
	int done = 0;

	require(context && EVP_EncryptInit_ex2(context, cipher, key, iv, NULL) &&
		EVP_EncryptUpdate(context, out, &done, in, (int)len_bytes) &&
		(size_t)done == len_bytes);
	EVP_CIPHER_CTX_free(context);
}

static void mac_compute(const struct pr_seal_key *key, const uint8_t *sealed, size_t text_bytes,
			uint8_t out[MAC_BYTES])
{
	EVP_MAC_CTX *context = EVP_MAC_CTX_new(poly1305);
	uint8_t one_time[32];
	size_t done;

	memcpy(one_time, key->mac_r, sizeof(key->mac_r));
	cipher_apply(aes_128, key->mac_k, NULL, sealed, PR_NONCE_BYTES,
		     one_time + sizeof(key->mac_r));
	require(context && EVP_MAC_init(context, one_time, sizeof(one_time), NULL) &&
		EVP_MAC_update(context, sealed + PR_NONCE_BYTES, text_bytes) &&
		EVP_MAC_final(context, out, &done, MAC_BYTES));
	EVP_MAC_CTX_free(context);
	explicit_bzero(one_time, sizeof(one_time));
}

void pr_seal(const struct pr_seal_key *key, const void *plain, size_t len_bytes, void *out)
{
	uint8_t *nonce = out, *text = nonce + PR_NONCE_BYTES;

	pthread_once(&once, algorithms_fetch);
	pr_random_fill(nonce, PR_NONCE_BYTES);
	cipher_apply(aes_256_ctr, key->encrypt, nonce, plain, len_bytes, text);
	mac_compute(key, nonce, len_bytes, text + len_bytes);
}

bool pr_seal_is_authentic(const struct pr_seal_key *key, const void *sealed, size_t len_bytes)
{
	uint8_t mac[MAC_BYTES];

	if (len_bytes < PR_SEAL_BYTES)
		return false;
	pthread_once(&once, algorithms_fetch);
	mac_compute(key, sealed, len_bytes - PR_SEAL_BYTES, mac);
	return CRYPTO_memcmp(mac, (const uint8_t *)sealed + len_bytes - MAC_BYTES, MAC_BYTES) == 0;
}

bool pr_unseal(const struct pr_seal_key *key, const void *sealed, size_t len_bytes, void *out)
{
	if (!pr_seal_is_authentic(key, sealed, len_bytes))
		return false;
	cipher_apply(aes_256_ctr, key->encrypt, sealed, (const uint8_t *)sealed + PR_NONCE_BYTES,
		     len_bytes - PR_SEAL_BYTES, out);
	return true;
}

json_t *pr_base64_json(const void *data, size_t len_bytes)
{
	char *text = pr_alloc(len_bytes / 3 * 4 + 5);
	json_t *json;

	EVP_EncodeBlock((uint8_t *)text, data, (int)len_bytes);
	json = json_string(text);
	cl_secret_free(text);
	return json;
}

bool pr_base64_read(const char *text, struct pr_buffer *out)
{
	const size_t len = strlen(text);
	const int done =
		EVP_DecodeBlock(pr_buffer_reserve(out, len), (const uint8_t *)text, (int)len);

	if (done < 3)
		return false;
	/* The result includes a byte for each character of padding. */
	out->len += (size_t)done - (text[len - 1] == '=') - (text[len - 2] == '=');
	return true;
}
