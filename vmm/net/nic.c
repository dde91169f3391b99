/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Moves packets between a tap and a virtio-net device.  Runs on the I/O thread with dev_lock.  A packet that
 * finds no buffer waits here and the tap is not read meanwhile, so the kernel's queue drops
 * the excess.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/cl_meters.h"
#include "vmm/error.h"
#include "vmm/handover.h"
#include "vmm/machine.h"
#include "vmm/net/rings.h"
#include "vmm/net/tap.h"
#include "vmm/vm_config.h"

#define FRAMES_PER_ROUND 256u

static unsigned number(const struct vmm_nic_pair *p)
{
	return (unsigned)(p - p->nic->pairs);
}

static void events_set(struct vmm_nic_pair *p, uint32_t events)
{
	if (events != p->events) {
		p->events = events;
		vmm_io_mod(p->item, events);
	}
}

/* A frame that has waited for its checkpoint.  If the tap is full, it is dropped. */
static void held_frame_send(void *arg, const uint8_t *packet, size_t len_bytes)
{
	const struct vmm_nic_pair *p = arg;

	if (write(p->tap_fd, packet, len_bytes) >= 0)
		cl_meter_add(&p->nic->meters[CL_METER_OUT], len_bytes - VMM_NET_HDR_BYTES, 0);
}

static int on_tx(void *arg, unsigned pair, const struct iovec *iov, unsigned n_iov, size_t len_bytes)
{
	struct vmm_nic *nic = arg;
	struct vmm_nic_pair *p = &nic->pairs[pair];

	if (nic->vm->host.output)
		return nic->vm->host.output(nic->vm, &(struct vmm_output){ VMM_OUTPUT_FRAME, iov, n_iov, len_bytes, held_frame_send, p });
	if (writev(p->tap_fd, iov, (int)n_iov) >= 0) {
		if (!nic->n_given[1])
			cl_meter_add(&nic->meters[CL_METER_OUT], len_bytes - VMM_NET_HDR_BYTES, 0);
		return 0;
	}
	if (errno == EAGAIN) {
		events_set(p, p->events | EPOLLOUT);
		return -EAGAIN;
	}
	return 0; /* too long, or the link is down: dropped, as a wire would */
}

static void pair_take(struct vmm_nic_pair *p)
{
	if (vmm_rings_take(p))
		events_set(p, p->events | EPOLLIN);
}

/* ---- received by the vmm --------------------------------------------------------------------- */

static void rx_run(struct vmm_nic_pair *p)
{
	struct vmm_nic *nic = p->nic;
	unsigned left = FRAMES_PER_ROUND;

	if (p->rings[0].given || nic->lent)
		return;
	while (left-- > 0) {
		if (!p->n_packet) {
			ssize_t n = read(p->tap_fd, p->packet, sizeof(p->packet));

			if (n <= (ssize_t)VMM_NET_HDR_BYTES)
				break;
			p->n_packet = (size_t)n;
		}
		if ((nic->is_e1000e ? vmm_e1000e_rx(&nic->e1000e, p->packet, p->n_packet) :
				      vmm_net_rx(&nic->net, number(p), p->packet, p->n_packet)) == -EAGAIN)
			break;
		if (!nic->n_given[0])
			cl_meter_add(&nic->meters[CL_METER_IN], p->n_packet - VMM_NET_HDR_BYTES, 0);
		p->n_packet = 0;
	}
	if (nic->is_e1000e)
		vmm_e1000e_rx_flush(&nic->e1000e);
	else
		vmm_net_rx_flush(&nic->net, number(p));
	events_set(p, (p->events & ~(uint32_t)EPOLLIN) | (p->n_packet ? 0 : EPOLLIN));
	if (vmm_rings_give(p))
		events_set(p, p->events & ~(uint32_t)EPOLLIN);
}

static void on_rx_ready(void *arg, unsigned pair)
{
	struct vmm_nic *nic = arg;

	rx_run(&nic->pairs[pair]);
}

