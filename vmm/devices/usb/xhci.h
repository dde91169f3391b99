/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An xHCI 1.0 controller with a tablet on its USB 2 port, and an empty USB 3 port.  Pure; the
 * caller holds vmm.dev_lock.
 */
#ifndef VMM_USB_XHCI_H
#define VMM_USB_XHCI_H

#include "vmm/devices/pci.h"
#include "vmm/devices/usb/hid.h"

struct vmm_xhci_endpoint {
	uint64_t ring;	      /* the dequeue pointer, with the cycle state in bit 0 */
	uint32_t moved_bytes; /* since the start of the TD or the last Event Data TRB */
	uint16_t data_bytes, data_at;
	uint16_t state, in_td, is_short, stalls;
	uint8_t data[VMM_HID_REPLY_MAX];
};

struct vmm_xhci_state {
	uint64_t commands, contexts, segments, event_dequeue, events;
	uint32_t n_segments, n_events, event_at, event_cycle;
	uint32_t cmd, sts, notifications, config, iman, imod, port;
	uint32_t commands_run;
	uint32_t slots_v5; /* only in a saved state: vmm_xhci.slots up to pc-5, from bit 1 on */
	uint32_t slot;	   /* the tablet's */
	struct vmm_xhci_endpoint endpoints[2]; /* control and interrupt */
	struct vmm_hid hid;
	uint32_t unseen; /* events have come since the last interrupt */
};

struct vmm_xhci {
	struct vmm_dev dev; /* "xhci0" */
	struct vmm_pci_func pci;
	uint64_t (*now_ns)(void);
	struct vmm_xhci_state s;
	uint64_t slots; /* bit 0: slot 1 is enabled */
};

void vmm_xhci_init(struct vmm_xhci *x, const struct vmm_host *host, uint64_t (*now_ns)(void));
/* As vmm_tablet_move(). */
bool vmm_xhci_move(struct vmm_xhci *x, uint16_t at_x, uint16_t at_y, int wheel, uint8_t buttons);

#endif
