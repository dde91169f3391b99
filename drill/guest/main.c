/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writes stamps until the power button is pressed.  ../README.md lists the options. */
#include <stdio.h>
#include <string.h>

#include "drill/stamps/ram.h"
#include "drill/guest/ring.h"
#include "drill/guest/tiny.h"
#include "vmm/layout.h"

#define PAGE		4096u
#define PATTERN		0x200000u /* above the stack */
#define PATTERN_PAGES	256u
#define RESET_CONTROL	0xcf9u
#define READ_BACK_EVERY 16

static char command_line[2048];
static struct ring ring;
static struct ram ram;
static struct stamp stamp;
static char newest[LINE_BYTES] = "none"; /* the last stamp that the disk has confirmed */
static unsigned long long stamps;
static bool quiet; /* no stamps for now */

/* What follows `name` on the kernel command line, or "". */
static const char *option_text(const char *name)
{
	for (const char *at = command_line; *at; at++)
		if (!memcmp(at, name, strlen(name)))
			return at + strlen(name);
	return "";
}

static unsigned number_take(const char **text)
{
	unsigned value = 0;

	for (; **text >= '0' && **text <= '9'; ++*text)
		value = value * 10 + (unsigned)(**text - '0');
	return value;
}

static unsigned option(const char *name, unsigned otherwise)
{
	const char *text = option_text(name);

	return *text ? number_take(&text) : otherwise;
}

static uint64_t generation(void)
{
	return (uint64_t)in32(VMM_PORT_GENERATION + 4) << 32 | in32(VMM_PORT_GENERATION);
}

static bool load_answer(const char *line, char reply[LINE_BYTES])
{
	const char *argument = line + strlen("churn ");

	if (!memcmp(line, "churn ", 6))
		churn_set(number_take(&argument));
	else if (!memcmp(line, "spill ", 6))
		spill_set(number_take(&argument));
	else if (!memcmp(line, "reads ", 6))
		reads_set(number_take(&argument));
	else if (!memcmp(line, "quiet ", 6))
		quiet = number_take(&argument);
	else if (!memcmp(line, "flood ", 6))
		flood_add(number_take(&argument));
	else if (!memcmp(line, "print ", 6))
		text_show(argument);
	else if (memcmp(line, "load", 5) != 0)
		return false;
	load_tell(reply);
	return true;
}

bool request_answer(const char *line, char reply[LINE_BYTES])
{
	const bool follows = !memcmp(line, "follow", 7);

	if (load_answer(line, reply))
		return false;
	if (!memcmp(line, "reboot", 7))
		out8(RESET_CONTROL, 6);
	if (!memcmp(line, "stamp", 6))
		(void)sprintf(reply, "stamp %s\n", newest);
	else if (!memcmp(line, "tpm ", 4))
		tpm_command(line + 4, reply);
	else if (!memcmp(line, "secure", 7))
		(void)sprintf(reply, "secure %u\n", option("hf.secure=", 0));
	else if (!memcmp(line, "status", 7))
		(void)sprintf(
			reply,
			"status stamps=%llu generation=%llu ram_bad=%u read_bad=%u io_errors=%u\n",
			stamps, (unsigned long long)stamp.generation, ram.bad, ring.read_bad,
			ring.io_errors);
	else
		(void)sprintf(reply,
			      follows ? "following\n" : "error: one of stamp, follow, status\n");
	return follows;
}

void disk_waits(void)
{
	nic_poll();
	reads_step();
}

static void stamp_write(unsigned tell_every, bool reads_back)
{
	char boot[33], line[LINE_BYTES];
	uint64_t hash;

	ram_step(&ram, 1, 2);
	stamp.generation = generation();
	stamp.mono_ns = rough_ns(); /* the checker needs only the order */
	stamp.ram_hash = ram.sum;
	stamp.ram_bad = ram.bad;
	stamp.read_bad = ring.read_bad;
	hash = ring_append(&ring, &stamp);
	stamp_id_text(stamp.boot_id, boot);
	(void)sprintf(newest, "%llu %llu %s %llu 0 %016llx %016llx", (unsigned long long)stamp.seq,
		      (unsigned long long)stamp.generation, boot, (unsigned long long)stamp.mono_ns,
		      (unsigned long long)hash, (unsigned long long)stamp.ram_hash);
	(void)sprintf(line, "ack %s\n", newest);
	tcp_publish(line);
	if (tell_every && stamps % tell_every == 0)
		say("%s", line);
	stamps++;
	if (reads_back && hash % READ_BACK_EVERY == 0)
		ring_read_back(&ring);
}

static bool stamper_start(void)
{
	static uint64_t seen[PATTERN_PAGES];
	const uint64_t id[] = { __builtin_ia32_rdtsc(), generation() };
	const char *text = option_text("hf.ip=");
	uint8_t address[4] = { 0 };

	memcpy(stamp.boot_id, id, sizeof(id));
	if (ring_open(&ring, "", NULL, (uint64_t)option("hf.size_mib=", 0) << 20, stamp.boot_id) <
	    0) {
		say("stamper: no disk, or it holds something that is not ours\n");
		return false;
	}
	ram_init(&ram, (uint64_t *)PATTERN, seen, PATTERN_PAGES, ring.rng);
	for (unsigned i = 0; i < 4 && *text; i++, text++)
		address[i] = (uint8_t)number_take(&text);
	if ((address[0] || option("hf.group=", 0)) && nic_start()) {
		if (address[0])
			tcp_start(address);
		calls_start(option("hf.group=", 0), option("hf.member=", 0));
	}
	say("stamper: boot, %llu slots, last stamp %llu\n", (unsigned long long)ring.slots,
	    (unsigned long long)ring.last_seq);
	return true;
}

void guest_main(void)
{
	for (unsigned i = 0; i + 1 < sizeof(command_line) && (!i || command_line[i - 1]); i++)
		command_line[i] = (char)MMIO(8, VMM_GPA_CMDLINE + i);
	const unsigned interval_ms = option("hf.interval_ms=", 50);
	const unsigned tell_every = option("hf.tell_every=", 0);
	const bool idle = option("hf.idle=", 0), deaf = option("hf.deaf=", 0);
	const bool reads_back = option("hf.read_back=", 1), spins = option("hf.spin=", 0);
	const bool bursts = option("hf.bursts=", 0);

	interrupts_init();
	disks_scan();
	/* Memory that a migration has to copy. */
	for (unsigned at = 0, end = option("hf.ram_mib=", 0) << 20; at < end; at += PAGE)
		MMIO(32, FILLER + at) = at + 1;
	noise_fill(option("hf.noise_mib=", 0));
	say("guest: ready, with a disk of %u sectors\n",
	    n_disks ? MMIO(32, disks[0].bar + DEVICE_CONFIG) : 0);
	if (!idle && !stamper_start())
		power_off();
	for (;;) {
		nic_poll();
		if (!deaf && power_button_pressed()) {
			say("guest: power button\n");
			power_off();
		} else if (!idle && timer_expired()) {
			const uint64_t begin_ns = rough_ns();
			const bool ticks = !burst_is_between_ticks();

			if (!quiet)
				stamp_write(ticks ? tell_every : 0, reads_back);
			if (ticks) {
				tcp_tick(interval_ms);
				calls_tick(interval_ms);
			}
			if (ticks && bursts)
				burst_listen();
			timer_set(burst_pause_ns(rough_ns() - begin_ns, interval_ms * 1000000));
		} else if (spins) {
			for (volatile unsigned i = 0; i < 1000000; i++)
				continue;
		} else if (!load_step()) {
			interrupt_wait();
		}
	}
}
