/* SPDX-License-Identifier: GPL-2.0-or-later */
/* clusterd/validate/machine.c and echo.c: what is there is read, what is not there is not made up. */
#include "clusterd/iscsi/records.h"
#include "clusterd/validate/echo.h"
#include "clusterd/validate/validate_int.h"
#include "tests/unit/unit.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "clusterd/system/field.h"
#include "clusterd/system/paths.h"

static void cpu(const char *cpuinfo, const char *vendor, const char *model, const char *flags)
{
	json_t *json = cd_machine_cpu(cpuinfo);

	CU_ASSERT_STRING_EQUAL(cd_field_text(json, "vendor"), vendor);
	CU_ASSERT_STRING_EQUAL(cd_field_text(json, "model"), model);
	CU_ASSERT_STRING_EQUAL(cd_field_text(json, "flags"), flags);
	json_decref(json);
}

static void test_cpu(void)
{
	cpu("processor\t: 0\nvendor_id\t: GenuineIntel\nmodel\t\t: 85\nmodel name\t: Xeon\nflags\t\t: fpu vmx\n\n"
	    "processor\t: 1\nvendor_id\t: other\n",
	    "GenuineIntel", "Xeon", "fpu vmx");
	cpu("", "", "", "");
	cpu("vendor_id", "", "", "");
	cpu("vendor_id\t:\nmodel name:\nflags\t: ", "", "", "");
	cpu("vendor_identity\t: x\nvmx flags\t: y\n", "", "", "");
	cpu("\n\nvendor_id\t: second\n", "", "", "");
}

static void initiator(const char *text, const char *name)
{
	char path[] = "/tmp/machine_test.XXXXXX";
	int fd = mkstemp(path);
	json_t *json;

	CU_ASSERT_TRUE_FATAL(fd >= 0);
	CU_ASSERT_EQUAL(cd_write_all(fd, text, strlen(text)), 0);
	close(fd);
	json = cd_iscsi_initiator(path);
	CU_ASSERT_STRING_EQUAL(json_string_value(json), name);
	json_decref(json);
	unlink(path);
}

static void test_initiator(void)
{
	json_t *json = cd_iscsi_initiator("/nowhere/initiatorname");

	CU_ASSERT_STRING_EQUAL(json_string_value(json), "");
	json_decref(json);
	json = cd_iscsi_initiator("/"); /* a folder: that says nothing */
	CU_ASSERT_TRUE(json_is_null(json));
	json_decref(json);
	initiator("## comment\n#InitiatorName=iqn.old\nInitiatorName=iqn.1993-08.org.debian:01:abc  \n",
		  "iqn.1993-08.org.debian:01:abc");
	initiator("", "");
	initiator("GenerateName=yes\n", "");
	initiator("InitiatorName=", "");
}

static void test_echo(void)
{
	static const char *const bad[] = { "", "n1", "10.0.0", "10.0.0.1:7" };
	struct cd_echo echo;
	int rc;

	for (unsigned i = 0; i < CL_ARRAY_LEN(bad); i++)
		CU_ASSERT_EQUAL(cd_echo(bad[i], 100, 1, &echo), -EINVAL);
	CU_ASSERT_EQUAL(cd_echo("127.0.0.1", 10, 1, &echo), -EINVAL);
	CU_ASSERT_EQUAL(cd_echo("127.0.0.1", 70000, 1, &echo), -EINVAL);
	CU_ASSERT_EQUAL(cd_echo("127.0.0.1", 100, 65, &echo), -EINVAL);
	CU_ASSERT_TRUE(cd_echo_mtu("127.0.0.1") >= 1280);
	CU_ASSERT_EQUAL(cd_echo_mtu("here"), -EINVAL);
	rc = cd_echo("127.0.0.1", 1500, 3, &echo);
	if (rc == -EPERM || rc == -EACCES) {
		printf("raw sockets are not allowed here: no packet was sent\n");
		return;
	}
	CU_ASSERT_EQUAL(rc, 0);
	CU_ASSERT_EQUAL(echo.sent, 3);
	CU_ASSERT_EQUAL(echo.answered, 3);
}

UNIT_MAIN("machine", { "CPU", test_cpu }, { "initiator", test_initiator }, { "echo", test_echo })
