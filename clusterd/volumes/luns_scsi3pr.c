/* SPDX-License-Identifier: GPL-2.0-or-later */
/* LUNs of this node; see luns_scsi3pr.h. */
#include "clusterd/volumes/luns_scsi3pr.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/core/core.h"
#include "clusterd/system/check.h"
#include "clusterd/system/multipath_release.h"
#include "clusterd/system/path_setup.h"
#include "csv/lun/lun.h"
#include "scsi3pr/disk.h"

/* What is on it is to stay: it must be a volume of this cluster. */
static int comes_back(const char *id, const struct csv_lun_probe *probe, struct cd_lun_check *check, char *error,
		      size_t cap_bytes)
{
	if (!probe->is_ours)
		return cd_check_fail(error, cap_bytes, -ENODATA, "LUN %s contains no volume to import%s%s", id,
				     probe->found[0] ? ", but " : "", probe->found);
	if (memcmp(probe->super.cluster_uuid, check->cluster_uuid, CL_UUID_BYTES) != 0)
		return cd_check_fail(error, cap_bytes, -EXDEV,
				     "LUN %s: volume %s belongs to another cluster and can be imported only there", id,
				     probe->super.name);
	memcpy(check->volume_uuid, probe->super.volume_uuid, CL_UUID_BYTES);
	return 0;
}

/* Reservations: what the target can do and who holds it now. */
static int reservations_check(const char *id, const char *path, uint64_t own_key, uint64_t old_key, char *error,
			      size_t cap_bytes)
{
	struct scsi3pr_capabilities caps;
	struct scsi3pr_reservation held;
	char text[SCSI3PR_TEXT_MAX];
	struct scsi3pr_dev *dev;
	int rc = scsi3pr_open(path, 0, &dev, text);

	if (rc < 0)
		return cd_check_fail(error, cap_bytes, rc, "LUN %s: %s", id, text);
	rc = scsi3pr_capabilities_read(dev, &caps);
	if (rc < 0)
		rc = cd_check_fail(error, cap_bytes, rc == -ETIMEDOUT ? rc : -EOPNOTSUPP,
			 "LUN %s: no SCSI-3 persistent reservations (%s)", id, scsi3pr_error(dev));
	else if (caps.types_valid && !(caps.types & 1u << 8))
		rc = cd_check_fail(error, cap_bytes, -EOPNOTSUPP,
			 "LUN %s: the target supports reservation types "
			 "0x%04x; type 8 (all registrants) is required",
			 id, caps.types);
	else if (!caps.persist_capable)
		rc = cd_check_fail(error, cap_bytes, -EOPNOTSUPP,
			 "LUN %s: the target cannot keep reservations through a power loss (PTPL); use another array or an NFS 4.1 share",
			 id);
	if (rc == 0) {
		rc = scsi3pr_reservation_read(dev, &held);
		if (rc < 0)
			rc = cd_check_fail(error, cap_bytes, rc, "LUN %s: %s", id, scsi3pr_error(dev));
		else if (held.held && own_key) {
			struct scsi3pr_keys keys;

			rc = scsi3pr_keys_read(dev, &keys);
			if (rc == 0 && !scsi3pr_keys_have(&keys, own_key) &&
			    !(old_key && scsi3pr_keys_have(&keys, old_key)))
				rc = cd_check_fail(error, cap_bytes, -EBUSY,
					 "LUN %s is reserved by another host: type %s, %u keys, "
					 "the first is 0x%016llx; `scsi3pr keys %s` lists them",
					 id, scsi3pr_type_name(held.type), keys.n,
					 (unsigned long long)(keys.n ? keys.key[0] : 0), path);
		}
	}
	scsi3pr_close(dev);
	return rc;
}

/* The kernel may have scanned the path while it was unavailable, or while others had reserved the LUN. */
static int path_refresh(const char *path, char *error, size_t cap_bytes)
{
	char text[SCSI3PR_TEXT_MAX];
	struct scsi3pr_dev *dev;
	int rc = scsi3pr_open(path, 0, &dev, text);

	if (rc < 0)
		return cd_check_fail(error, cap_bytes, rc, "%s", text);
	rc = cd_path_verify(dev, error, cap_bytes);
	scsi3pr_close(dev);
	/* The reads that follow report a reservation. */
	return rc == -EBADE ? 0 : rc;
}

