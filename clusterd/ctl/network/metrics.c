/* SPDX-License-Identifier: GPL-2.0-or-later */
/* This node's networks for Prometheus. */
#include <string.h>

#include "clusterd/ctl/metrics.h"
#include "clusterd/ctl/network/network.h"

static const json_t *here(const json_t *object)
{
	return json_array_get(json_object_get(object, "nodes"), 0);
}

void ctl_network_metrics_print(FILE *out, const json_t *reply)
{
	json_auto_t *objects = json_array();
	const json_t *ports = json_object_get(reply, "ports"), *item, *uplink;
	size_t i, k;

	json_array_extend(objects, json_object_get(reply, "objects"));
	json_array_extend(objects, json_object_get(reply, "bridges"));
	ctl_metric_begin(out, "holdfast_network_up",
			 "Whether a bridge, switch or network works on this node.", "gauge");
	json_array_foreach(objects, i,
			   item) if (here(item) && !core_list_has("unknown no-uplink",
								  ctl_text(here(item), "state")))
		fprintf(out, "holdfast_network_up{kind=\"%s\",name=\"%s\"} %d\n",
			ctl_text(item, "kind"), ctl_text(item, "name"),
			!strcmp(ctl_text(here(item), "state"), "up"));
	ctl_metric_begin(out, "holdfast_uplink_up",
			 "Whether an uplink or team member can carry traffic.", "gauge");
	json_array_foreach(objects, i, item) json_array_foreach(
		json_object_get(here(item), "uplinks"), k,
		uplink) if (core_list_has("switch bridge", ctl_text(item, "kind")) &&
			    cl_name_valid(ctl_text(uplink, "name")))
		fprintf(out, "holdfast_uplink_up{switch=\"%s\",uplink=\"%s\"} %d\n",
			ctl_text(item, "name"), ctl_text(uplink, "name"),
			core_list_has("up active standby", ctl_text(uplink, "state")));
	ctl_metric_begin(out, "holdfast_nic_connected",
			 "Whether a VM's NIC is connected to its network.", "gauge");
	json_array_foreach(ports, i, item) fprintf(
		out, "holdfast_nic_connected{vm=\"%s\",nic=\"%lld\"} %d\n", ctl_text(item, "vm"),
		ctl_number(item, "nic"), json_is_true(json_object_get(item, "connected")));
	ctl_metric_begin(out, "holdfast_nic_blocked_frames_total",
			 "Frames that a NIC's guards or ACL have dropped.", "counter");
	json_array_foreach(ports, i, item) fprintf(
		out, "holdfast_nic_blocked_frames_total{vm=\"%s\",nic=\"%lld\"} %lld\n",
		ctl_text(item, "vm"), ctl_number(item, "nic"), ctl_number(item, "blocked_frames"));
}

void ctl_storage_metrics_print(FILE *out, const json_t *reply)
{
	const json_t *item;

	ctl_metric_begin(
		out, "holdfast_storage_connected",
		"Whether this node has all sessions of an iSCSI target, or has a share mounted.",
		"gauge");
	for (size_t i = 0; (item = json_array_get(json_object_get(reply, "objects"), i)); i++)
		fprintf(out, "holdfast_storage_connected{kind=\"%s\",name=\"%s\"} %d\n",
			ctl_text(item, "kind"), ctl_text(item, "name"),
			ctl_is(here(item), "state", "up"));
}
