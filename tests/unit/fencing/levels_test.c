/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which devices of a node are used, in which order, and when it counts as off. */
#include "fencing/levels.h"

#include <stdio.h>
#include <string.h>

#include "tests/unit/unit.h"

/* A power supply as its device shows it. */
struct outlet {
	const char *name;
	bool on, reachable, obeys;
};

static struct outlet outlets[8];
static char calls[256];
static unsigned waited_ms;
static int waits_left;

static struct outlet *outlet_of(const struct fencing_device *device)
{
	for (unsigned i = 0; i < CL_ARRAY_LEN(outlets); i++)
		if (outlets[i].name && strcmp(outlets[i].name, device->name) == 0)
			return &outlets[i];
	return NULL;
}

static void look(const struct outlet *o, struct fencing_result *ret)
{
	ret->power = !o->reachable ? FENCING_POWER_UNKNOWN
		     : o->on	   ? FENCING_POWER_ON
				   : FENCING_POWER_OFF;
	ret->outcome = o->reachable ? CL_DONE : CL_UNKNOWN;
	snprintf(ret->evidence, sizeof(ret->evidence), "%s",
		 !o->reachable ? "no answer"
		 : o->on       ? "on"
			       : "off");
}

static void hand_off(void *arg, const struct fencing_device *device, const char *node,
		     struct fencing_result *ret)
{
	struct outlet *o = outlet_of(device);

	strcat(strcat(strcat(calls, "off "), device->name), ",");
	if (o->reachable && o->obeys)
		o->on = false;
	look(o, ret);
	if (o->reachable && o->on)
		ret->outcome = CL_FAILED;
}

static void hand_test(void *arg, const struct fencing_device *device, const char *node,
		      struct fencing_result *ret)
{
	strcat(strcat(strcat(calls, "test "), device->name), ",");
	look(outlet_of(device), ret);
}

static bool hand_wait(void *arg, unsigned ms)
{
	waited_ms += ms;
	return waits_left-- != 0;
}

static const struct fencing_hands hands = { NULL, hand_off, hand_test, hand_wait };
static const struct fencing_plug n1 = { "n1", NULL, true }, n2 = { "n2", "7", true };

static struct fencing_device device(const char *name, unsigned level,
				    const struct fencing_plug *plug)
{
	return (struct fencing_device){ .name = name,
					.agent = "fence_x",
					.nodes = plug,
					.n_nodes = 1,
					.level = level,
					.timeout_ms = 5000 };
}

static void begin(void)
{
	memset(outlets, 0, sizeof(outlets));
	calls[0] = '\0';
	waited_ms = 0;
	waits_left = -1;
}

static void case_first_level_is_enough(void)
{
	struct fencing_device devices[] = { device("pdu", 2, &n1), device("other", 1, &n2),
					    device("bmc", 1, &n1) };
	struct fencing_result r;

	begin();
	outlets[0] = (struct outlet){ "bmc", true, true, true };
	devices[2].delay_ms = 1500;
	fencing_levels_off(&hands, devices, 3, "n1", &r);
	CU_ASSERT_EQUAL(r.outcome, CL_DONE);
	CU_ASSERT_EQUAL(r.power, FENCING_POWER_OFF);
	CU_ASSERT_STRING_EQUAL(r.evidence, "bmc: off");
	CU_ASSERT_STRING_EQUAL(calls, "off bmc,");
	CU_ASSERT_EQUAL(waited_ms, 1500);
}

static void case_next_level_when_the_bmc_is_dead(void)
{
	struct fencing_device devices[] = { device("bmc", 1, &n1), device("a", 4, &n1),
					    device("b", 4, &n1) };
	struct fencing_result r;

	begin();
	outlets[0] = (struct outlet){ "bmc", true, false, false };
	outlets[1] = (struct outlet){ "a", true, true, true };
	outlets[2] = (struct outlet){ "b", true, true, true };
	fencing_levels_off(&hands, devices, 3, "n1", &r);
	CU_ASSERT_EQUAL(r.outcome, CL_DONE);
	CU_ASSERT_STRING_EQUAL(r.evidence, "a: off; b: off");
	CU_ASSERT_STRING_EQUAL(calls, "off bmc,off a,off b,test a,test b,");
}

