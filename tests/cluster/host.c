/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a clusterd under test has in place of a SCSI kernel, XFS and device-mapper: linked before the
 * archives, so that everything else is the shipped object.  A path device is the target of target.h;
 * a volume on it is its superblock alone, in a file that all nodes see; device-mapper is empty.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clusterd/system/paths.h"
#include "clusterd/volumes/gate.h"
#include "csv/lun/lun.h"
#include "csv/lun/map.h"
#include "csv/lun/xcopy.h"
#include "scsi3pr/transport.h"
#include "tests/cluster/target.h"

#define LUN_BYTES  (64ull << 30)
#define PERSISTENT_RESERVE_OUT 0x5f

struct csv_lun {
	struct scsi3pr_dev *dev; /* opened with the first note */
	char device[32];
	char prefix[32]; /* of its files */
	char super[48];
};

long __sysconf(int name); /* glibc's other name for the real one */

/* With /shared/large-hosts a node has 1 TiB of memory. */
__attribute__((no_sanitize("address"))) long sysconf(int name)
{
	if (name == _SC_PHYS_PAGES && access("/shared/large-hosts", F_OK) == 0)
		return (1L << 40) / __sysconf(_SC_PAGESIZE);
	return __sysconf(name);
}

static unsigned lun_number(const char *device)
{
	size_t len = strlen(TARGET_MORE_LUNS);

	return strncmp(device, TARGET_MORE_LUNS, len) ? 0 : (unsigned)strtoul(device + len, NULL, 10);
}

static const struct scsi3pr_transport *target;

/* The second disk, a witness, shares the target's model: it must not reserve that.  So it is a LUN that refuses to. */
static void second_execute(void *ctx, struct scsi3pr_command *command)
{
	static const uint8_t illegal_request[18] = { 0x70, [2] = 0x05, [7] = 10, [12] = 0x20 };

	if (command->cdb[0] != PERSISTENT_RESERVE_OUT) {
		target->execute(ctx, command);
		return;
	}
	command->delivery = SCSI3PR_CMD_ANSWERED;
	command->status = SCSI3PR_STATUS_CHECK;
	command->sense_bytes = sizeof(illegal_request);
	memcpy(command->sense, illegal_request, sizeof(illegal_request));
}

int scsi3pr_sgio_open(const char *path, const struct scsi3pr_transport **ret_transport,
		      void **ret_ctx, char *error)
{
	static struct scsi3pr_transport second;
	int rc = target_open(target_node() | lun_number(path) << TARGET_LUN_SHIFT, ret_transport, ret_ctx, error);

	if (rc < 0 || strcmp(path, "/dev/sdb") != 0)
		return rc;
	target = *ret_transport;
	second = (struct scsi3pr_transport){ second_execute, target->pause, target->reset, target->close };
	*ret_transport = &second;
	return 0;
}

int csv_lun_open(const char *device, struct csv_lun **ret_lun, char *error)
{
	struct csv_lun *lun = *ret_lun = malloc(sizeof(*lun));
	unsigned number = lun_number(device);

	if (!lun)
		return -ENOMEM;
	*lun = (struct csv_lun){ .device = "/dev/sda", .prefix = "/shared/", .super = "/shared/super" };
	if (number) {
		snprintf(lun->device, sizeof(lun->device), TARGET_MORE_LUNS "%u", number);
		snprintf(lun->prefix, sizeof(lun->prefix), "/shared/lun%u/", number);
		snprintf(lun->super, sizeof(lun->super), "/shared/lun%u/super", number);
	}
	return 0;
}

void csv_lun_close(struct csv_lun *lun)
{
	if (lun)
		scsi3pr_close(lun->dev);
	free(lun);
}

int csv_lun_super_read(struct csv_lun *lun, struct csv_super *ret_super)
{
	char *data;
	size_t len;
	int rc = cd_file_read(lun->super, CL_UUID_BYTES, &data, &len);

	memset(ret_super, 0, sizeof(*ret_super));
	if (rc < 0)
		return rc == -ENOENT ? -ENODATA : rc;
	rc = len == CL_UUID_BYTES ? 0 : -EBADMSG;
	if (rc == 0)
		rc = csv_lun_layout(LUN_BYTES, &ret_super->data_off, &ret_super->data_bytes);
	if (rc == 0)
		memcpy(ret_super->volume_uuid, data, CL_UUID_BYTES);
	free(data);
	return rc;
}

int csv_lun_probe(struct csv_lun *lun, struct csv_lun_probe *ret_probe, char *error)
{
	memset(ret_probe, 0, sizeof(*ret_probe));
	ret_probe->size_bytes = LUN_BYTES;
	ret_probe->block_bytes = 512;
	ret_probe->is_ours = ret_probe->has_data = csv_lun_super_read(lun, &ret_probe->super) == 0;
	if (ret_probe->has_data)
		snprintf(ret_probe->found, sizeof(ret_probe->found), "a volume of Holdfast");
	return 0;
}

int csv_lun_format(struct csv_lun *lun, const struct csv_lun_format *format, char *error)
{
	int rc = cd_file_write(lun->super, 0600, format->volume_uuid, CL_UUID_BYTES);

	if (rc < 0 && error)
		snprintf(error, CSV_LUN_TEXT_MAX, "%s: %s", lun->super, strerror(-rc));
	return rc;
}

