/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What `status` answers. */
#include "vmm/control/control_int.h"

#include <limits.h>
#include <string.h>

#include "common/cl_meters.h"
#include "common/cl_time.h"
#include "vmm/control/agent.h"
#include "vmm/cpu/guard.h"
#include "vmm/sandbox/rundir.h"
#include "vmm/vm_config.h"
#include "vmm/migration/demand.h"
#include "vmm/vmm.h"

static const char *phase_name(enum move_phase phase)
{
	switch (phase) {
	case MOVE_NONE:
		return "none";
	case MOVE_CONNECTING:
		return "connecting";
	case MOVE_COPYING:
		return "copying";
	case MOVE_SWITCHING:
		return "switching";
	case MOVE_SWITCHED:
		return "switched";
	case MOVE_READY:
		return "ready";
	case MOVE_DONE:
		return "done";
	case MOVE_FAILED:
		return "failed";
	}
	return "?";
}

static json_t *move_json(struct vmm_control *c)
{
	const struct vmm_send_stats *s = &c->sent;
	const struct vmm_recv_stats *r = &c->received;
	json_t *o = json_object();

	json_object_set_new(o, "phase", json_string(phase_name(c->phase)));
	json_object_set_new(o, "role", json_string(c->outgoing ? "source" : "destination"));
#define NUM(key, value) json_object_set_new(o, key, json_integer((json_int_t)(value)))
	if (c->outgoing) {
		NUM("round", s->round);
		NUM("sent", s->sent_bytes);
		NUM("remaining", s->remaining_bytes);
		NUM("data_pages", s->data_pages);
		NUM("lent_pages", s->lent_pages);
		NUM("eta_ms", s->eta_us / 1000);
		NUM("zero_pages", s->zero_pages);
		NUM("dirty_bps", s->dirty_bps);
		NUM("bandwidth_bps", s->bandwidth_bps);
		NUM("est_downtime_ms", s->est_downtime_us / 1000);
		NUM("throttle_pct", s->throttle_pct);
		NUM("final_pages", s->final_pages);
		NUM("state_bytes", s->state_bytes);
		NUM("state_us", s->state_us);
		NUM("pause_us", s->pause_us);
		NUM("final_us", s->final_us);
		NUM("peer_load_us", s->peer_load_us);
		NUM("total_ms", s->total_us / 1000);
		if (s->ready_ns)
			NUM("downtime_us", (s->ready_ns - s->paused_ns) / 1000);
		if (s->sent_ns)
			NUM("switch_us", (s->sent_ns - s->paused_ns) / 1000);
	} else {
		NUM("received", r->received_bytes);
		NUM("rounds", r->rounds);
		NUM("data_pages", r->data_pages);
		NUM("zero_pages", r->zero_pages);
		if (r->end_ns) {
			NUM("receive_us", (r->end_ns - r->begin_ns) / 1000);
			NUM("total_ms", (r->end_ns - r->begin_ns) / 1000000);
		}
		NUM("load_us", r->load_us);
		NUM("stopped_at_end_us", r->age_ns / 1000);
		NUM("wait_us", c->waited_us);
		NUM("disks_open_us", c->opened_us);
		NUM("disks_held_us", c->held_us);
		NUM("downtime_us", c->stopped_us);
	}
#undef NUM
	if (c->error)
		json_object_set_new(o, "error", json_string(c->error));
	return o;
}

/* A disk that has not answered for a while is what an operator looks for first. */
static json_t *disks_json(struct vmm *vm, uint64_t now_ms)
{
	static const char *const names[] = { "closed", "open", "blocked", "fenced" };
	static const char *const ops[] = { "read", "write", "flush" };
	char name[CL_NAME_MAX + PATH_MAX];
	json_t *a = json_array();
	uint32_t iops, mbps;

	pthread_mutex_lock(&vm->dev_lock);
	for (unsigned i = 0; i < vm->n_disks; i++) {
		const struct vmm_disk *d = vmm_disk_io(vm->disks[i]), *failed = NULL;
		uint64_t errors = 0;
		json_t *o;

		if (vm->disks[i]->empty)
			continue;
		for (const struct vmm_disk *layer = vm->disks[i]; layer; layer = layer->parent) {
			errors += vmm_disk_io(layer)->errors;
			failed = errors && !failed ? vmm_disk_io(layer) : failed;
		}
		o = json_pack("{s:s, s:s, s:I, s:i, s:I, s:I}", "name",
				      vmm_disk_name(vm, i, name, sizeof(name)), "state",
				      d->no_space ? "no-space" : names[d->state], "size",
				      (json_int_t)vm->disks[i]->size_bytes, "in_flight", (int)d->in_flight,
				      "waiting_ms",
				      (json_int_t)(d->in_flight ? now_ms - d->oldest_ms : 0),
				      "errors", (json_int_t)errors);

		if (failed)
			json_object_set_new(o, "last_error",
					    json_pack("{s:s, s:s, s:I}", "error",
						      strerror(failed->error), "op", ops[failed->error_op <= VMM_DISK_FLUSH ? failed->error_op : VMM_DISK_WRITE],
						      "sector",
						      (json_int_t)(failed->error_offset_bytes / 512)));
		if (d->readonly)
			json_object_set_new(o, "readonly", json_true());
		if (vm->disks[i]->gate) {
			vmm_disk_limit_get(vm, i, &iops, &mbps);
			json_object_update_new(o, json_pack("{s:I, s:I}", "iops", (json_int_t)iops, "mbps", (json_int_t)mbps));
		}
		json_array_append_new(a, o);
	}
	pthread_mutex_unlock(&vm->dev_lock);
	return a;
}

