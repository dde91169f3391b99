/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * vmm/net/nic.c between a driver in this program and a real tap, in a network namespace of the test's own.  Where there is
 * /dev/vhost-net the kernel receives, as for a VM.  Skips without root.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/cl_meters.h"
#include "common/cl_time.h"
#include "tests/unit/unit.h"
#include "tests/unit/vmm/guest.h"
#include "vmm/machine.h"
#include "vmm/net/gate.h"
#include "vmm/vm_config.h"

#define SLOT	1u
#define BUF	0x40000u
#define PROTO	0x88b5 /* for experiments: nobody else speaks it */
#define WAIT_MS 20000u
#define DRIVER	(1u << 5 | 1u << 15 | 0x3b83u) /* MAC, MRG_RXBUF, offloads */

static struct vmm_config config;
static struct vmm vm;
static struct vmm_nic *nic;
static uint64_t bar;
static int peer = -1;

static void on_kick(void *arg, struct vmm_dev *dev, unsigned queue)
{
	uint64_t one = 1;

	CU_ASSERT_EQUAL(write(dev->notify_fd[queue], &one, sizeof(one)), 8);
}

static void on_queue(void *arg, uint32_t events)
{
	struct vmm_queue_ref *ref = arg;
	uint64_t n;

	(void)!read(ref->dev->notify_fd[ref->queue], &n, sizeof(n));
	ref->dev->ops->queue(ref->dev, ref->queue);
}

static void kick(unsigned queue)
{
	on_kick(NULL, &nic->net.virtio.dev, queue);
}

/* As machine_devices.c does it. */
static void machine_new(void)
{
	struct vmm_dev *dev;
	char *error = NULL;

	guest_new();
	guest_host.kick = on_kick;
	guest_host.arg = &vm;
	config.n_nets = 1;
	config.nets[0] = (struct vmm_config_net){ .tap = "t0", .mac = { 2, 0, 0, 0, 0, 1 }, .offload = true };
	vm.config = &config;
	vm.host = guest_host;
	vm.mem = guest_mem;
	vm.vm_fd = -1;
	pthread_mutex_init(&vm.dev_lock, NULL);
	vm.machine = calloc(1, sizeof(*vm.machine));
	vm.machine->meters = cl_meters_new(-1);
	CU_ASSERT_EQUAL_FATAL(vmm_io_new(&vm.dev_lock, &vm.io), 0);
	CU_ASSERT_EQUAL_FATAL(vmm_nic_new(&vm, 0, NULL, &error), 0);
	nic = vm.machine->nics[0];
	vm.machine->n_nics = vm.n_devs = 1;
	vm.devs[0] = dev = &nic->net.virtio.dev;
	for (unsigned i = 0; i < dev->n_notify; i++) {
		struct vmm_queue_ref *ref = &vm.machine->queue_refs[0][i];

		*ref = (struct vmm_queue_ref){ dev, i };
		dev->notify_fd[i] = eventfd(0, EFD_NONBLOCK);
		CU_ASSERT_EQUAL(vmm_io_add(vm.io, dev->notify_fd[i], EPOLLIN, on_queue, ref, &vm.machine->queue_items[0][i]), 0);
	}
	CU_ASSERT_EQUAL(vmm_pci_bus_add(&guest_pci, &nic->net.virtio.pci), 0);
	bar = guest_cfg_read(SLOT, 0x10, 4) & ~0xfu;
	vmm_nics_start(&vm);
	CU_ASSERT_EQUAL(vmm_io_start(vm.io, NULL), 0);
}

/* The host's side of the tap. */
static int peer_open(void)
{
	struct sockaddr_ll at = { .sll_family = AF_PACKET,
				  .sll_protocol = htons(PROTO),
				  .sll_ifindex = (int)if_nametoindex("t0") };
	struct timeval patience = { .tv_sec = WAIT_MS / 1000 };
	int fd = socket(AF_PACKET, SOCK_RAW, htons(PROTO));

	(void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
	return bind(fd, (struct sockaddr *)&at, sizeof(at)) < 0 ? -errno : fd;
}

/* The untagged announcement, then one for each VLAN of the trunk. */
static void announce_check(void)
{
	static const uint16_t vlans[] = { 0, 10, 4094 };
	struct sockaddr_ll at = { .sll_family = AF_PACKET, .sll_protocol = htons(0x0003), .sll_ifindex = (int)if_nametoindex("t0") };
	int fd = socket(AF_PACKET, SOCK_RAW, 0);

	CU_ASSERT_EQUAL(setsockopt(fd, SOL_PACKET, PACKET_AUXDATA, &(int){ 1 }, sizeof(int)), 0);
	CU_ASSERT_EQUAL(setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){ .tv_sec = WAIT_MS / 1000 }, sizeof(struct timeval)), 0);
	CU_ASSERT_EQUAL(bind(fd, (struct sockaddr *)&at, sizeof(at)), 0);
	config.nets[0].trunk[0] = 1u << 10;
	config.nets[0].trunk[63] = 1ull << 62;
	pthread_mutex_lock(&vm.dev_lock);
	vmm_nic_announce(nic);
	pthread_mutex_unlock(&vm.dev_lock);
	for (unsigned i = 0; i < 3; i++) {
		struct tpacket_auxdata aux;
		_Alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof(aux))] = { 0 };
		uint8_t frame[64] = { 0 };
		struct msghdr m = { .msg_iov = &(struct iovec){ frame, sizeof(frame) }, .msg_iovlen = 1, .msg_control = control, .msg_controllen = sizeof(control) };

		CU_ASSERT_EQUAL(recvmsg(fd, &m, 0), 60);
		memcpy(&aux, control + CMSG_LEN(0), sizeof(aux));
		CU_ASSERT_EQUAL(aux.tp_vlan_tci, vlans[i]);
		CU_ASSERT(!memcmp(frame + 6, "\2\0\0\0\0\1\x80\x35", 8));
	}
	close(fd);
}

