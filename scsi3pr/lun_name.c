/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Converts the spellings of a LUN's designator to its id.  Pure; the name is untrusted input. */
#include "scsi3pr/disk.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define DIGITS_MAX 33u /* NAA 6, with scsi_id's digit for the designator type */

static char lower(char c)
{
	return (char)(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
}

/* Advances *name past prefix, ignoring case.  False if it does not begin with it. */
static bool skip(const char **name, const char *prefix)
{
	size_t i = 0;

	for (; prefix[i]; i++)
		if (lower((*name)[i]) != prefix[i])
			return false;
	*name += i;
	return true;
}

/* The hexadecimal digits of text without separators; 0 if there is anything else. */
static size_t digits_copy(const char *text, char ret_digits[DIGITS_MAX + 1])
{
	size_t n = 0;

	for (; *text; text++) {
		char c = lower(*text);

		if (c == ':' || c == '-')
			continue;
		if (n == DIGITS_MAX || !strchr("0123456789abcdef", c))
			return 0;
		ret_digits[n++] = c;
	}
	ret_digits[n] = '\0';
	return n;
}

static bool is_naa(const char *digits, size_t n)
{
	return (n == 32 && digits[0] == '6') || (n == 16 && strchr("235", digits[0]));
}

static bool is_eui(size_t n)
{
	return n == 16 || n == 24 || n == 32;
}

static int id_set(char *ret_id, const char *type, const char *value)
{
	int len = snprintf(ret_id, SCSI3PR_LUN_ID_MAX, "%s.%s", type, value);

	return len < (int)SCSI3PR_LUN_ID_MAX ? 0 : -EINVAL;
}

int scsi3pr_name_to_id(const char *name, char ret_id[SCSI3PR_LUN_ID_MAX])
{
	char digits[DIGITS_MAX + 1] = "";
	size_t n;

	if (skip(&name, "t10."))
		return name[0] ? id_set(ret_id, "t10", name) : -EINVAL;
	if (skip(&name, "eui."))
		return is_eui(digits_copy(name, digits)) ? id_set(ret_id, "eui", digits) : -EINVAL;
	(void)(skip(&name, "/dev/disk/by-id/") || skip(&name, "/dev/mapper/"));
	(void)(skip(&name, "naa.") || skip(&name, "wwn-") || skip(&name, "scsi-") ||
	       skip(&name, "dm-uuid-mpath-") || skip(&name, "dm-name-"));
	(void)skip(&name, "0x");
	n = digits_copy(name, digits);
	if (n == 0)
		return -EINVAL;
	if (is_naa(digits, n))
		return id_set(ret_id, "naa", digits);
	if (digits[0] == '3' && is_naa(digits + 1, n - 1))
		return id_set(ret_id, "naa", digits + 1);
	if (digits[0] == '2' && is_eui(n - 1))
		return id_set(ret_id, "eui", digits + 1);
	return is_eui(n) ? id_set(ret_id, "eui", digits) : -EINVAL;
}
