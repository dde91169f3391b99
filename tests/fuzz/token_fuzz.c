/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A join token that somebody typed: refused, or one that encodes to the same text. Join
 * information: refused, or two parts of the text.
 *
 * fuzz-sources: clusterd/admission/token.c common/cl_types.c common/cl_wire.c
 */
#include "clusterd/admission/token.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = malloc(size + 1), again[CD_TOKEN_TEXT_MAX];
	struct cd_join_information information;
	struct cd_token token;

	if (!text)
		return 0;
	memcpy(text, data, size);
	text[size] = '\0';
	if (cd_token_decode(text, &token) == 0 &&
	    (cd_token_encode(&token, again) || strcmp(again, text) != 0))
		abort();
	if (cd_join_information_parse(text, &information) == 0 &&
	    (!strstr(text, information.token) || !strstr(strchr(text, '@'), information.address)))
		abort();
	free(text);
	return 0;
}