static void on_tap(void *arg, uint32_t events)
{
	struct vmm_nic_pair *p = arg;
	struct vmm_dev *dev = &p->nic->net.virtio.dev;

	if (events & EPOLLOUT) {
		events_set(p, p->events & ~(uint32_t)EPOLLOUT);
		dev->ops->queue(dev, vmm_net_tx_queue(number(p)));
	}
	if (events & EPOLLIN)
		rx_run(p);
}

/* ---- what the driver decides ----------------------------------------------------------------- */

/* Packets that the tap has queued before come as they are: vmm_net_rx() drops what the driver does not take. */
static void on_takes(void *arg, uint64_t features)
{
	struct vmm_nic *nic = arg;

	if (nic->lent)
		return;
	for (unsigned i = 0; i < nic->n_pairs && !features; i++)
		pair_take(&nic->pairs[i]); /* the driver is gone */
	(void)vmm_tap_takes(nic->pairs[0].tap_fd, features);
}

/* The tap spreads packets over the queues that take part. */
static void on_uses(void *arg, unsigned pairs)
{
	struct vmm_nic *nic = arg;

	if (nic->lent)
		nic->n_used = pairs;
	for (; nic->n_used < pairs; nic->n_used++)
		(void)vmm_tap_queue(nic->pairs[nic->n_used].tap_fd, true);
	while (nic->n_used > pairs) {
		struct vmm_nic_pair *p = &nic->pairs[--nic->n_used];

		pair_take(p);
		p->n_packet = 0;
		(void)vmm_tap_queue(p->tap_fd, false);
	}
}

/* ---- for the machine ------------------------------------------------------------------------- */

/* Switches learn an address for each VLAN separately. */
static void trunk_announce(const struct vmm_nic *nic, const uint8_t packet[VMM_NET_RARP_BYTES])
{
	const size_t head = VMM_NET_HDR_BYTES + 12; /* up to the EtherType */
	uint8_t tagged[VMM_NET_RARP_BYTES + 4];
	unsigned index = 0;

	while (nic->vm->machine->nics[index] != nic)
		index++;
	memcpy(tagged, packet, head);
	memcpy(tagged + head + 4, packet + head, VMM_NET_RARP_BYTES - head);
	for (unsigned vlan = 1; vlan < 4095; vlan++) {
		if (!(nic->vm->config->nets[index].trunk[vlan / 64] >> vlan % 64 & 1))
			continue;
		memcpy(tagged + head, (uint8_t[]){ 0x81, 0, (uint8_t)(vlan >> 8), (uint8_t)vlan }, 4);
		(void)!write(nic->pairs[0].tap_fd, tagged, sizeof(tagged));
	}
}

void vmm_nic_announce(struct vmm_nic *nic)
{
	uint8_t packet[VMM_NET_RARP_BYTES];

	if (!vmm_net_is(&nic->net))
		return;
	vmm_net_rarp(&nic->net, packet);
	(void)!write(nic->pairs[0].tap_fd, packet, sizeof(packet));
	trunk_announce(nic, packet);
	(void)vmm_net_ask_announce(&nic->net);
}

/* The tap is set as the guest's driver wants it: the vmm before has done that. */
void vmm_net_own(struct vmm *vm)
{
	pthread_mutex_lock(&vm->dev_lock);
	for (unsigned i = 0; i < vm->machine->n_nics; i++) {
		struct vmm_nic *nic = vm->machine->nics[i];

		nic->lent = false;
		for (unsigned k = 0; k < nic->n_pairs; k++)
			events_set(&nic->pairs[k], EPOLLIN);
	}
	pthread_mutex_unlock(&vm->dev_lock);
}

void vmm_nics_take(struct vmm *vm)
{
	for (unsigned i = 0; i < vm->machine->n_nics; i++)
		for (unsigned k = 0; k < vm->machine->nics[i]->n_pairs; k++)
			pair_take(&vm->machine->nics[i]->pairs[k]);
}

void vmm_net_logged(struct vmm *vm, bool on)
{
	pthread_mutex_lock(&vm->dev_lock);
	if (on)
		vmm_nics_take(vm);
	for (unsigned i = 0; i < vm->machine->n_nics; i++) {
		struct vmm_nic *nic = vm->machine->nics[i];

		nic->logged = on;
		for (unsigned k = 0; k < nic->n_pairs; k++)
			vm->host.kick(vm, &nic->net.virtio.dev, vmm_net_rx_queue(k));
	}
	pthread_mutex_unlock(&vm->dev_lock);
}

