/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The report of `validate` or of a drill: FILE.html for people and FILE.json for programs. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clusterd/ctl/ctl.h"
#include "clusterd/ctl/page.h"
#include "clusterd/system/paths.h"
#include "common/cl_cleanup.h"

static int file_write(const struct ctl *ctl, const char *file, const char *ending, const char *text)
{
	char path[CD_PATH_MAX];
	int rc;

	if (snprintf(path, sizeof(path), "%s%s", file, ending) >= (int)sizeof(path))
		rc = -ENAMETOOLONG;
	else
		rc = text ? cd_file_write(path, 0644, text, strlen(text)) : -ENOMEM;
	return rc < 0 ? ctl_error(ctl, CTL_FAILED, "EIO", "report %.200s%s: %s", file, ending, strerror(-rc)) :
			CTL_OK;
}

int ctl_report_files_write(const struct ctl *ctl, const char *file, const json_t *report, const char *html)
{
	CL_CLEANUP_FREE char *json = json_dumps(report, JSON_INDENT(2));
	size_t len = strlen(file);
	char stem[CD_PATH_MAX];
	int rc;

	if (len > 5 && (strcmp(file + len - 5, ".html") == 0 || strcmp(file + len - 5, ".json") == 0))
		len -= 5;
	snprintf(stem, sizeof(stem), "%.*s", (int)len, file);
	rc = file_write(ctl, stem, ".html", html);
	return rc == CTL_OK ? file_write(ctl, stem, ".json", json) : rc;
}

int ctl_report_write(const struct ctl *ctl, const char *file, const json_t *reply)
{
	CL_CLEANUP_FREE char *html = NULL;
	size_t html_bytes;
	FILE *f = open_memstream(&html, &html_bytes);

	if (f) {
		ctl_page_write(f, reply);
		fclose(f);
	}
	return ctl_report_files_write(ctl, file, reply, html);
}
