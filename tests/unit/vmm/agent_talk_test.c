/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Exchanges with an agent, late and hostile answers, and what is kept of them. */
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <string.h>

#include "vmm/control/agent_facts.h"
#include "vmm/control/agent_talk.h"

static struct vmm_talk talk;

static void says(const char *text)
{
	vmm_talk_input(&talk, (const uint8_t *)text, strlen(text));
}

/* What is to be sent, taken. */
static bool sends(const char *part)
{
	const uint8_t *data;
	size_t n = vmm_talk_output(&talk, &data);

	talk.n_sent += n;
	return n && memmem(data, n, part, strlen(part)) && data[n - 1] == '\n';
}

static void begin(const char *command)
{
	vmm_talk_clear(&talk);
	CU_ASSERT_EQUAL(vmm_talk_init(&talk), 0);
	vmm_talk_begin(&talk, command);
	CU_ASSERT_TRUE(sends("\"id\":1}"));
}

static void test_exchange(void)
{
	begin("{\"execute\":\"x\"}");
	says("half of an old answer}\n\xff{\"return\": 1}\n");
	CU_ASSERT_EQUAL(talk.state, VMM_TALK_ANSWER);
	CU_ASSERT_TRUE(sends("\"x\""));
	says("{\"return\":");
	CU_ASSERT_EQUAL(talk.state, VMM_TALK_ANSWER);
	says(" {\"a\": 5}}\n");
	CU_ASSERT_EQUAL(talk.state, VMM_TALK_DONE);
	CU_ASSERT_EQUAL(json_integer_value(json_object_get(talk.answer, "a")), 5);
	/* The next one does not believe the last one's number. */
	vmm_talk_begin(&talk, NULL);
	CU_ASSERT_TRUE(sends("\"id\":2}"));
	says("\xff{\"return\": 1}\n");
	CU_ASSERT_EQUAL(talk.state, VMM_TALK_SYNC);
	says("{\"return\": 2}\n"); /* not marked */
	CU_ASSERT_EQUAL(talk.state, VMM_TALK_SYNC);
	says("\xff{\"return\": 2}\n");
	CU_ASSERT_EQUAL(talk.state, VMM_TALK_DONE);
}

static void test_id_wraps(void)
{
	begin(NULL);
	talk.id = UINT32_MAX - 1;
	vmm_talk_begin(&talk, NULL);
	CU_ASSERT_TRUE(sends("\"id\":4294967295}"));
	says("\xff{\"return\": 4294967295}\n");
	CU_ASSERT_EQUAL(talk.state, VMM_TALK_DONE);
	vmm_talk_begin(&talk, NULL);
	CU_ASSERT_TRUE(sends("\"id\":0}"));
	says("\xff{\"return\": 4294967296}\n\xff{\"return\": {}}\n");
	CU_ASSERT_EQUAL(talk.state, VMM_TALK_SYNC);
	says("\xff{\"return\": 0}\n");
	CU_ASSERT_EQUAL(talk.state, VMM_TALK_DONE);
}

static void test_hostile(void)
{
	char deep[64];

	begin("{\"execute\":\"x\"}");
	says("\xff{\"return\": 1}\n{\"error\": {\"class\": \"GenericError\", \"desc\": \"no\"}}\n");
	CU_ASSERT_EQUAL(talk.state, VMM_TALK_FAILED);
	CU_ASSERT_STRING_EQUAL(talk.error, "no");
	begin("{\"execute\":\"x\"}");
	memset(deep, '[', sizeof(deep));
	deep[sizeof(deep) - 1] = '\0';
	says("\xff{\"return\": 1}\n{\"return\": ");
	says(deep);
	says("\n");
	CU_ASSERT_EQUAL(talk.state, VMM_TALK_FAILED);
	begin("{\"execute\":\"x\"}");
	says("\xff{\"return\": 1}\n");
	for (unsigned i = 0; i < VMM_TALK_LINE_MAX / 32 + 1; i++)
		says("0123456789abcdef0123456789abcdef");
	CU_ASSERT_EQUAL(talk.state, VMM_TALK_FAILED);
	CU_ASSERT_STRING_EQUAL(talk.error, "reply too long");
}

static void test_facts(void)
{
	json_t *facts = json_object(), *list, *one;
	json_t *answer = json_loads("{\"host-name\": \"web\\u001b[31m1\", \"pretty-name\": 7, \"kernel-release\": \"6.1\"}", 0, NULL);
	json_t *nets = json_loads("[{\"name\": \"lo\"}, {\"name\": \"eth0\", \"hardware-address\": \"52:54:00:01:02:03\", \"ip-addresses\": ["
				  "{\"ip-address\": \"10.0.0.7\", \"prefix\": 24}, {\"ip-address\": \"10.0.0.7; reboot\", \"prefix\": 24},"
				  "{\"ip-address\": \"fe80:0::1\", \"prefix\": 64}, {\"ip-address\": \"10.0.0.8\", \"prefix\": 99}, 5]}, 3]",
				  0, NULL);

	vmm_facts_host_name(facts, answer);
	vmm_facts_os(facts, answer);
	vmm_facts_interfaces(facts, nets);
	CU_ASSERT_STRING_EQUAL(json_string_value(json_object_get(facts, "host_name")), "web?[31m1");
	CU_ASSERT_PTR_NULL(json_object_get(facts, "os"));
	CU_ASSERT_STRING_EQUAL(json_string_value(json_object_get(facts, "kernel")), "6.1");
	list = json_object_get(facts, "interfaces");
	CU_ASSERT_EQUAL(json_array_size(list), 1);
	one = json_object_get(json_array_get(list, 0), "addresses");
	CU_ASSERT_EQUAL(json_array_size(one), 2);
	CU_ASSERT_STRING_EQUAL(json_string_value(json_array_get(one, 0)), "10.0.0.7/24");
	CU_ASSERT_STRING_EQUAL(json_string_value(json_array_get(one, 1)), "fe80::1/64");
	/* An answer of another kind altogether. */
	vmm_facts_interfaces(facts, answer);
	CU_ASSERT_EQUAL(json_array_size(json_object_get(facts, "interfaces")), 0);
	json_decref(facts);
	json_decref(answer);
	json_decref(nets);
	vmm_talk_clear(&talk);
}

UNIT_MAIN("agent_talk", { "exchange", test_exchange }, { "the ID wraps", test_id_wraps }, { "hostile", test_hostile }, { "facts", test_facts })
