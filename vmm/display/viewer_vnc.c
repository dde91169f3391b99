/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Serves one viewer by libvncserver.  The picture is drawn anew at each look, in bands; only bands that changed are sent.
 * While nothing changes, looks are rarer.
 */
#include "vmm/display/viewer.h"

#include <arpa/inet.h>
#include <errno.h>
#include <rfb/rfb.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "common/cl_log.h"
#include "vmm/display/input.h"
#include "vmm/display/keys.h"
#include "vmm/display/screen.h"

#define LOOK_US	      40000
#define LOOK_CALM_US  200000
#define CALM_LOOKS    50u
#define BAND	      16u
#define POINTER_EDGE  32767u
#define WHEEL_UP      8
#define WHEEL_DOWN    16

/* QEMU's extended key event: its pseudo-encoding, message type and subtype. */
#define ENCODING_EXTENDED_KEY (-258)
#define MESSAGE_QEMU	      255
#define QEMU_KEY	      0

struct viewer {
	const uint8_t *file;
	int input_fd;
	rfbScreenInfoPtr screen;
	struct vmm_screen_view view;
	uint32_t *pixels;
	uint32_t band[BAND * VMM_SCREEN_WIDTH_MAX];
	struct vmm_keyboard keyboard;
	int buttons;
	unsigned calm; /* looks without a change */
	bool gone;
};

/* A vmm that does not listen at the moment misses it. */
static void tell(const struct viewer *v, const struct vmm_input *input)
{
	(void)send(v->input_fd, input, sizeof(*input), MSG_DONTWAIT | MSG_NOSIGNAL);
}

static void key_send(void *arg, unsigned code, bool down)
{
	struct viewer *v = arg;

	v->calm = 0;
	tell(v, &(struct vmm_input){ .kind = VMM_INPUT_KEY, .buttons = down, .code = (uint16_t)code });
}

static void on_key(rfbBool down, rfbKeySym key, rfbClientPtr client)
{
	struct viewer *v = client->screen->screenData;

	vmm_keyboard_event(&v->keyboard, key, 0, down);
}

/* A viewer sends extended key events once an empty rectangle of that encoding has confirmed them. */
static rfbBool on_encoding(rfbClientPtr client, void **data, int encoding)
{
	const struct {
		rfbFramebufferUpdateMsg update;
		rfbFramebufferUpdateRectHeader rectangle;
	} confirmation = { { .type = rfbFramebufferUpdate, .nRects = htons(1) }, { .encoding = htonl((uint32_t)encoding) } };

	if (encoding != ENCODING_EXTENDED_KEY)
		return FALSE;
	if (rfbWriteExact(client, (const char *)&confirmation, sizeof(confirmation)) < 0)
		rfbCloseClient(client);
	return TRUE;
}

/* libvncserver has read the message's first byte. */
static rfbBool on_message(rfbClientPtr client, void *data, const rfbClientToServerMsg *message)
{
	struct viewer *v = client->screen->screenData;
	struct __attribute__((packed)) {
		uint8_t subtype;
		uint16_t down_be;
		uint32_t keysym_be, code_be;
	} event;

	if (message->type != MESSAGE_QEMU)
		return FALSE;
	if (rfbReadExact(client, (char *)&event, sizeof(event)) <= 0 || event.subtype != QEMU_KEY)
		rfbCloseClient(client);
	else
		vmm_keyboard_event(&v->keyboard, ntohl(event.keysym_be), ntohl(event.code_be), event.down_be);
	return TRUE;
}

static uint16_t scaled(int at, int size)
{
	int last = size > 1 ? size - 1 : 1;

	return (uint16_t)(at <= 0 ? 0u : at >= last ? POINTER_EDGE : (unsigned)at * POINTER_EDGE / (unsigned)last);
}

static void on_pointer(int buttons, int x, int y, rfbClientPtr client)
{
	struct viewer *v = client->screen->screenData;
	int wheel = buttons & ~v->buttons;
	struct vmm_input input = {
		.kind = VMM_INPUT_POINTER,
		/* VNC: left, middle, right */
		.buttons = (uint8_t)((buttons & 1) | (buttons & 4) >> 1 | (buttons & 2) << 1),
		.wheel = (int8_t)(wheel & WHEEL_UP ? -1 : wheel & WHEEL_DOWN ? 1 : 0),
		.pixel_x = (uint16_t)x,
		.pixel_y = (uint16_t)y,
		.x = scaled(x, v->screen->width),
		.y = scaled(y, v->screen->height),
	};

	v->buttons = buttons;
	v->calm = 0;
	tell(v, &input);
}

