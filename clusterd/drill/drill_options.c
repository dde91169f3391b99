/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The drill's command, and the options of `drill run` and `drill schedule`. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "clusterd/core/network/syntax.h"
#include "clusterd/daemon.h"
#include "clusterd/drill/drill.h"
#include "clusterd/host/host.h"
#include "clusterd/system/check.h"
#include "clusterd/system/field.h"

#define MEMORY_DEFAULT_MIB 256
#define MEMORY_MAX_MIB	   2048
#define DEPTH_MAX	   16u

#define FAIL(code, ...) cd_check_fail(error, cap_bytes, code, __VA_ARGS__)

struct core_command *cd_drill_command(const struct cd *cd, enum core_drill_action action)
{
	struct core_command *cmd = calloc(1, sizeof(*cmd));

	if (!cmd)
		abort();
	cmd->kind = CORE_CMD_DRILL;
	cmd->level = action;
	cmd->node = (uint8_t)cd->self->id;
	memcpy(cmd->name, cd_state(cd)->name, sizeof(cmd->name));
	return cmd;
}

static int steps_read(const char *list, struct core_drill_options *ret, char *error,
		      size_t cap_bytes)
{
	static const char allowed[] = "safe, unattended, all"
#define CORE_DRILL_STEP(id, name, ...) ", " name
#include "clusterd/core/drill/steps.h"
#undef CORE_DRILL_STEP
		;
	char word[CORE_WORD_MAX];

	while (core_word_next(&list, ", ", word)) {
		const unsigned step = core_drill_step_find(word);

		if (step < CORE_DRILL_STEPS)
			ret->steps |= (uint16_t)(1u << step);
		else if (!strcmp(word, "safe"))
			ret->steps |= CORE_DRILL_SAFE;
		else if (!strcmp(word, "unattended"))
			ret->steps |= CORE_DRILL_UNATTENDED;
		else if (!strcmp(word, "all"))
			ret->steps |= CORE_DRILL_ALL;
		else
			return FAIL(-EINVAL, "step '%.40s': allowed are %s", word, allowed);
	}
	return 0;
}

static int networks_read(const char *list, struct core_drill_options *ret, char *error,
			 size_t cap_bytes)
{
	char word[CORE_WORD_MAX];

	if (strlen(list) >= sizeof(ret->networks))
		return FAIL(-EINVAL, "the list of networks has %zu bytes; allowed are %zu",
			    strlen(list), sizeof(ret->networks) - 1);
	memcpy(ret->networks, list, strlen(list) + 1);
	while (core_word_next(&list, ", ", word))
		if (!cl_name_valid(word))
			return FAIL(
				-EINVAL,
				"network '%.64s': expected the name of a network, switch or bridge",
				word);
	return 0;
}

static int idle_read(const struct core_state *st, const char *list, struct core_drill_options *ret,
		     char *error, size_t cap_bytes)
{
	char word[CORE_WORD_MAX];
	uint16_t index;

	while (core_word_next(&list, ", ", word)) {
		if (!core_volume_find(st, word, &index))
			return FAIL(-ENOENT, "volume '%.64s' does not exist", word);
		ret->idle[index / 8] |= (uint8_t)(1u << index % 8);
	}
	return 0;
}

static bool has_target(const struct core_state *st)
{
	for (const struct core_protect *p = st->protects; p < st->protects + st->protect_count; p++)
		if (p->kind == CORE_PROTECT_TARGET)
			return true;
	return false;
}

int cd_drill_options_read(const struct core_state *st, const json_t *request,
			  struct core_drill_options *ret, char *error, size_t cap_bytes)
{
	const json_t *memory = json_object_get(request, "memory_mib");
	const json_int_t mib = memory ? json_integer_value(memory) : MEMORY_DEFAULT_MIB;
	const char *target = cd_field_text(request, "target");
	int rc;

	memset(ret, 0, sizeof(*ret));
	rc = steps_read(cd_field_text(request, "steps"), ret, error, cap_bytes);
	if (rc == 0)
		rc = networks_read(cd_field_text(request, "network"), ret, error, cap_bytes);
	if (rc == 0)
		rc = idle_read(st, cd_field_text(request, "idle_volumes"), ret, error, cap_bytes);
	if (rc < 0)
		return rc;
	if (mib < CD_DRILL_GUEST_MIB || mib > MEMORY_MAX_MIB)
		return FAIL(-EINVAL, "memory of %lld MiB: allowed are %u to %u MiB", mib,
			    CD_DRILL_GUEST_MIB, MEMORY_MAX_MIB);
	if (target[0] && !core_protect_find(st, CORE_PROTECT_TARGET, target, NULL))
		return FAIL(-ENOENT, "backup-target '%.64s' does not exist", target);
	ret->memory_mib = (uint32_t)mib;
	memcpy(ret->target, target, strlen(target) + 1);
	if (!ret->steps) {
		/* Without a choice: the safe steps that have a subject, or all that need no
		 * operator. */
		ret->steps = json_is_true(json_object_get(request, "disruptive"))
				     ? CORE_DRILL_UNATTENDED
				     : CORE_DRILL_SAFE;
		ret->steps &= (uint16_t)~((unsigned)!ret->networks[0] << CORE_DRILL_NETWORK);
		if (!(ret->steps & ~CORE_DRILL_SAFE) && !has_target(st))
			ret->steps &= (uint16_t)~(1u << CORE_DRILL_BACKUP);
	}
	ret->steps |= 1u << CORE_DRILL_CHECKER;
	return 0;
}

static bool is_own(const char *name, unsigned depth)
{
	return !strcmp(name, ".") || !strcmp(name, "..") || (!depth && !strcmp(name, ".holdfast"));
}

/* Takes over fd.  Ends at the first file, so a full volume costs no more than an empty one. */
bool cd_drill_directory_is_occupied(int fd)
{
	DIR *open[DEPTH_MAX] = { fd < 0 ? NULL : fdopendir(fd) };
	unsigned depth = open[0] != NULL;
	bool occupied = !depth;

	while (depth) {
		DIR *directory = open[depth - 1];
		const struct dirent *entry;

		errno = 0;
		entry = occupied ? NULL : readdir(directory);
		if (!entry) {
			occupied |= errno != 0;
			closedir(open[--depth]);
		} else if (!is_own(entry->d_name, depth - 1)) {
			fd = depth < DEPTH_MAX ? openat(dirfd(directory), entry->d_name,
							O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
					       : -1;
			directory = fd < 0 ? NULL : fdopendir(fd);
			occupied = !directory;
			if (directory)
				open[depth++] = directory;
		}
	}
	return occupied;
}