static const char *const note_names[CSV_NOTE_KINDS] = { "mark", "mail", "beat", "pulse" };

static void note_path(const struct csv_lun *lun, enum csv_note_kind kind, uint32_t node, char *ret_path, size_t cap_bytes)
{
	snprintf(ret_path, cap_bytes, "%s%s-%u", lun->prefix, note_names[kind], node);
}

/* The target answers this node and lets it in. */
static int admitted(struct csv_lun *lun)
{
	char error[SCSI3PR_TEXT_MAX];
	int rc = lun->dev ? 0 : scsi3pr_open(lun->device, 5000, &lun->dev, error);

	return rc < 0 ? rc : scsi3pr_dev_read_block0(lun->dev);
}

/*
 * In a file that all nodes see. A mark is there before the target has let the write through: one too many only makes others
 * wait longer.
 */
int csv_lun_note_write(struct csv_lun *lun, enum csv_note_kind kind, const struct csv_note *note)
{
	struct scsi3pr_dev *dev = NULL;
	char path[64];
	int rc = kind == CSV_NOTE_MARK ? 0 : admitted(lun);

	note_path(lun, kind, note->node, path, sizeof(path));
	if (rc == 0)
		rc = cd_file_write(path, 0600, note, sizeof(*note));
	if (rc == 0 && kind == CSV_NOTE_MARK)
		rc = target_record_write(&dev, path + strlen("/shared/"), note->key, "mark", 5000);
	scsi3pr_close(dev);
	return rc;
}

static int note_file_read(const struct csv_lun *lun, enum csv_note_kind kind, uint32_t node, struct csv_note *ret_note)
{
	char path[64], *data;
	size_t len;
	int rc;

	note_path(lun, kind, node, path, sizeof(path));
	rc = cd_file_read(path, sizeof(*ret_note), &data, &len);
	if (rc < 0)
		return rc == -ENOENT ? -ENODATA : rc;
	rc = len == sizeof(*ret_note) ? 0 : -EBADMSG;
	if (rc == 0)
		memcpy(ret_note, data, sizeof(*ret_note));
	free(data);
	return rc;
}

int csv_lun_note_read(struct csv_lun *lun, enum csv_note_kind kind, uint32_t node, struct csv_note *ret_note)
{
	int rc = kind == CSV_NOTE_MARK ? 0 : admitted(lun);

	return rc < 0 ? rc : note_file_read(lun, kind, node, ret_note);
}

/* The owner here (csvd.c) keeps none. */
int csv_lun_term_read(struct csv_lun *lun __attribute__((unused)), struct csv_term *ret_term)
{
	*ret_term = (struct csv_term){ 0 };
	return 0;
}

int csv_lun_notes_read(struct csv_lun *lun, enum csv_note_kind kind, struct csv_note ret_notes[CL_NODES_MAX])
{
	int rc = admitted(lun);

	for (uint32_t node = 1; rc == 0 && node <= CL_NODES_MAX; node++)
		if (note_file_read(lun, kind, node, &ret_notes[node - 1]) < 0)
			ret_notes[node - 1].node = 0;
	return rc;
}

int csv_map_init(void)
{
	return 0;
}

/* No sanlock is there either: it is never asked for more than whether it runs. */
int csv_leasemap_create(const char *volume, const char *device, dev_t *ret_dev)
{
	return -EOPNOTSUPP;
}

int csv_leasemap_remove(const char *volume)
{
	return 0;
}

unsigned csv_leasemap_count(uint32_t block_bytes)
{
	return 0;
}

int csv_pathmap_look(const char *volume, unsigned lane, struct csv_pathmap *ret_map)
{
	return -ENXIO;
}

int csv_pathmap_hold(const char *volume, unsigned lane)
{
	return -ENXIO;
}

int csv_pathmap_continue(const char *volume, const struct csv_pathmap *lanes, unsigned count,
			 const char *device, bool fenced)
{
	return -ENXIO;
}

int csv_pathmap_retry(const char *volume, unsigned lane)
{
	return -ENXIO;
}

int csv_map_open(const char *name, int flags)
{
	return -ENXIO;
}

int csv_map_info(const char *name, struct csv_map_info *ret_info)
{
	return -ENXIO;
}

int csv_map_list(struct csv_map_info **ret_infos, size_t *ret_n)
{
	*ret_infos = NULL;
	*ret_n = 0;
	return 0;
}

int cd_gate_open(const uint8_t vm[CL_UUID_BYTES], unsigned slot, const char *device)
{
	return -ENXIO;
}

int cd_gates_close(const uint8_t vm[CL_UUID_BYTES], unsigned slot)
{
	return 0;
}

int csv_map_down(const char *name)
{
	return -ENXIO;
}

int csv_map_remove(const char *name, bool force)
{
	return -ENXIO;
}

const char *csv_xcopy_qualify(struct csv_lun *lun)
{
	return "the test's LUNs do not copy";
}

int csv_xcopy_record(struct csv_lun *lun)
{
	return -EOPNOTSUPP;
}
