/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What this node has found out and the others must know: VMs that ended or have trouble, a lost key, a LUN that does not
 * answer, little room.  A note is proposed again until it is committed.
 */
#include <string.h>

#include "clusterd/core/internal.h"
#include "clusterd/replica/replica_int.h"

void replica_notes_propose(struct replica *r)
{
	uint16_t i;

	if (core_nodes_out(&r->st) & CORE_NODE_BIT(r->self))
		return; /* who was taken out has nothing to say */
	for (i = 0; i < REPLICA_NOTES_MAX; i++) {
		struct replica_note *note = &r->notes[i];

		if (!note->used || note->cookie)
			continue;
		if (log_propose(&r->log, r->now_ms, r->next_cookie, 0, note->bytes, note->len_bytes))
			return;
		note->cookie = r->next_cookie++;
	}
}

static void note_add(struct replica *r, struct core_command *cmd)
{
	uint16_t i;
	long len;

	for (i = 0; i < REPLICA_NOTES_MAX; i++) {
		struct replica_note *note = &r->notes[i];

		if (note->used)
			continue;
		cmd->wall_ms = r->wall_ms;
		cmd->tagged = r->st.level >= CORE_LEVEL_R3;
		len = core_command_encode(cmd, note->bytes, sizeof(note->bytes));
		if (len <= 0)
			return;
		note->len_bytes = (uint32_t)len;
		note->cookie = 0;
		note->ended = cmd->kind == CORE_CMD_VM_EXIT ? cmd->generation : 0;
		note->vm = core_name_hash(cmd->name);
		note->used = true;
		return;
	}
	/* Full: the next HELLO's report tells it all. */
	replica_hello_anew(r);
}

/* Reported until the log has it: a restarted clusterd may see something else than the one before reported. */
void replica_space_say(struct replica *r)
{
	static const uint8_t reasons[] = { CORE_WHY_NONE, CORE_WHY_SPACE_LOW, CORE_WHY_SPACE_NONE };
	const struct core_node *n = &r->st.nodes[r->self];
	struct core_command *cmd;

	if (!r->space_known || r->st.level < CORE_LEVEL_R2 || n->state == CORE_NODE_UNUSED ||
	    n->space.reason == reasons[r->space] ||
	    (r->space_ms && r->now_ms - r->space_ms < REPLICA_AGAIN_MS))
		return;
	r->space_ms = r->now_ms;
	cmd = replica_report(r, CORE_CMD_SPACE);
	cmd->space = r->space;
	cmd->used_percent = r->space_used_percent;
	cmd->free_mib = r->space_free_mib;
	note_add(r, cmd);
}

static bool certs_equal(const struct core_certs *a, const struct core_certs *b)
{
	return a->end_s == b->end_s && a->ca_end_s == b->ca_end_s && a->ca_key == b->ca_key && a->soon == b->soon;
}

void replica_certs_say(struct replica *r)
{
	const struct core_node *n = &r->st.nodes[r->self];
	struct core_command *cmd;

	if (!r->certs_known || r->st.level < CORE_LEVEL_R2 || n->state == CORE_NODE_UNUSED ||
	    certs_equal(&n->certs, &r->certs) || (r->certs_ms && r->now_ms - r->certs_ms < REPLICA_AGAIN_MS))
		return;
	r->certs_ms = r->now_ms;
	cmd = replica_report(r, CORE_CMD_CERTS);
	cmd->certs = r->certs;
	note_add(r, cmd);
}

void replica_certs(struct replica *r, uint64_t now_ms, const struct core_certs *certs)
{
	r->now_ms = now_ms;
	r->certs_known = true;
	r->certs = *certs;
}

void replica_processor_say(struct replica *r)
{
	const struct core_node *n = &r->st.nodes[r->self];
	const uint8_t smm = r->st.level >= CORE_LEVEL_R5 ? r->smm : CORE_NODE_SMM_UNKNOWN;
	struct core_command *cmd;

	if (!r->cpu.vendor || r->st.level < CORE_LEVEL_R2 || n->state == CORE_NODE_UNUSED ||
	    (cl_cpu_equal(&n->cpu, &r->cpu) && n->smm == smm) || (r->cpu_ms && r->now_ms - r->cpu_ms < REPLICA_AGAIN_MS))
		return;
	r->cpu_ms = r->now_ms;
	cmd = replica_report(r, CORE_CMD_PROCESSOR);
	cmd->cpu = r->cpu;
	cmd->smm = smm;
	note_add(r, cmd);
}

void replica_processor(struct replica *r, uint64_t now_ms, const struct cl_cpu *cpu, enum core_node_smm smm)
{
	r->now_ms = now_ms;
	r->cpu = *cpu;
	r->smm = (uint8_t)smm;
}

bool replica_end_is_noted(const struct replica *r, const struct core_effect *fx)
{
	uint64_t vm = core_name_hash(r->st.vms[fx->vm].config.name);
	uint16_t i;

	for (i = 0; i < REPLICA_NOTES_MAX; i++)
		if (r->notes[i].used && r->notes[i].ended == fx->generation && r->notes[i].vm == vm)
			return true;
	return false;
}

