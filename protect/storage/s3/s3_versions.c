/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Requests about one version of an object. Amazon reports object lock as AccessDenied and MinIO as
 * InvalidRequest, so after a refusal the version's retention decides what has happened.
 */
#include "protect/storage/s3/s3.h"
#include "protect/worker/worker.h"

#define CLOCK_ERROR_MS 3000u /* of s3_now_ms() */

static bool is_refusal(int rc)
{
	return rc == -EACCES || rc == -EINVAL;
}

int s3_version_get(struct s3 *s3, const char *path, const char *version, struct s3_request *request)
{
	int rc;

	request->method = "GET";
	request->action = "read";
	request->path = path;
	request->query = *version ? pr_format("versionId=%s", version) : NULL;
	rc = s3_request_run(s3, request);
	request->path = request->query = NULL;
	return rc;
}

int s3_version_add(struct s3 *s3, const char *path, const void *data, size_t len_bytes)
{
	S3_REQUEST request = { .method = "PUT",
			       .action = "write",
			       .path = path,
			       .body = data,
			       .body_bytes = len_bytes };

	return s3_request_run(s3, &request);
}

int s3_version_retention(struct s3 *s3, const char *path, const char *version,
			 struct s3_retention *ret_retention)
{
	S3_REQUEST request = { .method = "GET",
			       .action = "read the retention of",
			       .path = path,
			       .query = pr_format("retention=&versionId=%s", version),
			       .reader = s3_retention_read,
			       .result = ret_retention };
	const int rc = s3_request_run(s3, &request);

	if (rc < 0)
		*ret_retention = (struct s3_retention){ 0 };
	return rc == -ENODATA ? 0 : rc;
}

int s3_version_retain(struct s3 *s3, const char *path, const char *version, uint64_t until_ms)
{
	char until[S3_TIME_TEXT], refusal[PR_PATH];
	const char *body = pr_format("<Retention xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">"
				     "<Mode>COMPLIANCE</Mode><RetainUntilDate>%s</RetainUntilDate>"
				     "</Retention>",
				     s3_time_text(until, until_ms));
	S3_REQUEST request = { .method = "PUT",
			       .action = "extend the retention of",
			       .path = path,
			       .query = pr_format("retention=&versionId=%s", version),
			       .body = body,
			       .body_bytes = strlen(body) };
	struct s3_retention retention;
	const int rc = s3_request_run(s3, &request);

	if (!is_refusal(rc))
		return rc;
	/* The server refuses an earlier date than the version has, and a date in the past. */
	pr_print(refusal, "%s", pr_error);
	if (s3_version_retention(s3, path, version, &retention) == 0 &&
	    ((retention.compliance && retention.until_ms >= until_ms) || until_ms <= s3_now_ms(s3)))
		return 0;
	return pr_fail(rc, "%s", refusal);
}

static int expiry_check_at(struct s3 *s3, const char *path, const char *version, uint64_t time_ms)
{
	struct s3_retention retention;
	char until[S3_TIME_TEXT];
	const int rc = s3_version_retention(s3, path, version, &retention);

	if (rc < 0 || retention.until_ms <= time_ms)
		return rc;
	return pr_fail(-EBUSY, "the object is locked until %s: cannot remove %s/%s",
		       s3_time_text(until, retention.until_ms), s3->location, path);
}

int s3_version_expiry_check(struct s3 *s3, const char *path, const char *version)
{
	return expiry_check_at(s3, path, version, s3_now_ms(s3));
}

static bool has_legal_hold(struct s3 *s3, const char *path, const char *version)
{
	bool held = false;
	S3_REQUEST request = { .method = "GET",
			       .action = "read the legal hold of",
			       .path = path,
			       .query = pr_format("legal-hold=&versionId=%s", version),
			       .reader = s3_legal_hold_read,
			       .result = &held };

	return s3_request_run(s3, &request) == 0 && held;
}

int s3_version_delete(struct s3 *s3, const char *path, const char *version)
{
	S3_REQUEST request = { .method = "DELETE",
			       .action = "remove",
			       .path = path,
			       .query = *version ? pr_format("versionId=%s", version) : NULL };
	const uint64_t began_ms = s3_now_ms(s3);
	const int rc = s3_request_run(s3, &request);
	char refusal[PR_PATH];

	if (!is_refusal(rc) || !*version)
		return rc == -ENOENT ? 0 : rc;
	pr_print(refusal, "%s", pr_error);
	if (expiry_check_at(s3, path, version, began_ms - CLOCK_ERROR_MS) == -EBUSY)
		return -EBUSY;
	if (has_legal_hold(s3, path, version))
		return pr_fail(-EBUSY, "the object has a legal hold: cannot remove %s/%s",
			       s3->location, path);
	return pr_fail(rc, "%s", refusal);
}