static void on_gone(rfbClientPtr client)
{
	((struct viewer *)client->screen->screenData)->gone = true;
}

static enum rfbNewClientAction on_client(rfbClientPtr client)
{
	client->clientGoneHook = on_gone;
	return RFB_CLIENT_ACCEPT;
}

static void on_log(const char *format, ...)
{
}

static void sized(struct viewer *v)
{
	uint32_t *old = v->pixels;

	v->pixels = calloc((size_t)v->view.width * v->view.height, sizeof(*v->pixels));
	if (!v->pixels)
		exit(EXIT_FAILURE);
	rfbNewFramebuffer(v->screen, (char *)v->pixels, (int)v->view.width, (int)v->view.height, 8, 3, 4);
	v->screen->serverFormat.redShift = 16;
	v->screen->serverFormat.greenShift = 8;
	v->screen->serverFormat.blueShift = 0;
	free(old);
}

/* Brings the picture up to date and says what changed. */
static void look(struct viewer *v)
{
	const uint8_t *file = vmm_screen_shown(v->file);
	unsigned width = v->view.width, height = v->view.height;
	bool same = true;

	vmm_screen_look(file, &v->view);
	if (v->view.width != width || v->view.height != height)
		sized(v);
	width = v->view.width;
	for (unsigned y = 0; y < v->view.height; y += BAND) {
		unsigned n = v->view.height - y < BAND ? v->view.height - y : BAND;
		uint32_t *have = v->pixels + (size_t)y * width;
		unsigned left = width, right = 0;

		vmm_screen_draw(file, &v->view, y, n, v->band);
		if (memcmp(have, v->band, (size_t)n * width * sizeof(*have)) == 0)
			continue;
		for (unsigned i = 0; i < n; i++)
			for (unsigned x = 0; x < width; x++)
				if (have[i * width + x] != v->band[i * width + x]) {
					left = x < left ? x : left;
					right = x >= right ? x + 1 : right;
				}
		memcpy(have, v->band, (size_t)n * width * sizeof(*have));
		rfbMarkRectAsModified(v->screen, (int)left, (int)y, (int)right, (int)(y + n));
		same = false;
	}
	v->calm = same ? v->calm + 1 : 0;
}

void vmm_viewer_serve(int fd, const uint8_t *file, int input_fd)
{
	static int encodings[] = { ENCODING_EXTENDED_KEY, 0 };
	static rfbProtocolExtension extended_keys = { .pseudoEncodings = encodings,
						      .enablePseudoEncoding = on_encoding,
						      .handleMessage = on_message };
	struct viewer *v = calloc(1, sizeof(*v));
	rfbScreenInfoPtr s;

	rfbLog = on_log;
	rfbErr = on_log;
	if (!v)
		return;
	v->file = file;
	v->input_fd = input_fd;
	v->keyboard = (struct vmm_keyboard){ .send = key_send, .arg = v };
	rfbRegisterProtocolExtension(&extended_keys);
	vmm_screen_look(vmm_screen_shown(file), &v->view);
	s = rfbGetScreen(NULL, NULL, (int)v->view.width, (int)v->view.height, 8, 3, 4);
	if (!s)
		return;
	/* It listens nowhere: the viewer is there already. */
	s->port = s->ipv6port = -1;
	s->autoPort = FALSE;
	s->httpDir = NULL;
	s->udpPort = 0;
	s->permitFileTransfer = FALSE;
	s->desktopName = "Holdfast";
	s->alwaysShared = TRUE;
	s->cursor = NULL;
	s->screenData = v;
	s->kbdAddEvent = on_key;
	s->ptrAddEvent = on_pointer;
	s->newClientHook = on_client;
	v->screen = s;
	sized(v);
	look(v);
	if (!rfbNewClient(s, fd))
		return;
	while (!v->gone) {
		(void)rfbProcessEvents(s, v->calm > CALM_LOOKS ? LOOK_CALM_US : LOOK_US);
		look(v);
	}
	vmm_keyboard_release(&v->keyboard);
}
