/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fence devices as operators give them, and the files of their secrets. */
#include "fencing/fencing.h"
#include "fencing/secrets.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/unit/unit.h"

static char error[FENCING_LINE_MAX];

static const char *one_parameter(const char *name, const char *value)
{
	const struct fencing_parameter p = { name, value };
	const struct fencing_plug plug = { "n1", NULL, true };
	const struct fencing_device d = { "bmc", "fence_ipmilan", &p, 1, &plug, 1, 1, 20000, 0 };

	return fencing_device_valid(&d, error) == 0 ? "" : error;
}

static void case_parameters(void)
{
	char longest[FENCING_VALUE_MAX + 1];

	memset(longest, 'x', sizeof(longest));
	longest[FENCING_VALUE_MAX] = '\0';
	CU_ASSERT_STRING_EQUAL(one_parameter("ip", "10.0.0.7"), "");
	CU_ASSERT_STRING_EQUAL(one_parameter("ip", "a\naction=on"),
			       "parameter 'ip' has a control character in its value");
	CU_ASSERT_STRING_EQUAL(one_parameter("ip", ""),
			       "parameter 'ip' has a value of 0 bytes; allowed: 1 to 511 bytes");
	CU_ASSERT_STRING_EQUAL(
		one_parameter("ip", longest),
		"parameter 'ip' has a value of too many bytes; allowed: 1 to 511 bytes");
	CU_ASSERT_PTR_NOT_NULL(strstr(one_parameter("a=b", "1"), "is not a valid parameter name"));
	CU_ASSERT_PTR_NOT_NULL(strstr(one_parameter("ip", "x "), "which fence agents strip"));
	CU_ASSERT_PTR_NOT_NULL(strstr(one_parameter("missing_as_off", "1"), "would count as off"));
	CU_ASSERT_PTR_NOT_NULL(strstr(one_parameter("debug_file", "/tmp/x"), "secrets too"));
	CU_ASSERT_PTR_NOT_NULL(strstr(one_parameter("ip", "lrm://"), "libcrmservice replaces"));
	CU_ASSERT_PTR_NOT_NULL(strstr(one_parameter("password", "hunter2"), "is a secret"));
	CU_ASSERT_PTR_NULL(strstr(error, "hunter2"));
	CU_ASSERT(fencing_name_is_secret("snmp_priv_passwd"));
	CU_ASSERT(!fencing_name_is_secret("password_script"));
	CU_ASSERT(!fencing_name_is_secret("login"));
}

static void case_numbers_and_nodes(void)
{
	const struct fencing_plug plugs[] = { { "n1", "1", true },
					      { "n2", "2", true },
					      { "n1", "3", true } };
	const struct fencing_device good = { "pdu", "fence_apc", NULL, 0, plugs, 2, 1, 20000, 0 };
	struct fencing_device d = good;

	CU_ASSERT_EQUAL(fencing_device_valid(&d, error), 0);
	CU_ASSERT_STRING_EQUAL(fencing_device_plug(&d, "n2")->plug, "2");
	CU_ASSERT_PTR_NULL(fencing_device_plug(&d, "n3"));
	d.n_nodes = 3;
	CU_ASSERT_EQUAL(fencing_device_valid(&d, error), -EINVAL);
	CU_ASSERT_STRING_EQUAL(error, "node 'n1' is specified twice");
	d = good;
	d.level = 0;
	CU_ASSERT_EQUAL(fencing_device_valid(&d, error), -EINVAL);
	CU_ASSERT_STRING_EQUAL(error, "level is 0; allowed: 1 to 9");
	d = good;
	d.timeout_ms = 10;
	CU_ASSERT_EQUAL(fencing_device_valid(&d, error), -EINVAL);
	CU_ASSERT_STRING_EQUAL(error, "time limit is 10 ms; allowed: 1000 to 300000");
	d = good;
	d.agent = "../bin/sh";
	CU_ASSERT_EQUAL(fencing_device_valid(&d, error), -EINVAL);
	CU_ASSERT_STRING_EQUAL(error,
			       "'../bin/sh' is not a fence agent; their names begin with fence_");
}

/* Of two nodes with one plug, the off of the first would prove the death of the second, which runs.
 */
