/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Where the guest's memory is in the guest, as KVM knows it.  All of it stays where it is but the framebuffer, the firmware, SMRAM
 * and the VGA's window.
 *
 * A vCPU in system management mode has a second address space, with a slot for each whole region.  If SMRAM or the window can go away,
 * low RAM of the normal address space is cut into pieces from the start, because KVM cannot split a slot under running vCPUs:
 *
 *   0        0x30000    0x50000   0xa0000   0xc0000               end of low RAM
 *   | below  | SMBASE   | above   | window  | slot 0 ...   | TSEG |
 *
 * Without SMM, "below" reaches to the window, and slot 0 to the end.
 */
#include <errno.h>
#include <linux/kvm.h>
#include <string.h>
#include <sys/ioctl.h>

#include "common/cl_log.h"
#include "vmm/machine.h"

#define SMM_SPACE     (1u << 16) /* in a slot's number */
#define SLOT_0_OFFSET (VMM_GPA_VGA + VMM_VGA_BYTES)

enum { PIECE_BELOW = VMM_SMRAMS, PIECE_ABOVE, PIECE_WINDOW, PIECES };
_Static_assert(VMM_MEM_REGIONS_MAX + PIECES == VMM_MEM_SLOTS, "a slot for each piece");

/* A part of a region. */
struct slot {
	unsigned number, region;
	uint64_t offset, len_bytes;
};

bool vmm_mem_seen(const struct vmm *vm, unsigned region)
{
	const struct vmm_mem_region *m = &vm->mem.regions[region];

	return m->video ? vm->video_gpa != 0 : m->dimms ? vm->added_bytes != 0 : !m->rom || !vm->rom_hidden;
}

static uint64_t region_bytes(const struct vmm *vm, unsigned region)
{
	return vm->mem.regions[region].dimms ? vm->added_bytes : vm->mem.regions[region].len_bytes;
}

static bool has_pieces(const struct vmm *vm)
{
	return vm->smm_capable || vm->vga_capable;
}

uint64_t vmm_mem_slot_offset(const struct vmm *vm, unsigned region)
{
	return has_pieces(vm) && region == 0 ? SLOT_0_OFFSET : 0;
}

/* How much of the region is in pieces. */
static uint64_t pieces_bytes(const struct vmm *vm, unsigned region)
{
	return vmm_mem_slot_offset(vm, region) + (vm->smm_capable && region == 0 ? VMM_TSEG_BYTES : 0);
}

uint64_t vmm_mem_slot_bytes(const struct vmm *vm, unsigned region)
{
	return region_bytes(vm, region) - pieces_bytes(vm, region);
}

static struct slot piece_whole(const struct vmm *vm, unsigned piece)
{
	const unsigned number = VMM_MEM_REGIONS_MAX + piece, above = VMM_GPA_SMBASE + VMM_SMBASE_BYTES;
	struct vmm_mem_region smram;

	if (piece == PIECE_WINDOW)
		return (struct slot){ number, 0, VMM_GPA_VGA, VMM_VGA_BYTES };
	if (piece == PIECE_BELOW)
		return (struct slot){ number, 0, 0, vm->smm_capable ? VMM_GPA_SMBASE : VMM_GPA_VGA };
	if (!vm->smm_capable)
		return (struct slot){ .number = number };
	if (piece == PIECE_ABOVE)
		return (struct slot){ number, 0, above, VMM_GPA_VGA - above };
	smram = vmm_mem_smram(&vm->mem, piece);
	return (struct slot){ number, 0, smram.gpa, smram.len_bytes };
}

/* A hidden piece has the length 0.  dev_lock held. */
static struct slot piece_slot(const struct vmm *vm, unsigned piece)
{
	struct slot s = piece_whole(vm, piece);

	if (piece < VMM_SMRAMS ? vm->smram_hidden[piece] : piece == PIECE_WINDOW && vm->vga_trapped)
		s.len_bytes = 0;
	return s;
}

