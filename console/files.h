/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The files that a browser loads, read once at the start: what is not in the list cannot be asked for, whatever the path says.
 */
#ifndef CON_FILES_H
#define CON_FILES_H

#include <stddef.h>

#define CON_FILES_MAX 512u
#define CON_FILE_MAX  (2u * 1000u * 1000u)

struct con_file {
	char path[128];	  /* as in the address: "/app.js" */
	const char *type; /* for Content-Type */
	char etag[20];	  /* with its quotes */
	char *data;
	size_t len_bytes;
};

struct con_files {
	unsigned count;
	struct con_file list[CON_FILES_MAX];
};

/*
 * Adds the regular files of a folder whose ending is known, as prefix/NAME.  0 or -errno with a sentence; -ENOENT: no such
 * folder, or nothing in it.
 */
int con_files_add(struct con_files *files, const char *folder, const char *prefix, char *error, size_t cap_bytes);
/* Gives the file another content, which is taken over, and the ETag of that content. */
void con_file_replace(struct con_file *file, char *data, size_t len_bytes);
/* Makes a CommonJS module one that a browser can import: a function that pages/terminal.js calls.  0 or -ENOMEM. */
int con_file_wrap(struct con_file *file);
/* "/" is the start page; NULL: there is no such file. */
const struct con_file *con_file_find(const struct con_files *files, const char *path);

#endif