static bool used_reaches(unsigned queue, unsigned n)
{
	uint64_t end = cl_now_ms() + WAIT_MS;

	while (guest_used(queue) != n && cl_now_ms() < end)
		usleep(1000);
	return guest_used(queue) == n;
}

static void frame_make(uint8_t *frame, uint8_t mark)
{
	memset(frame, 0xff, 6);
	frame[6] = 2;
	frame[12] = PROTO >> 8;
	frame[13] = PROTO & 0xff;
	frame[59] = mark;
}

static void locked(void (*fn)(struct vmm *vm))
{
	pthread_mutex_lock(&vm.dev_lock);
	fn(&vm);
	pthread_mutex_unlock(&vm.dev_lock);
}

/* The i-th buffer (from 0) is there, and the mark-ed frame comes in it. */
static void receives(unsigned i, uint8_t mark)
{
	uint8_t frame[60] = { 0 };

	frame_make(frame, mark);
	memset(guest_ram + BUF, 0, 2048);
	guest_desc(0, i % 8, BUF, 2048, 2, 0);
	guest_avail(0, i, i % 8);
	kick(0);
	CU_ASSERT_EQUAL(send(peer, frame, sizeof(frame), 0), 60);
	CU_ASSERT_TRUE_FATAL(used_reaches(0, i + 1));
	CU_ASSERT_EQUAL(memcmp(guest_ram + BUF + 12, frame, sizeof(frame)), 0);
}

/* Frames after the deadline, before it, and at a gate that is not in use. */
static void gate_check(void)
{
	struct vmm_gate *gate;
	const int fd = vmm_gate_new(&gate);
	uint8_t packet[12 + 60] = { 0 }, got[60];

	if (fd == -ENOSYS || fd == -EPERM)
		return;
	CU_ASSERT_EQUAL_FATAL(vmm_gate_attach(fd, "t0"), 0);
	while (recv(peer, got, sizeof(got), MSG_DONTWAIT) > 0)
		;
	for (uint8_t i = 0; i < 3; i++) {
		gate->until_ns = i == 1 ? UINT64_MAX : cl_now_ns();
		gate->queues = i < 2;
		frame_make(packet + 12, i);
		CU_ASSERT_EQUAL(write(nic->pairs[0].tap_fd, packet, sizeof(packet)), sizeof(packet));
	}
	for (uint8_t i = 1; i < 3; i++)
		CU_ASSERT(recv(peer, got, sizeof(got), 0) == 60 && got[59] == i);
	printf("the lease filter drops frames after its deadline\n");
	close(fd);
}

static void test_both_ways(void)
{
	struct vmm_net_header h = { .flags = 1, .gso_type = 1, .gso_size_le = 1000, .hdr_len_le = 54, .csum_start_le = 34,
				    .csum_offset_le = 16 };
	uint8_t got[4096];

	machine_new();
	peer = peer_open();
	CU_ASSERT_TRUE_FATAL(peer >= 0);
	pthread_mutex_lock(&vm.dev_lock);
	guest_driver(bar, SLOT, DRIVER, 2);
	pthread_mutex_unlock(&vm.dev_lock);
	/* From the driver: an ordinary frame, and one that the host would cut. */
	frame_make(guest_ram + BUF + 12, 1);
	guest_desc(1, 0, BUF, 12 + 60, 0, 0);
	guest_avail(1, 0, 0);
	kick(1);
	CU_ASSERT_EQUAL(recv(peer, got, sizeof(got), 0), 60);
	CU_ASSERT_EQUAL(got[59], 1);
	memcpy(guest_ram + BUF, &h, sizeof(h));
	guest_desc(1, 1, BUF, 12 + 3054, 0, 0);
	guest_avail(1, 1, 1);
	kick(1);
	CU_ASSERT_TRUE(used_reaches(1, 2));
	/* To the driver; also after the vmm had the queue back for a while. */
	for (uint8_t i = 0; i < 4; i++) {
		receives(2 * i, 2 * i + 1);
		receives(2 * i + 1, 2 * i + 2);
		if (i == 0)
			vmm_net_logged(&vm, true);
		else if (i == 1)
			vmm_net_logged(&vm, false);
		else
			locked(vmm_nics_take);
	}
	CU_ASSERT(guest_msis > 0);
	CU_ASSERT_EQUAL(vm.machine->meters->nets[0][CL_METER_IN].count, 8);
	CU_ASSERT_EQUAL(vm.machine->meters->nets[0][CL_METER_IN].bytes, 480);
	printf("%s receives\n", nic->pairs[0].vhost ? "vhost-net" : "no vhost-net here: the vmm");
	announce_check();
	gate_check();
	vmm_io_stop(vm.io);
	vmm_nic_free(nic);
}

/* Before main(): everything happens in a network of our own. */
__attribute__((constructor)) static void isolate(void)
{
	if (geteuid() == 0 && unshare(CLONE_NEWNET) == 0 && access("/dev/net/tun", R_OK | W_OK) == 0) {
		/* Nobody else speaks on the tap. */
		int fd = open("/proc/sys/net/ipv6/conf/default/disable_ipv6", O_WRONLY);

		(void)!write(fd, "1", 1);
		close(fd);
		return;
	}
	printf("SKIP: needs root and /dev/net/tun\n");
	exit(77);
}

UNIT_MAIN("nic", { "both ways", test_both_ways })