/* A slot's number stands for the same memory, wherever the guest has that slot by now. */
void vmm_mem_slot_dirty(const struct vmm *vm, uint32_t slot, uint64_t page)
{
	struct slot s = { .region = slot & ~SMM_SPACE };

	if (s.region < vm->mem.n_regions)
		s.offset = slot & SMM_SPACE ? 0 : vmm_mem_slot_offset(vm, s.region);
	else if (has_pieces(vm) && slot >= VMM_MEM_REGIONS_MAX && slot < VMM_MEM_SLOTS)
		s = piece_whole(vm, slot - VMM_MEM_REGIONS_MAX);
	else
		return;
	vmm_mem_dirty(&vm->mem, vm->mem.regions[s.region].gpa + s.offset + page * VMM_PAGE_SIZE, VMM_PAGE_SIZE);
}

static int slot_write(struct vmm *vm, struct slot s)
{
	const struct vmm_mem_region *m = &vm->mem.regions[s.region];
	struct kvm_userspace_memory_region slot = { .slot = s.number,
						    .flags = vm->slot_flags | (m->rom ? KVM_MEM_READONLY : 0),
						    .guest_phys_addr = (m->video ? vm->video_gpa : m->gpa) + s.offset,
						    .memory_size = s.len_bytes,
						    .userspace_addr = (uintptr_t)m->host + s.offset };

	return ioctl(vm->vm_fd, KVM_SET_USER_MEMORY_REGION, &slot) < 0 ? -errno : 0;
}

/* The guest chooses the framebuffer's address, so code in SMM does not see it. */
static bool is_in_smm_space(const struct vmm *vm, unsigned region)
{
	return vm->smm_capable && !vm->mem.regions[region].video;
}

/* So much of region i, in both address spaces. */
static int slot_set(struct vmm *vm, unsigned i, uint64_t len_bytes)
{
	int r = slot_write(vm, (struct slot){ i, i, vmm_mem_slot_offset(vm, i), len_bytes - pieces_bytes(vm, i) });

	if (r < 0 || !is_in_smm_space(vm, i))
		return r;
	return slot_write(vm, (struct slot){ SMM_SPACE | i, i, 0, len_bytes });
}

int vmm_mem_slot_flags(struct vmm *vm, uint32_t flags)
{
	int r = 0;

	pthread_mutex_lock(&vm->dev_lock);
	vm->slot_flags = flags;
	for (unsigned piece = 0; has_pieces(vm) && piece < PIECES && r == 0; piece++)
		if (piece_slot(vm, piece).len_bytes)
			r = slot_write(vm, piece_slot(vm, piece));
	pthread_mutex_unlock(&vm->dev_lock);
	/*
	 * KVM write-protects and splits all pages of a slot within this call, which takes seconds for a large guest.  RAM slots never
	 * move, so devices keep running meanwhile.
	 */
	for (unsigned i = 0; i < vm->mem.n_regions && r == 0; i++) {
		const struct vmm_mem_region *m = &vm->mem.regions[i];
		const bool movable = m->video || m->rom;

		if (movable)
			pthread_mutex_lock(&vm->dev_lock);
		if (vmm_mem_seen(vm, i))
			r = slot_set(vm, i, region_bytes(vm, i));
		if (movable)
			pthread_mutex_unlock(&vm->dev_lock);
	}
	return r;
}

int vmm_mem_added_set(struct vmm *vm, uint64_t len_bytes)
{
	const unsigned i = (unsigned)(vmm_mem_dimms(&vm->mem) - vm->mem.regions);
	int r = vm->added_bytes ? slot_set(vm, i, 0) : 0; /* KVM cannot resize a slot */

	r = r ? r : slot_set(vm, i, len_bytes);
	if (r == 0)
		vm->added_bytes = len_bytes;
	else if (vm->added_bytes && slot_set(vm, i, vm->added_bytes) < 0)
		vmm_stop(vm, VMM_EXIT_ERROR);
	return r;
}

