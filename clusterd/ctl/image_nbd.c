/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See image_nbd.h.  libnbd is loaded when it is needed: it brings libxml2 and ICU, which would slow every start of clusterctl. */
#include "clusterd/ctl/image_nbd.h"

#include <dlfcn.h>
#include <libnbd.h>
#include <stdio.h>

#include "common/cl_backup.h"

#define CALLS(X) \
	X(can_flush) X(can_zero) X(close) X(connect_systemd_socket_activation) X(connect_uri) X(create) X(flush) \
	X(get_error) X(get_size) X(is_read_only) X(pwrite) X(set_uri_allow_local_file) X(shutdown) X(zero)
#define DECLARE(name) __typeof__(nbd_##name) *name;
#define FIND(name)    &&(*(void **)&lib.name = dlsym(so, "nbd_" #name))

static struct {
	CALLS(DECLARE)
} lib;
static char error[400];

static bool load(void)
{
	void *so = dlopen("libnbd.so.0", RTLD_NOW);

	if (so CALLS(FIND))
		return true;
	snprintf(error, sizeof(error), "%s (package libnbd0)", dlerror());
	return false;
}

static struct nbd_handle *handle(struct ctl_image *image)
{
	return (struct nbd_handle *)image;
}

static bool went_well(int64_t result)
{
	if (result < 0)
		snprintf(error, sizeof(error), "%s", lib.get_error() ? lib.get_error() : "NBD failed");
	return result >= 0;
}

static bool connect_to(struct nbd_handle *nbd, const char *place)
{
	char *argv[] = { (char *)"qemu-nbd", (char *)"--format=qcow2", (char *)"--cache=writeback", (char *)place, NULL };

	if (place[0] == '/')
		return went_well(lib.connect_systemd_socket_activation(nbd, argv));
	/* The URI is root's own, and may name keys for TLS. */
	return went_well(lib.set_uri_allow_local_file(nbd, true)) && went_well(lib.connect_uri(nbd, place));
}

static bool takes(struct nbd_handle *nbd, uint64_t size_bytes)
{
	int64_t size = lib.get_size(nbd);

	if (!went_well(size))
		return false;
	if (lib.is_read_only(nbd))
		snprintf(error, sizeof(error), "the export is read-only");
	else if ((uint64_t)size < size_bytes)
		snprintf(error, sizeof(error), "the export has %lld bytes, and the disk has %llu", (long long)size, (unsigned long long)size_bytes);
	else
		return true;
	return false;
}

struct ctl_image *ctl_image_open(const char *place, uint64_t size_bytes)
{
	struct nbd_handle *nbd;

	if (!load())
		return NULL;
	nbd = lib.create();
	if (went_well(nbd ? 0 : -1) && connect_to(nbd, place) && takes(nbd, size_bytes))
		return (struct ctl_image *)nbd;
	lib.close(nbd);
	return NULL;
}

bool ctl_image_write(struct ctl_image *image, uint64_t offset_bytes, const void *data, uint32_t len_bytes)
{
	static char zeros[CL_BACKUP_DATA_MAX];

	if (!data && lib.can_zero(handle(image)) == 1)
		return went_well(lib.zero(handle(image), len_bytes, offset_bytes, 0));
	return went_well(lib.pwrite(handle(image), data ? data : zeros, len_bytes, offset_bytes, 0));
}

/* A server that knows no flush has no cache. */
bool ctl_image_flush(struct ctl_image *image)
{
	return lib.can_flush(handle(image)) == 0 || went_well(lib.flush(handle(image), 0));
}

void ctl_image_close(struct ctl_image *image)
{
	if (!image)
		return;
	(void)lib.shutdown(handle(image), 0);
	lib.close(handle(image));
}

const char *ctl_image_error(void)
{
	return error;
}
