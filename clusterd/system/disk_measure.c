/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See disk_measure.h. */
#include "clusterd/system/disk_measure.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "clusterd/core/core.h"
#include "clusterd/system/check.h"
#include "clusterd/system/exec.h"
#include "clusterd/system/paths.h"
#include "images/image.h"

#define MEASURE_MS 120000

int cd_disk_measure(const char *volume, const char *path, uint64_t *ret_bytes, char *error,
		    size_t cap_bytes)
{
	char file[CD_PATH_MAX], out[256] = "";
	const char *const argv[] = { "hfimg", "size", "--force", file, NULL };
	uint64_t bytes = 0;
	struct stat st;
	int rc = 0;

	cd_path(file, sizeof(file), CD_DIR_STORAGE, "%s/%s", volume, path);
	if (stat(file, &st) < 0) {
		rc = -errno;
	} else if (img_format_named(path) == IMG_RAW) {
		bytes = (uint64_t)st.st_size;
	} else {
		rc = cd_exec_run(argv, MEASURE_MS, out, sizeof(out));
		bytes = strtoull(out, NULL, 10);
	}
	if (rc == 0 && bytes > CORE_DISK_MAX)
		rc = -EFBIG;
	if (rc)
		return cd_check_fail(error, cap_bytes, rc < 0 ? rc : -EIO,
				     "disk %s/%s: cannot read the virtual size: %.*s", volume, path,
				     rc < 0 ? (int)sizeof(out) : (int)strcspn(out, "\n"),
				     rc < 0 ? strerror(-rc) : out);
	*ret_bytes = bytes;
	return 0;
}