int cd_lun_check(const char *id, bool force, uint64_t own_key, struct cd_lun_check *ret_check,
		 char *error, size_t cap_bytes)
{
	char text[CSV_LUN_TEXT_MAX];
	struct scsi3pr_lun lun;
	int mapped, rc = scsi3pr_lun_find(id, &lun);

	if (rc < 0 && rc != -ENODEV)
		return cd_check_fail(error, cap_bytes, rc, "LUN %s: cannot list this node's disks: %s", id,
			   strerror(-rc));
	if (rc < 0 || !lun.n_paths)
		return cd_check_fail(error, cap_bytes, -ENODEV,
			   "LUN %s is not visible on this node; see `clusterctl lun list`",
			   id);
	if (lun.n_more)
		return cd_check_fail(error, cap_bytes, -E2BIG,
			   "LUN %s has %u paths on this node; the limit is %u: map the LUN through fewer ports",
			   id, lun.n_paths + lun.n_more, SCSI3PR_LUN_PATHS);
	mapped = cd_multipath_map_check(&lun, text, sizeof(text));
	if (mapped < 0)
		return cd_check_fail(error, cap_bytes, mapped, "LUN %s: %s", id, text);
	cd_lun_prefer_active(&lun);
	snprintf(ret_check->device, sizeof(ret_check->device), "%s", lun.path[0]);
	rc = reservations_check(id, lun.path[0], own_key, ret_check->old_key, error, cap_bytes);
	if (rc < 0)
		return rc;
	rc = path_refresh(lun.path[0], text, sizeof(text));
	if (rc < 0)
		return cd_check_fail(error, cap_bytes, rc, "LUN %s: %s", id, text);
	return cd_lun_contents_check(id, force, mapped, ret_check, error, cap_bytes);
}

int cd_lun_contents_check(const char *id, bool force, bool mapped, struct cd_lun_check *ret_check, char *error, size_t cap_bytes)
{
	const char *kind = core_is_share(id) ? "share" : "LUN";
	struct csv_lun_probe *probe;
	char text[CSV_LUN_TEXT_MAX];
	struct csv_lun *open;
	int rc = csv_lun_open(ret_check->device, &open, text);

	if (rc < 0)
		return cd_check_fail(error, cap_bytes, rc, "%s %s: %s", kind, id, text);
	probe = calloc(1, sizeof(*probe));
	if (!probe)
		abort();
	rc = csv_lun_probe(open, probe, text);
	csv_lun_close(open);
	ret_check->size_bytes = probe->size_bytes;
	if (rc < 0)
		rc = cd_check_fail(error, cap_bytes, rc, "%s %s: %s", kind, id, text);
	else if (probe->too_small && !ret_check->witness && !ret_check->raw)
		rc = cd_check_fail(error, cap_bytes, -ENOSPC, "%s %s is too small: %llu MiB, at least %llu MiB",
			 kind, id, (unsigned long long)(probe->size_bytes >> 20),
			 (unsigned long long)(CSV_LUN_SIZE_MIN >> 20));
	else if (probe->in_use && !mapped)
		rc = cd_check_fail(error, cap_bytes, -EBUSY, "%s %s is in use on this node: %s", kind, id,
			 probe->found[0] ? probe->found : ret_check->device);
	else if (ret_check->cluster_uuid)
		rc = comes_back(id, probe, ret_check, error, cap_bytes);
	else if (ret_check->raw && probe->is_ours && !force)
		rc = cd_check_fail(error, cap_bytes, -EEXIST, "%s %s contains volume %s, all of which a guest could read and write; --force allows that",
				   kind, id, probe->super.name);
	else if (probe->has_data && !force && !ret_check->raw)
		rc = cd_check_fail(error, cap_bytes, -EEXIST,
			 "%s %s contains data: %s; %s%s", kind, id, probe->found,
			 ret_check->witness ? "a witness needs an empty LUN" : "--force overwrites the data",
			 probe->is_ours && !ret_check->witness ? ", --import adds a volume of this cluster with its data" : "");
	free(probe);
	return rc;
}

static int identify_at(const char *url, struct scsi3pr_lun *ret_lun, char *text)
{
	struct scsi3pr_dev *dev;
	int rc = scsi3pr_open(url, 0, &dev, text);

	if (rc < 0)
		return rc;
	rc = scsi3pr_identify(dev, ret_lun);
	snprintf(text, SCSI3PR_TEXT_MAX, "%s", scsi3pr_error(dev));
	scsi3pr_close(dev);
	return rc;
}

int cd_lun_id_at(const char *name, char *ret_id, size_t id_bytes, char *error, size_t cap_bytes)
{
	char text[SCSI3PR_TEXT_MAX];
	struct scsi3pr_lun lun;
	int rc = strncmp(name, "iscsi://", 8) == 0 ? identify_at(name, &lun, text) : scsi3pr_lun_resolve(name, &lun, text);

	if (rc < 0)
		return cd_check_fail(error, cap_bytes, rc, "%s", text);
	if (strlen(lun.id) >= id_bytes)
		return cd_check_fail(error, cap_bytes, -ENAMETOOLONG, "LUN %s: the id is longer than %zu characters", lun.id, id_bytes - 1);
	snprintf(ret_id, id_bytes, "%s", lun.id);
	return 0;
}