void vmm_video_move(void *arg, uint64_t gpa)
{
	struct vmm *vm = arg;
	const struct vmm_mem_region *video = vmm_mem_video(&vm->mem);
	unsigned i = (unsigned)(video - vm->mem.regions);

	if (gpa == vm->video_gpa)
		return;
	if (vm->video_gpa) {
		/* Its dirty log goes with the slot: take all of it for written. */
		(void)slot_set(vm, i, 0);
		vmm_mem_dirty(&vm->mem, video->gpa, video->len_bytes);
	}
	/* While a guest looks how large the BAR is, or puts it over something else, it is nowhere. */
	vm->video_gpa = gpa;
	if (gpa < VMM_GPA_HOLE_FIRMWARE || gpa + video->len_bytes > VMM_GPA_IOAPIC || slot_set(vm, i, video->len_bytes) < 0)
		vm->video_gpa = 0;
}

void vmm_flash_hide(void *arg, bool on)
{
	struct vmm *vm = arg;
	unsigned i = vm->mem.n_regions - 1;
	const struct vmm_mem_region *rom = &vm->mem.regions[i];

	if (on == vm->rom_hidden)
		return;
	vm->rom_hidden = on;
	(void)slot_set(vm, i, on ? 0 : rom->len_bytes);
}

static void piece_changed(struct vmm *vm, unsigned piece, const char *name)
{
	const struct slot now = piece_slot(vm, piece), whole = piece_whole(vm, piece);
	const int r = slot_write(vm, now);

	if (!now.len_bytes) /* the dirty log goes with the slot */
		vmm_mem_dirty(&vm->mem, whole.offset, whole.len_bytes);
	if (r < 0) {
		cl_error("cannot %s %s: %s", now.len_bytes ? "open" : "close", name, strerror(-r));
		vmm_stop(vm, VMM_EXIT_ERROR);
	}
}

void vmm_smram_hide(void *arg, enum vmm_smram which, bool on)
{
	struct vmm *vm = arg;

	vm->smram_hidden[which] = on;
	piece_changed(vm, which, "SMRAM");
}

void vmm_vga_trap(void *arg, bool on)
{
	struct vmm *vm = arg;

	vm->vga_trapped = on;
	piece_changed(vm, PIECE_WINDOW, "the VGA window");
}

/* Few pages change through these slots, so they are write-protected again at once. */
static int log_take(struct vmm *vm, struct slot s, bool manual, uint64_t *bitmap)
{
	const uint64_t gpa = vm->mem.regions[s.region].gpa + s.offset, pages = s.len_bytes / VMM_PAGE_SIZE;
	struct kvm_dirty_log log = { .slot = s.number, .dirty_bitmap = bitmap };
	struct kvm_clear_dirty_log clear = { .slot = s.number, .num_pages = (uint32_t)pages, .dirty_bitmap = bitmap };
	const size_t words = vmm_mem_dirty_words(s.len_bytes);
	bool any = false;

	if (pages && ioctl(vm->vm_fd, KVM_GET_DIRTY_LOG, &log) < 0)
		return -errno;
	for (size_t w = 0; w < words; w++) {
		any |= bitmap[w] != 0;
		for (uint64_t bits = bitmap[w]; bits; bits &= bits - 1)
			vmm_mem_dirty(&vm->mem, gpa + (w * 64 + (unsigned)__builtin_ctzll(bits)) * VMM_PAGE_SIZE, VMM_PAGE_SIZE);
	}
	return any && manual && ioctl(vm->vm_fd, KVM_CLEAR_DIRTY_LOG, &clear) < 0 ? -errno : 0;
}

int vmm_mem_extra_logs_take(struct vmm *vm, bool manual, uint64_t *scratch)
{
	int r = 0;

	if (!has_pieces(vm))
		return 0;
	pthread_mutex_lock(&vm->dev_lock);
	for (unsigned piece = 0; piece < PIECES && r == 0; piece++)
		r = log_take(vm, piece_slot(vm, piece), manual, scratch);
	pthread_mutex_unlock(&vm->dev_lock);
	for (unsigned i = 0; i < vm->mem.n_regions && r == 0; i++)
		if (is_in_smm_space(vm, i) && !vm->mem.regions[i].rom)
			r = log_take(vm, (struct slot){ SMM_SPACE | i, i, 0, region_bytes(vm, i) }, manual, scratch);
	return r;
}
