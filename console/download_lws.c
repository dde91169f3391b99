/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A file from a backup, in parts that clusterd has written to a memory file. The next part is asked
 * for when the last has been sent. The head states the file's size, and a later failure cuts the
 * connection, so a client cannot take a truncated file for a complete one.
 */
#include <ctype.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/param.h>

#include "common/cl_cleanup.h"
#include "console/server_lws.h"

#define NAME_BYTES 765u /* 255 characters of NTFS */
#define STALLED_S  120

static json_int_t number(const json_t *object, const char *key)
{
	return json_integer_value(json_object_get(object, key));
}

json_t *con_download_request(struct con_http *http)
{
	struct con_download *d = &http->download;
	json_t *request;

	/* A new file each time: a request that has timed out may still write to the old one. */
	if (d->part >= 0)
		close(d->part);
	d->part = memfd_create("download", MFD_CLOEXEC);
	http->part = fcntl(d->part, F_DUPFD_CLOEXEC, 0);
	request = http->part < 0 ? NULL : json_deep_copy(d->request);
	json_object_set_new(request, "offset", json_integer(d->offset));
	return request;
}

/* RFC 8187. Every byte but letters, digits and dots is encoded. */
static int head_send(struct con_http *http, const char *path)
{
	const char *name = basename(path ? path : "");
	char text[3 * NAME_BYTES + 64], *end = stpcpy(text, "attachment; filename*=UTF-8''");

	for (size_t i = 0; name[i] && i < NAME_BYTES; i++) {
		const unsigned char c = (unsigned char)name[i];

		end += sprintf(end, isalnum(c) || c == '.' ? "%c" : "%%%02X", c);
	}
	return con_reply_begin(http,
			       &(struct con_reply){ .status = 200,
						    .type = "application/octet-stream",
						    .disposition = text },
			       NULL, NULL, (size_t)http->download.size);
}

int con_download_answer(struct con_http *http, json_t *reply)
{
	json_auto_t *answer = reply;
	const char *code = json_string_value(json_object_get(answer, "code"));
	struct con_download *d = &http->download;

	/* All parts come from one backup, even if a newer one appears. */
	json_object_set(d->request, "uuid", json_object_get(answer, "uuid"));
	json_object_set(d->request, "point", json_object_get(answer, "point"));
	if (code && !strcmp(code, "EINPROGRESS"))
		return CON_DOWNLOAD_ASK;
	if (!json_is_true(json_object_get(answer, "ok"))) {
		con_download_end(d);
		return d->offset ? -1
				 : con_reply_json(http, con_reply_status(answer), NULL,
						  json_incref(answer));
	}
	d->part_start = d->offset;
	d->part_end = d->offset + number(answer, "bytes");
	lws_set_timeout(http->wsi, PENDING_TIMEOUT_HTTP_CONTENT, STALLED_S);
	if (d->offset) {
		lws_callback_on_writable(http->wsi);
		return number(answer, "size") == d->size ? 0 : -1;
	}
	d->size = number(answer, "size");
	if (!d->size)
		con_download_end(d);
	return head_send(http, json_string_value(json_object_get(answer, "path")));
}

int con_download_more(struct con_http *http)
{
	struct con_download *d = &http->download;
	const ssize_t len = MIN(d->part_end - d->offset, CON_SEND_BYTES);
	const bool last = d->offset + len == d->size;
	unsigned char piece[LWS_PRE + CON_SEND_BYTES];

	if (http->asking)
		return 0;
	if (len <= 0)
		return CON_DOWNLOAD_ASK;
	if (pread(d->part, piece + LWS_PRE, (size_t)len, d->offset - d->part_start) != len ||
	    lws_write(http->wsi, piece + LWS_PRE, (size_t)len,
		      last ? LWS_WRITE_HTTP_FINAL : LWS_WRITE_HTTP) < len)
		return -1;
	d->offset += len;
	http->left_bytes -= (size_t)len;
	if (last) {
		con_download_end(d);
		return lws_http_transaction_completed(http->wsi) ? -1 : 0;
	}
	lws_set_timeout(http->wsi, PENDING_TIMEOUT_HTTP_CONTENT, STALLED_S);
	lws_callback_on_writable(http->wsi);
	return 0;
}

void con_download_end(struct con_download *d)
{
	if (d->request && d->part >= 0)
		close(d->part);
	json_decref(cl_steal_ptr(d->request));
}