void replica_vm_exit(struct replica *r, uint64_t now_ms, const char *name, uint64_t generation,
		     enum core_exit exit, const char *text)
{
	struct core_command *cmd;

	r->now_ms = now_ms;
	if (replica_start_is_out(r, name, generation))
		return;
	cmd = replica_report(r, CORE_CMD_VM_EXIT);
	cmd->incarnation = r->st.nodes[r->self].incarnation;
	cmd->generation = generation;
	cmd->exit = (uint8_t)exit;
	if (r->st.level >= CORE_LEVEL_R2)
		core_str_copy(cmd->text, sizeof(cmd->text), text);
	core_str_copy(cmd->name, sizeof(cmd->name), name);
	note_add(r, cmd);
	if (log_is_open(&r->log))
		replica_notes_propose(r);
}

void replica_service_failed(struct replica *r, uint64_t now_ms, const char *name, uint64_t generation, const char *text)
{
	const struct core_service *s = core_service_find(&r->st, name);
	struct core_command *cmd;
	uint64_t *said_ms;

	r->now_ms = now_ms;
	if (!s || !log_is_open(&r->log))
		return;
	said_ms = &r->service_ms[s - r->st.services];
	if (*said_ms && now_ms - *said_ms < REPLICA_AGAIN_MS)
		return;
	*said_ms = now_ms;
	cmd = replica_report(r, CORE_CMD_SERVICE_FAILED);
	cmd->incarnation = r->st.nodes[r->self].incarnation;
	cmd->generation = generation;
	core_str_copy(cmd->name, sizeof(cmd->name), name);
	core_str_copy(cmd->text, sizeof(cmd->text), text);
	note_add(r, cmd);
	replica_notes_propose(r);
}

/* NULL: the cluster is below `level`, from which its log knows this trouble. */
static struct core_command *trouble_begin(struct replica *r, uint64_t now_ms, enum core_trouble trouble, uint32_t level)
{
	struct core_command *cmd = replica_fresh(r);

	r->now_ms = now_ms;
	cmd->trouble = (uint8_t)trouble;
	return r->st.level < level ? NULL : cmd;
}

static void trouble_note(struct replica *r, struct core_command *cmd, const char *name, uint64_t generation)
{
	cmd->kind = CORE_CMD_VM_TROUBLE;
	cmd->node = r->self;
	cmd->incarnation = r->st.nodes[r->self].incarnation;
	cmd->generation = generation;
	core_str_copy(cmd->name, sizeof(cmd->name), name);
	note_add(r, cmd);
	if (log_is_open(&r->log))
		replica_notes_propose(r);
}

void replica_vm_trouble(struct replica *r, uint64_t now_ms, const char *name, uint64_t generation,
			enum core_trouble trouble, const char *text)
{
	struct core_command *cmd = trouble_begin(r, now_ms, trouble, trouble == CORE_TROUBLE_STORAGE ? CORE_LEVEL_R3 : CORE_LEVEL_R2);

	if (!cmd)
		return;
	core_str_copy(cmd->text, sizeof(cmd->text), text);
	trouble_note(r, cmd, name, generation);
}

void replica_vm_boot(struct replica *r, uint64_t now_ms, const char *name, uint64_t generation, struct cl_boot boot)
{
	struct core_command *cmd = trouble_begin(r, now_ms, CORE_TROUBLE_BOOT, CORE_LEVEL_R5);

	if (!cmd)
		return;
	cmd->boot = boot;
	trouble_note(r, cmd, name, generation);
}

void replica_vm_smm(struct replica *r, uint64_t now_ms, const char *name, uint64_t generation, uint8_t seen)
{
	struct core_command *cmd = trouble_begin(r, now_ms, CORE_TROUBLE_SMM, CORE_LEVEL_R5);

	if (!cmd)
		return;
	cmd->smm = seen;
	trouble_note(r, cmd, name, generation);
}

void replica_thawed(struct replica *r, uint64_t now_ms, uint64_t for_ms, const char *text)
{
	struct core_command *cmd = replica_fresh(r);

	r->now_ms = now_ms;
	if (r->st.level < CORE_LEVEL_R5)
		return;
	cmd->kind = CORE_CMD_THAWED;
	cmd->node = r->self;
	cmd->delta_ms = for_ms < UINT32_MAX ? (uint32_t)for_ms : UINT32_MAX;
	core_str_copy(cmd->text, CORE_CAUSE_MAX, text);
	note_add(r, cmd);
}

/* volume "": it has ended its VMs for good, because it was asked to. */
void replica_over_say(struct replica *r, const char *volume)
{
	struct core_command *cmd = replica_report(r, CORE_CMD_KEY_LOST);

	cmd->incarnation = r->st.nodes[r->self].incarnation;
	core_str_copy(cmd->name, sizeof(cmd->name), volume);
	note_add(r, cmd);
	if (log_is_open(&r->log))
		replica_notes_propose(r);
}

