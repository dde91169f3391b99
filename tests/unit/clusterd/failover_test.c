/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which channels count as independent, and which mode and delay follow. */
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/failover/adapters.h"
#include "clusterd/failover/bmc.h"
#include "clusterd/pulse/pulse.h"
#include "clusterd/system/exec.h"
#include "common/cl_units.h"
#include "tests/unit/unit.h"

/* Two ports of one card, a second card, an HBA; lo stands for a bridge on a bond of both ports. */
static const char tree[] =
	"cd $1; p=$1/devices/pci0000:00/0000:00:01.0; n=class/net\n"
	"dev() { mkdir -p $1 $2; ln -s $2 $1/device; }\n"
	"dev $n/eno1 $p/0000:3b:00.0; dev $n/eno2 $p/0000:3b:00.1; dev $n/ens5 $p/0000:5e:00.0\n"
	"mkdir -p $n/bond0/lower_eno1 $n/bond0/lower_eno2 $n/lo/lower_bond0 $n/lo/lower_tap0 "
	"$n/tap0\n"
	"dev block/sda $p/0000:af:00.0/host7/rport-7:0-1/target7:0:0/7:0:0:1\n"
	"dev block/sdb $1/devices/platform/host8/session12/target8:0:0/8:0:0:0\n"
	"dev block/sdc $p/0000:3b:00.2/host9/rport-9:0-1/target9:0:0/9:0:0:1\n"
	"dev block/sdd $1/devices/platform/host10/session13/target10:0:0/10:0:0:0\n"
	"c=class/iscsi_connection/connection12:0; mkdir -p $c; echo 127.0.0.1 > "
	"$c/persistent_address";

static void adapters(void)
{
	static const struct {
		const char *interface, *disk;
		bool apart;
	} rows[] = {
		{ "bond0", "/dev/sda", true }, /* FC */
		{ "ens5", "/dev/sdb", true },  /* iSCSI on another card */
		{ "eno2", "/dev/sdb", false }, /* iSCSI through the bond */
		{ "eno1", "/dev/sdc", false }, /* FCoE on the same card */
		{ "ens5", "/dev/sdd", false }, /* the portal is not known */
		{ "tap0", "/dev/sda", false }, { "ens5", "/dev/sdz", false },
	};
	char sysfs[] = "/tmp/hf-adapters-XXXXXX", out[256];

	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(sysfs));
	CU_ASSERT_EQUAL(cd_exec_run((const char *[]){ "sh", "-ec", tree, "sh", sysfs, NULL }, 60000,
				    out, sizeof(out)),
			0);
	for (unsigned i = 0; i < CL_ARRAY_LEN(rows); i++) {
		struct cd_adapters link = { .sysfs = sysfs }, storage = { .sysfs = sysfs };

		cd_adapters_of_interface(&link, rows[i].interface);
		cd_adapters_of_disk(&storage, rows[i].disk);
		CU_ASSERT_EQUAL(cd_adapters_apart(&link, &storage), rows[i].apart);
	}
	(void)cd_exec_run((const char *[]){ "rm", "-r", sysfs, NULL }, 60000, out, sizeof(out));
}

static struct core_state *two_nodes(void)
{
	static struct core_state st;

	core_state_init(&st);
	core_settings_init(&st);
	st.level = CORE_LEVEL_R4;
	st.nodes[1].state = st.nodes[2].state = CORE_NODE_UP;
	st.volumes[0] = (struct core_volume){ .state = CORE_VOLUME_ACTIVE,
					      .lun = "/mnt/nas",
					      .registered = 3 };
	st.volumes[1] = (struct core_volume){ .state = CORE_VOLUME_ACTIVE,
					      .lun = "naa.1",
					      .registered = 3 };
	st.volume_count = 2;
	core_fast_reconcile(&st);
	return &st;
}

