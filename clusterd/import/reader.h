/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads a source piece by piece, and skips what is known to be zeros. Errors go to source->vm. */
#ifndef IMPORT_READER_H
#define IMPORT_READER_H

#include "clusterd/import/source.h"

struct reader {
	struct source *source;
	struct nbd_handle *nbd; /* to a qemu-nbd of our own, for the formats that QEMU reads */
};

/* reader_close() must follow, also after an error. */
int reader_open(struct reader *reader, struct source *source);
void reader_close(struct reader *reader);
int reader_read(struct reader *reader, void *data, size_t len_bytes, uint64_t offset);
/* At least this many bytes from offset on are zeros. */
uint64_t reader_zeros(struct reader *reader, uint64_t offset);
/* Of a view: 1 if its upper images define the range up to *ret_end, 0 if they do not, or -errno. */
int reader_has_data(struct reader *reader, uint64_t offset, uint64_t *ret_end);

#endif
