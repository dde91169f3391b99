/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a resource is: its bytes, and look-ups.  Decides nothing. */
#include "clusterd/core/coder.h"
#include "clusterd/core/service/services.h"

#include <string.h>

void core_service_code(struct coder *c, struct core_service_config *config)
{
	CODE_STR(c, config->name);
	CODE_STR(c, config->agent);
	CODE_STR(c, config->parameters);
	code_u8(c, &config->with);
	if (c->r && config->with > CORE_WITH_NODE) {
		c->r->bad = true;
		config->with = CORE_WITH_NONE;
	}
	CODE_STR(c, config->with_name);
	for (unsigned i = 0; i < CORE_AFTER_MAX; i++)
		CODE_STR(c, config->after[i]);
	code_u16(c, &config->possible);
	code_u32(c, &config->start_ms);
	code_u32(c, &config->stop_ms);
	code_u32(c, &config->monitor_ms);
	code_u32(c, &config->every_ms);
}

bool core_effect_of_service(uint8_t kind)
{
	return kind == CORE_FX_SERVICE_START || kind == CORE_FX_SERVICE_STOP;
}

const struct core_service *core_service_find(const struct core_state *st, const char *name)
{
	uint16_t hint = core_lookup_hint(st, core_key_of(CORE_KEY_RESOURCE, name));

	if (hint < st->service_count && st->services[hint].state != CORE_SERVICE_UNUSED && core_str_equal(st->services[hint].config.name, name))
		return &st->services[hint];
	for (uint16_t i = 0; i < st->service_count; i++)
		if (st->services[i].state != CORE_SERVICE_UNUSED && core_str_equal(st->services[i].config.name, name))
			return &st->services[i];
	return NULL;
}

bool core_services_at(const struct core_state *st, uint8_t node)
{
	for (uint16_t i = 0; i < st->service_count; i++)
		if (st->services[i].state != CORE_SERVICE_UNUSED && st->services[i].at == node)
			return true;
	return false;
}

bool core_service_follows(const struct core_service *other, const struct core_service *s)
{
	for (unsigned i = 0; i < CORE_AFTER_MAX; i++)
		if (other->state != CORE_SERVICE_UNUSED && other->config.after[i][0] &&
		    core_str_equal(other->config.after[i], s->config.name))
			return true;
	return false;
}

const char *core_service_state_name(uint8_t state)
{
	static const char *const names[] = { "unused",	"stopped",  "waiting", "starting",
					     "running", "stopping", "unknown" };

	return state < CL_ARRAY_LEN(names) ? names[state] : "?";
}