static void modes(void)
{
	enum {
		WORKS = CORE_FACT_PULSES | CORE_FACT_OWN_COROSYNC,
		APART = WORKS | CORE_FACT_STORAGE_APART
	};
	static const struct {
		const char *setting;
		uint8_t facts;
		enum core_fast_mode mode;
		uint32_t lease_ms;
	} rows[] = {
		{ "auto", APART, CORE_FAST_ON, 1500 },
		{ "auto", WORKS | CORE_FACT_BMC_APART, CORE_FAST_ON, 1500 },
		{ "auto", WORKS, CORE_FAST_OBSERVE, 5500 },
		{ "auto", APART | CORE_FACT_VIRTUAL, CORE_FAST_OBSERVE, 5500 },
		{ "Observe", APART, CORE_FAST_OBSERVE, 5500 },
		{ "ON", WORKS | CORE_FACT_VIRTUAL | CORE_FACT_RTC, CORE_FAST_ON, 2000 },
		{ "on", APART & ~CORE_FACT_OWN_COROSYNC, CORE_FAST_OBSERVE, 5500 },
		{ "on", APART & ~CORE_FACT_PULSES, CORE_FAST_OFF, 0 },
		{ "off", APART, CORE_FAST_OFF, 0 },
	};
	const char *names = core_settings[core_setting_find("fast-failover")].unit;
	struct core_state *st = two_nodes();
	uint64_t value;

	CU_ASSERT(st->fast.volumes[0] == 2 && !st->fast.volumes[1]);
	for (unsigned i = 0; i < CL_ARRAY_LEN(rows); i++) {
		CU_ASSERT_EQUAL(cl_quantity_parse(rows[i].setting, names, &value), 0);
		st->settings.fast_failover = (uint32_t)value;
		st->fast.nodes[1].facts = rows[i].facts;
		CU_ASSERT_EQUAL(core_fast_mode(st, 1), rows[i].mode);
		CU_ASSERT_EQUAL(core_fast_lease_ms(st, 1), rows[i].lease_ms);
		CU_ASSERT_EQUAL(core_fast_advice(st, 1)[0] == '\0', rows[i].mode == CORE_FAST_ON);
	}
	/* An operator who types 1 does not mean "off". */
	CU_ASSERT(cl_quantity_parse("1", names, &value) < 0 &&
		  cl_quantity_parse("o", names, &value) < 0);
}

static void exclusions(void)
{
	struct core_disk disk = { .volume = 1 };
	struct core_net nic = { 0 };
	struct core_vm vm = {
		.generation = 1,
		.config = { .disks = &disk, .disk_count = 1, .nets = &nic, .net_count = 1 }
	};
	const struct core_state *st = two_nodes();

	CU_ASSERT_PTR_NULL(core_fast_exclusion(st, &vm));
	nic.vf[0] = 'p';
	CU_ASSERT_PTR_NOT_NULL(core_fast_exclusion(st, &vm));
	nic.vf[0] = '\0';
	vm.config.pci[0] = 'p';
	CU_ASSERT_PTR_NOT_NULL(core_fast_exclusion(st, &vm));
	vm.config.pci[0] = '\0';
	disk.volume = 0;
	CU_ASSERT_PTR_NOT_NULL(core_fast_exclusion(st, &vm));
}

static void bmcs(void)
{
	struct core_state *st = two_nodes();

	st->devices[0] = (struct core_device){
		{ "pdu", "fence_apc", "ip=pdu\n", .nodes = 1, .plugs = { "4" } }, .seen_on = 1
	};
	st->devices[1] =
		(struct core_device){ { "b", "fence_redfish", "ip=bmc2\nipport=443\n", .nodes = 2 },
				      .seen_on = 2 };
	st->device_count = 2;
	CU_ASSERT_STRING_EQUAL(cd_bmc_of(st, 1).host, "");
	CU_ASSERT_STRING_EQUAL(cd_bmc_of(st, 2).host, "bmc2");
	CU_ASSERT_EQUAL(cd_bmc_of(st, 2).port, 623);
}

static void polling_ends(void)
{
	static const struct pulse p = { .terms = { .peers = 2, .hurried = 2, .grace_ms = 300000 },
					.peers[2] = { .sent_ms = 1 } };

	CU_ASSERT_TRUE(pulse_ring_is_wanted(&p, CORE_SUSPECT_MS));
	CU_ASSERT_FALSE(pulse_ring_is_wanted(&p, PULSE_WATCH_MS));
}

UNIT_MAIN("failover", { "adapters", adapters }, { "modes", modes }, { "exclusions", exclusions },
	  { "BMCs", bmcs }, { "polling of corosync ends", polling_ends })
