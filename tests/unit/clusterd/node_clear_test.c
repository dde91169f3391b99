/* SPDX-License-Identifier: GPL-2.0-or-later */
/* cd_node_clear() on a node whose vmm waits for I/O that a path map has queued. */
#include <errno.h>
#include <stdlib.h>

#include "clusterd/vms/service.h"
#include "clusterd/vms/vmproc.h"
#include "clusterd/volumes/csvd.h"
#include "csv/lun/map.h"
#include "tests/unit/unit.h"

static struct node {
	bool killed, resources_stopped, map_down, map_removed;
	int vmm_error; /* it remains when the I/O has failed */
} node;
static char error[200];

int cd_vmprocs_kill_all(int timeout_ms)
{
	node.killed = true;
	if (node.vmm_error)
		return node.vmm_error;
	return node.map_down ? 0 : -ETIMEDOUT;
}

int cd_services_end(char *left, size_t cap_bytes)
{
	left[0] = '\0';
	node.resources_stopped = true;
	return 0;
}

int cd_csvd_kill(int timeout_ms)
{
	return 0;
}

int csv_map_list(struct csv_map_info **ret_infos, size_t *ret_n)
{
	*ret_infos = calloc(1, sizeof(**ret_infos));
	*ret_n = !node.map_removed;
	return *ret_infos ? 0 : -ENOMEM;
}

int csv_map_down(const char *name)
{
	/* Neither a guest nor a resource may see the I/O errors. */
	CU_ASSERT(node.killed && node.resources_stopped);
	node.map_down = true;
	return 0;
}

int csv_map_remove(const char *name, bool force)
{
	node.map_removed = true;
	return 0;
}

static void fenced_node_fails_the_io(void)
{
	node = (struct node){ 0 };
	CU_ASSERT_EQUAL(cd_node_clear(true, error, sizeof(error)), 0);
	CU_ASSERT(node.map_removed);
}

static void unfenced_node_gives_no_proof(void)
{
	node = (struct node){ 0 };
	CU_ASSERT_EQUAL(cd_node_clear(false, error, sizeof(error)), -ETIMEDOUT);
	CU_ASSERT(!node.map_down);
}

static void remaining_vmm_is_reported(void)
{
	node = (struct node){ .vmm_error = -ETIMEDOUT };
	CU_ASSERT_EQUAL(cd_node_clear(true, error, sizeof(error)), -ETIMEDOUT);
	node = (struct node){ .vmm_error = -EMFILE };
	CU_ASSERT_EQUAL(cd_node_clear(true, error, sizeof(error)), -EMFILE);
	CU_ASSERT(!node.map_down);
}

UNIT_MAIN("clearing a node", { "a fenced node fails the I/O", fenced_node_fails_the_io },
	  { "an unfenced node gives no proof", unfenced_node_gives_no_proof },
	  { "a remaining vmm is reported", remaining_vmm_is_reported })