static void case_one_plug_for_two(void)
{
	const struct fencing_plug same[] = { { "n1", "7", true }, { "n2", "7", true } },
				  none[] = { { "n1", NULL, true }, { "n2", NULL, true } };
	const struct fencing_parameter ip[] = { { "ip", "10.0.0.7" }, { "username", "a" } },
				       ip_too[] = { { "username", "b" }, { "ip", "10.0.0.7" } },
				       ip_other[] = { { "ip", "10.0.0.8" }, { "username", "a" } };
	struct fencing_device d[] = { { "a", "fence_ipmilan", ip, 2, &none[0], 1, 1, 20000, 0 },
				      { "b", "fence_ipmilan", ip_too, 2, &none[1], 1, 1, 20000,
					0 } };

	CU_ASSERT_EQUAL(fencing_devices_valid(d, 2, error), -EINVAL);
	CU_ASSERT_STRING_EQUAL(error,
			       "fence devices 'a' and 'b' switch the same plug, one for node 'n1', "
			       "one for 'n2'");
	d[1].parameters = ip_other;
	CU_ASSERT_EQUAL(fencing_devices_valid(d, 2, error), 0);
	d[1].name = "a";
	CU_ASSERT_EQUAL(fencing_devices_valid(d, 2, error), -EINVAL);
	CU_ASSERT_STRING_EQUAL(error, "there are two fence devices 'a'");
	d[0].nodes = none;
	d[0].n_nodes = 2;
	CU_ASSERT_EQUAL(fencing_device_valid(d, error), -EINVAL);
	CU_ASSERT_STRING_EQUAL(error, "fence device 'a' is for 2 nodes; each needs its plug");
	d[0].nodes = same;
	CU_ASSERT_EQUAL(fencing_device_valid(d, error), -EINVAL);
	CU_ASSERT_STRING_EQUAL(error, "nodes 'n1' and 'n2' have the same plug '7'");
}

static void case_secrets(void)
{
	const struct fencing_parameter list[] = { { "password", "a=b c" }, { "token", "t" } };
	char dir[] = "/tmp/fencing-XXXXXX", path[64];
	struct fencing_secrets s;
	struct stat st;
	int fd;

	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(dir));
	snprintf(path, sizeof(path), "%s/bmc.secret", dir);
	CU_ASSERT_EQUAL(fencing_secrets_read(dir, "bmc", &s, error), 0);
	CU_ASSERT_EQUAL(s.n, 0);
	umask(0);
	CU_ASSERT_EQUAL(fencing_secrets_write(dir, "bmc", list, 2, error), 0);
	CU_ASSERT_EQUAL(stat(path, &st), 0);
	CU_ASSERT_EQUAL(st.st_mode & 07777, 0600);
	CU_ASSERT_EQUAL_FATAL(fencing_secrets_read(dir, "bmc", &s, error), 0);
	CU_ASSERT_EQUAL_FATAL(s.n, 2);
	CU_ASSERT_STRING_EQUAL(s.list[0].name, "password");
	CU_ASSERT_STRING_EQUAL(s.list[0].value, "a=b c");
	CU_ASSERT_STRING_EQUAL(s.list[1].value, "t");
	fencing_secrets_free(&s);

	chmod(path, 0640);
	CU_ASSERT_EQUAL(fencing_secrets_read(dir, "bmc", &s, error), -EPERM);
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "has mode 0640"));
	CU_ASSERT_EQUAL(fencing_secrets_write(dir, "bmc", NULL, 0, error), 0);
	CU_ASSERT_EQUAL(access(path, F_OK), -1);

	fd = open(path, O_WRONLY | O_CREAT, 0600);
	CU_ASSERT_EQUAL(write(fd, "a=b\nhunter2\n", 12), 12);
	close(fd);
	CU_ASSERT_EQUAL(fencing_secrets_read(dir, "bmc", &s, error), -EBADMSG);
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "bmc.secret:2 is invalid"));
	CU_ASSERT_PTR_NULL(strstr(error, "hunter2"));
	CU_ASSERT_EQUAL(fencing_secrets_read(dir, "../bmc", &s, error), -EINVAL);
	unlink(path);
	CU_ASSERT_EQUAL(rmdir(dir), 0);
}

UNIT_MAIN("device", { "parameters", case_parameters },
	  { "numbers and nodes", case_numbers_and_nodes },
	  { "one plug for two nodes", case_one_plug_for_two }, { "secrets", case_secrets })
