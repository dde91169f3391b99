/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Metadata of a hostile fence agent: what is taken over is whole, plain text.
 *
 * fuzz-sources: fencing/agent/metadata_xml.c fencing/agent/check.c fencing/device.c
 * fuzz-sources: common/cl_name.c common/cl_text.c common/cl_types.c
 * fuzz-flags: -lxml2
 */
#include "fencing/agent/metadata.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void plain(const char *text, size_t cap_bytes)
{
	if (strnlen(text, cap_bytes) == cap_bytes)
		abort();
	for (; *text; text++)
		if (*text < ' ' || *text > '~')
			abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	static struct metadata m;
	struct agent agent = {
		"fence_x", 1000, { { "ip", "10.0.0.7", false }, { "how", "a|b", true } }, 2
	};
	char error[FENCING_LINE_MAX] = "";

	if (metadata_parse((const char *)data, len, &m, error) < 0) {
		plain(error, sizeof(error));
		return 0;
	}
	plain(m.about, sizeof(m.about));
	if (m.n > METADATA_PARAMETERS_MAX)
		abort();
	for (unsigned i = 0; i < m.n; i++) {
		plain(m.parameters[i].name, sizeof(m.parameters[i].name));
		plain(m.parameters[i].obsoletes, sizeof(m.parameters[i].obsoletes));
		plain(m.parameters[i].values, sizeof(m.parameters[i].values));
		plain(m.parameters[i].initial, sizeof(m.parameters[i].initial));
		plain(m.parameters[i].about, sizeof(m.parameters[i].about));
		agent.parameters[0].name = m.parameters[i].name;
		metadata_check(&m, &agent, i % 2, error);
		plain(error, sizeof(error));
	}
	return 0;
}