static void case_one_supply_is_not_enough(void)
{
	struct fencing_device devices[] = { device("a", 1, &n1), device("b", 1, &n1) };
	struct fencing_result r;

	begin();
	outlets[0] = (struct outlet){ "a", true, true, true };
	outlets[1] = (struct outlet){ "b", true, true, false };
	fencing_levels_off(&hands, devices, 2, "n1", &r);
	CU_ASSERT_EQUAL(r.outcome, CL_FAILED);
	CU_ASSERT_STRING_EQUAL(r.evidence, "a: off; b: on");
	outlets[1].reachable = false;
	fencing_levels_off(&hands, devices, 2, "n1", &r);
	CU_ASSERT_EQUAL(r.outcome, CL_UNKNOWN);
}

/* Somebody pushes the button between the two offs. */
static void hand_off_and_on(void *arg, const struct fencing_device *d, const char *node,
			    struct fencing_result *ret)
{
	hand_off(arg, d, node, ret);
	if (strcmp(d->name, "b") == 0)
		outlets[0].on = true;
}

static void case_switched_on_meanwhile(void)
{
	struct fencing_hands pushing = hands;
	struct fencing_device devices[] = { device("a", 1, &n1), device("b", 1, &n1) };
	struct fencing_result r;

	begin();
	pushing.off = hand_off_and_on;
	outlets[0] = (struct outlet){ "a", true, true, true };
	outlets[1] = (struct outlet){ "b", true, true, true };
	fencing_levels_off(&pushing, devices, 2, "n1", &r);
	CU_ASSERT_NOT_EQUAL(r.outcome, CL_DONE);
	CU_ASSERT_EQUAL(r.power, FENCING_POWER_ON);
}

static void case_called_off(void)
{
	struct fencing_device devices[] = { device("a", 1, &n1), device("b", 2, &n1) };
	struct fencing_result r;

	begin();
	waits_left = 0;
	fencing_levels_off(&hands, devices, 2, "n1", &r);
	CU_ASSERT_EQUAL(r.outcome, CL_UNKNOWN);
	CU_ASSERT_STRING_EQUAL(r.evidence, "a: cancelled");
	CU_ASSERT_STRING_EQUAL(calls, "");
}

/* It is switched off all the same, and the next level is asked. */
static void case_never_said_on(void)
{
	static const struct fencing_plug never = { "n1", NULL, false };
	struct fencing_device devices[] = { device("a", 1, &never), device("b", 2, &n1) };
	struct fencing_result r;

	begin();
	outlets[0] = (struct outlet){ "a", true, true, true };
	outlets[1] = (struct outlet){ "b", true, true, true };
	fencing_levels_off(&hands, devices, 1, "n1", &r);
	CU_ASSERT_EQUAL(r.outcome, CL_UNKNOWN);
	CU_ASSERT_EQUAL(r.power, FENCING_POWER_UNKNOWN);
	CU_ASSERT_STRING_EQUAL(r.evidence, "a: off; a: the device has never reported this node powered on");
	fencing_levels_off(&hands, devices, 2, "n1", &r);
	CU_ASSERT_EQUAL(r.outcome, CL_DONE);
	CU_ASSERT_STRING_EQUAL(r.evidence, "b: off");
}

static void case_no_device(void)
{
	struct fencing_device devices[] = { device("a", 1, &n1) };
	struct fencing_result r;

	begin();
	fencing_levels_off(&hands, devices, 1, "n2", &r);
	CU_ASSERT_EQUAL(r.outcome, CL_FAILED);
	CU_ASSERT_STRING_EQUAL(r.evidence, "no fence device is configured for node n2");
}

UNIT_MAIN("levels", { "the first level is enough", case_first_level_is_enough },
	  { "the next level when the BMC is dead", case_next_level_when_the_bmc_is_dead },
	  { "one of two power supplies is not enough", case_one_supply_is_not_enough },
	  { "a supply that was switched on meanwhile", case_switched_on_meanwhile },
	  { "cancelled", case_called_off }, { "never said on", case_never_said_on },
	  { "no device for the node", case_no_device })