/* In bytes; what the guest does not say is null. */
static json_t *memory_json(struct vmm *vm, uint64_t now_ms)
{
	struct cl_memory m;
	json_t *o, *guest;

	vmm_memory_used(vm, &m);
	o = json_pack("{s:I, s:I, s:I, s:I}", "size", (json_int_t)m.size, "used", (json_int_t)m.used, "returned",
		      (json_int_t)m.returned, "untouched", (json_int_t)(m.size - m.used - m.returned));
	if (m.paged)
		json_object_set_new(o, "paged", json_integer((json_int_t)m.paged));
	if (!vm->config->balloon)
		return o;
	json_object_set_new(o, "balloon", json_integer((json_int_t)m.balloon));
	json_object_set_new(o, "balloon_target", json_integer((json_int_t)m.target));
	if (!m.guest_at_ms)
		return o;
	guest = json_pack("{s:I}", "age_ms", (json_int_t)(now_ms - m.guest_at_ms));
	for (unsigned i = 0; i < 3; i++) {
		static const char *const names[] = { "total", "free", "available" };
		uint64_t v = i == 0 ? m.guest_total : i == 1 ? m.guest_free : m.guest_available;

		json_object_set_new(guest, names[i], v > INT64_MAX ? json_null() : json_integer((json_int_t)v));
	}
	json_object_set_new(o, "guest", guest);
	return o;
}

json_t *vmm_status_json(struct vmm_control *c)
{
	struct vmm *vm = c->vm;
	const enum vmm_state state = vmm_state_get(vm);
	json_t *o = json_object();
	bool waits;
	uint64_t now_ms = cl_now_ms(), unread = vmm_demand_left(c->restore.demand, &waits);
	char text[400];

	json_object_set_new(o, "name", json_string(vm->config->name));
	json_object_set_new(o, "state", json_string(vmm_state_name(state)));
	json_object_set_new(o, "generation", json_integer((json_int_t)vm->generation));
	json_object_set_new(o, "uptime_ms", json_integer((json_int_t)(now_ms - vm->started_ms)));
	json_object_set_new(o, "pid", json_integer(vm->run_dir->pid));
	if (vmm_config_has_pc_clocks(vm->config))
		json_object_set_new(o, "clock_offset_s", json_integer(vmm_clock_offset_s(vm)));
	if (vm->guard) {
		json_object_set_new(o, "frozen", json_boolean(vmm_frozen(vm)));
		json_object_set_new(o, "lease_ms",
				    json_integer((json_int_t)vmm_guard_left_ms(vm->guard)));
	}
	/* A device may wait for a page under its lock. */
	if (unread) {
		json_object_set_new(o, "unread", json_pack("{s:I s:b}", "bytes", (json_int_t)unread, "waits", waits));
	} else {
		if (vmm_no_space(vm, text, sizeof(text)))
			json_object_set_new(o, "stalled", json_string(text));
		else if (vmm_storage_wait(vm, text, sizeof(text)))
			json_object_set_new(o, "storage_wait", json_string(text));
		json_object_set_new(o, "disks", disks_json(vm, now_ms));
		json_object_set_new(o, "memory", memory_json(vm, now_ms));
	}
	json_object_set_new(o, "boot", vmm_boot_json(c));
	if (state == VMM_RUNNING || state == VMM_PAUSED)
		vmm_firmware_put(c, o);
	json_object_set_new(o, "agent", vmm_agent_status(c->agent));
	json_object_set_new(o, "tolerance", vmm_primary_json(c));
	pthread_mutex_lock(&vm->run_lock);
	json_object_set_new(o, "panicked", json_boolean(vm->crashed));
	pthread_mutex_unlock(&vm->run_lock);
	pthread_mutex_lock(&c->lock);
	if (c->waits[0])
		json_object_set_new(o, "waits", json_string(c->waits));
	if (c->phase != MOVE_NONE)
		json_object_set_new(o, "migration", move_json(c));
	if (c->disk_move.state != DISK_MOVE_NONE)
		json_object_set_new(o, "disk_move", vmm_disk_move_json(c));
	if (c->running == JOB_MERGE)
		json_object_set_new(o, "merge", vmm_merge_json(c));
	pthread_mutex_unlock(&c->lock);
	return o;
}