void replica_key_lost(struct replica *r, uint64_t now_ms, const char *volume)
{
	const struct core_volume *v = core_volume_find(&r->st, volume, NULL);

	r->now_ms = now_ms;
	/* This node has removed it itself, to let go of the volume. */
	if ((!v || core_volume_unregisters(&r->st, v)) && !CORE_MUTANT(174))
		return;
	r->key_gone = true;
	replica_freeze(r, "this node's registration or the reservation is gone");
	replica_over_say(r, volume);
}

/* A clusterd that has not seen the LUN answer since its start may have started during an outage. */
static bool silence_spans_outage(const struct replica *r, uint16_t volume, uint64_t silent_ms)
{
	if (!r->key_seen_ms[volume] && !CORE_MUTANT(1157))
		return true;
	if (CORE_MUTANT(1187) && !r->alone_since_ms)
		return false;
	return r->now_ms - r->epoch_ms <= silent_ms;
}

/* Reports whether the volume's LUN answers, if the log says otherwise; and once more if the silence has outlasted a loss of the majority. */
static void storage_say(struct replica *r, const char *volume, uint64_t silent_ms, bool redirects)
{
	const bool mute = silent_ms != 0;
	struct core_command *cmd;
	const struct core_volume *v;
	bool reconnects;
	uint16_t index;

	v = core_volume_find(&r->st, volume, &index);
	reconnects = v && mute && r->st.level >= CORE_LEVEL_R5 && silence_spans_outage(r, index, silent_ms);
	if (!v || r->st.level < CORE_LEVEL_R2 ||
	    !((v->attached | v->registered) & CORE_NODE_BIT(r->self)) ||
	    (!!(v->mute & CORE_NODE_BIT(r->self)) == mute && !(reconnects && r->storage_ms[index] <= r->epoch_ms)) || !log_is_open(&r->log) ||
	    (r->storage_ms[index] && r->now_ms - r->storage_ms[index] < REPLICA_AGAIN_MS))
		return;
	r->storage_ms[index] = r->now_ms;
	cmd = replica_report(r, CORE_CMD_STORAGE);
	cmd->incarnation = r->st.nodes[r->self].incarnation;
	cmd->force = mute;
	cmd->redirects = redirects && r->st.level >= CORE_LEVEL_R3;
	cmd->reconnects = reconnects;
	core_str_copy(cmd->name, sizeof(cmd->name), volume);
	note_add(r, cmd);
	replica_notes_propose(r);
}

void replica_space(struct replica *r, uint64_t now_ms, enum core_space space, uint8_t used_percent,
		   uint32_t free_mib)
{
	r->now_ms = now_ms;
	r->space_known = true;
	r->space = (uint8_t)space;
	r->space_used_percent = used_percent;
	r->space_free_mib = free_mib;
}

void replica_key_seen(struct replica *r, uint64_t now_ms, const char *volume, uint64_t looked_ms)
{
	uint16_t index;

	r->now_ms = now_ms;
	if (CORE_MUTANT(1171))
		looked_ms = now_ms;
	if (core_volume_find(&r->st, volume, &index) && looked_ms > r->key_seen_ms[index])
		r->key_seen_ms[index] = looked_ms;
	storage_say(r, volume, 0, false);
}

void replica_watchdog(struct replica *r, uint64_t now_ms, uint16_t volume, uint64_t generation)
{
	const struct core_volume *v = &r->st.volumes[volume];
	const struct core_node *n = &r->st.nodes[r->self];
	struct core_command *cmd;

	r->now_ms = now_ms;
	if (r->st.level < CORE_LEVEL_R2 || v->armed[r->self] == generation || n->doomed || !r->hello_done ||
	    !(v->registered & CORE_NODE_BIT(r->self)) || !log_is_open(&r->log) ||
	    (r->watchdog_ms[volume] && now_ms - r->watchdog_ms[volume] < REPLICA_AGAIN_MS))
		return;
	r->watchdog_ms[volume] = now_ms;
	cmd = replica_report(r, CORE_CMD_WATCHDOG);
	cmd->incarnation = n->incarnation;
	cmd->generation = generation;
	core_str_copy(cmd->name, sizeof(cmd->name), v->name);
	note_add(r, cmd);
}

void replica_storage_mute(struct replica *r, uint64_t now_ms, const char *volume, uint64_t for_ms, bool redirects)
{
	r->now_ms = now_ms;
	if (for_ms >= core_outage_report_ms(&r->st))
		storage_say(r, volume, for_ms, redirects);
}

bool replica_csvd_lost(struct replica *r, uint64_t now_ms)
{
	struct core_command *cmd = replica_fresh(r);

	r->now_ms = now_ms;
	memset(r->told, 0, sizeof(r->told));
	r->told_nodes = 0;
	if (memcmp(r->st.nodes[r->self].boot_id, r->boot_id, sizeof(r->boot_id)) != 0)
		return false;
	cmd->kind = CORE_CMD_CSVD_LOST;
	cmd->node = r->self;
	cmd->incarnation = r->st.nodes[r->self].incarnation;
	note_add(r, cmd);
	if (log_is_open(&r->log))
		replica_notes_propose(r);
	return true;
}
