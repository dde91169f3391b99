/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The stand-in's dirty log.  Memory from GUEST_END on is write-protected, as by KVM.  The code and
 * the stack below it cannot be: there, each page that has held data counts as changed whenever the
 * guest has run.
 */
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "tests/operations/native/kvm.h"

#define PAGE	     4096ul
#define RING_ENTRIES (RING_BYTES / sizeof(*ring))
#define RING_RESERVE (GUEST_END / PAGE + 1)

static const uint8_t *guest_ram;
static uint64_t filler_end;
static atomic_bool enabled;
static _Atomic uint64_t written[FILLER_END / PAGE / 64];
static struct kvm_dirty_gfn *ring;
static atomic_size_t ring_pushed, ring_freed;

static void protect(uint64_t address, uint64_t len_bytes, bool on)
{
	if (mprotect((void *)(uintptr_t)address, len_bytes, PROT_READ | (on ? 0 : PROT_WRITE)) < 0)
		abort();
}

void kvm_standin_log_init(const uint8_t *ram, uint64_t end)
{
	guest_ram = ram;
	filler_end = end;
}

void kvm_standin_log_enable(bool on)
{
	if (atomic_exchange(&enabled, on) != on && filler_end > GUEST_END)
		protect(GUEST_END, filler_end - GUEST_END, on);
}

static void used_pages_add(uint64_t *bitmap)
{
	static const uint8_t zeros[PAGE];
	static bool used[GUEST_END / PAGE];

	if (!kvm_standin_has_run())
		return;
	for (uint64_t page = GUEST_FIRST / PAGE; page < GUEST_END / PAGE; page++) {
		used[page] = used[page] || memcmp(guest_ram + page * PAGE, zeros, PAGE) != 0;
		bitmap[page / 64] |= (uint64_t)used[page] << page % 64;
	}
}

void kvm_standin_log_get(uint64_t *bitmap)
{
	used_pages_add(bitmap);
	for (size_t w = GUEST_END / PAGE / 64; w < filler_end / PAGE / 64; w++) {
		bitmap[w] = written[w] ? atomic_exchange(&written[w], 0) : 0;
		if (bitmap[w] && enabled)
			protect(w * 64 * PAGE, 64 * PAGE, true);
	}
}

static void ring_push(uint64_t page)
{
	struct kvm_dirty_gfn *gfn = &ring[ring_pushed++ % RING_ENTRIES];

	gfn->slot = 0;
	gfn->offset = page;
	__atomic_store_n(&gfn->flags, KVM_DIRTY_GFN_F_DIRTY, __ATOMIC_RELEASE);
}

/* The page is logged last, so that whoever protects it again comes after this thread. */
bool kvm_standin_log_fault(uint64_t address)
{
	const uint64_t page = address / PAGE;

	if (address < GUEST_END || address >= filler_end)
		return false;
	protect(page * PAGE, PAGE, false);
	if (ring)
		ring_push(page);
	else
		written[page / 64] |= 1ull << page % 64;
	return true;
}

void kvm_standin_ring_init(struct kvm_dirty_gfn *gfns)
{
	ring = gfns;
}

bool kvm_standin_ring_is_full(void)
{
	return ring_pushed - ring_freed >= RING_ENTRIES - RING_RESERVE;
}

void kvm_standin_ring_flush(void)
{
	uint64_t bitmap[GUEST_END / PAGE / 64] = { 0 };

	if (!ring || !enabled)
		return;
	used_pages_add(bitmap);
	for (uint64_t page = 0; page < GUEST_END / PAGE; page++)
		if (bitmap[page / 64] >> page % 64 & 1)
			ring_push(page);
}

int kvm_standin_ring_reset(void)
{
	int count = 0;

	for (; ring[ring_freed % RING_ENTRIES].flags & KVM_DIRTY_GFN_F_RESET; count++) {
		struct kvm_dirty_gfn *gfn = &ring[ring_freed % RING_ENTRIES];

		if (gfn->offset >= GUEST_END / PAGE && enabled)
			protect(gfn->offset * PAGE, PAGE, true);
		gfn->flags = 0;
		ring_freed++;
	}
	return count;
}