/* What the host's kernel can do for this tap; both ways are of the same age. */
static uint64_t offloads_find(int tap_fd)
{
	uint64_t all = vmm_tap_takes(tap_fd, VMM_NET_F_OFFLOADS) == 0 ? VMM_NET_F_OFFLOADS : 0;

	(void)vmm_tap_takes(tap_fd, 0);
	return all;
}

static int pair_new(struct vmm_nic *nic, const struct vmm_config_net *c, struct vmm_inherited *taps, char **ret_error)
{
	struct vmm_nic_pair *p = &nic->pairs[nic->n_pairs];
	int r;

	p->nic = nic;
	p->tap_fd = taps	 ? taps->fds[taps->taken++] :
		    nic->lent	 ? vmm_inherited_tap(nic->vm->inherited, c->tap, ret_error) :
		    nic->n_pairs ? vmm_tap_more(c->tap, ret_error) :
				   vmm_tap_open(c->tap, c->bridge, c->mtu, c->queues > 1, ret_error);
	if (p->tap_fd < 0)
		return p->tap_fd;
	p->events = nic->lent ? 0 : EPOLLIN;
	r = nic->n_pairs++ && !nic->lent ? vmm_tap_queue(p->tap_fd, false) : 0;
	r = r < 0 ? r : vmm_io_add(nic->vm->io, p->tap_fd, p->events, on_tap, p, &p->item);
	r = r < 0 || c->e1000e || taps ? r : vmm_rings_open(p, c->tap);
	return r < 0 ? vmm_error(ret_error, -r, "tap %s: %s", c->tap, strerror(-r)) : 0;
}

int vmm_nic_new(struct vmm *vm, unsigned index, struct vmm_inherited *taps, char **ret_error)
{
	const struct vmm_config_net *c = &vm->config->nets[index];
	char name[VMM_DEV_NAME_MAX];
	struct vmm_nic *nic = calloc(1, sizeof(*nic));

	if (!nic)
		return vmm_error(ret_error, ENOMEM, "NIC %u: out of memory", index);
	vm->machine->nics[index] = nic;
	nic->vm = vm;
	nic->lent = vm->inherited != NULL;
	nic->meters = CL_METERS_NET(vm->machine->meters, index);
	if (!c->tap[0]) /* an empty slot */
		return 0;
	(void)snprintf(name, sizeof(name), "net%u", index);
	do {
		int r = pair_new(nic, c, taps, ret_error);

		if (r < 0)
			return r;
	} while (nic->n_pairs < c->queues);
	nic->n_used = 1;
	memcpy(nic->net.mac, c->mac, sizeof(c->mac));
	nic->net.link_down = c->link_down;
	nic->net.standby = c->standby;
	nic->net.mtu = c->mtu;
	nic->net.pairs = c->queues;
	nic->net.offloads = !c->offload ? 0 : nic->lent ? VMM_NET_F_OFFLOADS : offloads_find(nic->pairs[0].tap_fd);
	nic->net.takes = on_takes;
	nic->net.uses = on_uses;
	nic->net.messages_changed = vmm_rings_messages_changed;
	nic->net.tx = on_tx;
	nic->net.rx_ready = on_rx_ready;
	nic->net.arg = nic;
	nic->is_e1000e = c->e1000e;
	if (c->e1000e)
		vmm_e1000e_init(&nic->e1000e, &vm->host, name);
	else
		vmm_net_init(&nic->net, &vm->host, name);
	if (c->e1000e && vm->config->e1000e_rom[0])
		vmm_pci_rom_add(&nic->net.pci, vm->machine->e1000e_rom);
	return 0;
}

void vmm_nic_free(struct vmm_nic *nic)
{
	if (!nic)
		return;
	for (unsigned i = 0; i < nic->n_pairs; i++) {
		vmm_io_del(nic->pairs[i].item);
		vmm_rings_close(&nic->pairs[i]);
		close(nic->pairs[i].tap_fd);
	}
	free(nic);
}
