/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A record on disk that explains a reset by the guard after the next boot.
 *
 * The guard must never wait for a disk before a reset. So a thread writes the record as soon as the
 * lease ends, and the record is cleared if the service stops in time. It holds the boot ID, and is
 * written through the link DIR/reset-record; without that link nothing is written.
 */
#ifndef SERVICES_RESET_RECORD_H
#define SERVICES_RESET_RECORD_H

#include <pthread.h>
#include <stdbool.h>

struct reset_record {
	bool begun, joinable;
	pthread_t writer;
	char path[544];
};

/* Does not block. Only the first call has an effect. */
void reset_record_begin(struct reset_record *record, const char *dir);
/* May block: call it only after the service has stopped. */
void reset_record_clear(struct reset_record *record);

#endif
