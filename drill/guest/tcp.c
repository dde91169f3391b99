/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ARP, and as much of TCP as a line server on a lab's LAN needs: data is taken only in order, and
 * all that is unacknowledged is sent again after RETRY_MS.  A segment of no connection gets a
 * reset, by which a client learns that the guest has booted again.
 */
#include <string.h>

#include "drill/guest/tiny.h"

#define PORT	 7777u
#define CLIENTS	 8u
#define SEGMENT	 1024u
#define WINDOW	 (4 * SEGMENT)
#define RETRY_MS 200u

enum { FIN = 1, SYN = 2, RST = 4, PSH = 8, ACK = 16 };
enum { IP = 26, ARP = 26, TCP = 46, PAYLOAD = 66 };

struct client {
	uint8_t mac[6], address[4];
	uint32_t port; /* 0: unused */
	bool following;
	uint32_t received, acknowledged; /* sequence numbers; out[0] has the second */
	unsigned in_bytes, out_bytes, sent_bytes, quiet_ms;
	char in[LINE_BYTES], out[32768];
};

static struct client clients[CLIENTS];
static uint8_t own_address[4];

static uint32_t checksum(const uint8_t *data, unsigned len, uint32_t sum)
{
	for (unsigned i = 0; i < len; i++)
		sum += (uint32_t)data[i] << (i % 2 ? 0 : 8);
	while (sum >> 16)
		sum = (sum & 0xffff) + (sum >> 16);
	return ~sum;
}

static void arp_send(uint32_t operation, const uint8_t mac[6], const uint8_t address[4])
{
	uint8_t *frame = frame_begin(mac, 0x806);

	if (!frame)
		return;
	cl_be_put(frame + ARP, 4, 0x00010800);
	cl_be_put(frame + ARP + 4, 4, 0x06040000 | operation);
	memcpy(frame + ARP + 8, own_mac, 6);
	memcpy(frame + ARP + 14, own_address, 4);
	memcpy(frame + ARP + 18, mac, 6);
	memcpy(frame + ARP + 24, address, 4);
	frame_send(frame, ETH + 60);
}

/* Of c->out, len bytes from c->sent_bytes on. */
static void segment_send(const struct client *c, uint32_t flags, uint32_t sequence, unsigned len)
{
	uint8_t *frame = frame_begin(c->mac, 0x800);

	if (!frame)
		return;
	cl_be_put(frame + IP, 4, 0x45000000 | (40 + len));
	cl_be_put(frame + IP + 6, 4, 0x40004006); /* do not fragment, TTL 64, TCP */
	memcpy(frame + IP + 12, own_address, 4);
	memcpy(frame + IP + 16, c->address, 4);
	cl_be_put(frame + IP + 10, 2, checksum(frame + IP, 20, 0));
	cl_be_put(frame + TCP, 4, PORT << 16 | c->port);
	cl_be_put(frame + TCP + 4, 4, sequence);
	cl_be_put(frame + TCP + 8, 4, c->received);
	cl_be_put(frame + TCP + 12, 4, 0x50000000 | flags << 16 | WINDOW);
	memcpy(frame + PAYLOAD, c->out + c->sent_bytes, len);
	cl_be_put(frame + TCP + 16, 2, checksum(frame + IP + 12, 28 + len, 6 + 20 + len));
	frame_send(frame, PAYLOAD + len);
}

static void output_send(struct client *c)
{
	while (c->sent_bytes < c->out_bytes && c->sent_bytes < WINDOW) {
		const unsigned left = c->out_bytes - c->sent_bytes,
			       len = left < SEGMENT ? left : SEGMENT;

		segment_send(c, ACK | PSH, c->acknowledged + c->sent_bytes, len);
		c->sent_bytes += len;
	}
}

/* A client that does not keep up loses its connection. */
static void line_send(struct client *c, const char *line)
{
	const unsigned len = (unsigned)strlen(line);

	if (c->out_bytes + len > sizeof(c->out)) {
		c->port = 0;
		return;
	}
	memcpy(c->out + c->out_bytes, line, len);
	c->out_bytes += len;
	output_send(c);
}

static void input_take(struct client *c, const uint8_t *data, unsigned len)
{
	char reply[LINE_BYTES];

	c->received += len;
	for (; len--; data++) {
		if (*data != '\n') {
			c->in[c->in_bytes] = (char)*data;
			c->in_bytes += c->in_bytes + 1 < sizeof(c->in);
			continue;
		}
		c->in[c->in_bytes] = 0;
		c->in_bytes = 0;
		c->following |= request_answer(c->in, reply);
		line_send(c, reply);
	}
}

/* A follower never sends, so it would not learn that it has lost its connection. */
static uint64_t dispensability(const struct client *c)
{
	return !c->port ? UINT64_MAX : (uint64_t)!c->following << 32 | c->quiet_ms;
}

/* The connection of the segment.  If there is none: an unused one, or else the longest idle. */
static struct client *client_of(const uint8_t *frame, bool *ret_known)
{
	struct client *spare = clients;

	for (struct client *c = clients; c < clients + CLIENTS; c++) {
		*ret_known =
			c->port == get(frame + TCP, 2) && !memcmp(c->address, frame + IP + 12, 4);
		if (*ret_known)
			return c;
		if (dispensability(c) > dispensability(spare))
			spare = c;
	}
	return spare;
}

static void client_open(struct client *c, const uint8_t *frame)
{
	memset(c, 0, offsetof(struct client, out));
	memcpy(c->mac, frame + ETH_SOURCE, 6);
	memcpy(c->address, frame + IP + 12, 4);
	c->port = get(frame + TCP, 2);
	c->received = get(frame + TCP + 4, 4) + 1;
	c->acknowledged = ~c->received;
}

static void segment_take(const uint8_t *frame)
{
	const uint32_t flags = frame[TCP + 13], head = frame[TCP + 12] / 16 * 4u;
	const uint32_t len = get(frame + IP + 2, 2) - 20 - head, number = get(frame + TCP + 8, 4);
	static struct client stranger;
	bool known;
	struct client *c = client_of(frame, &known);

	if (flags & RST) {
		c->port = known ? 0 : c->port;
	} else if (flags & SYN) {
		client_open(c, frame);
		segment_send(c, SYN | ACK, c->acknowledged - 1, 0);
	} else if (!known) {
		client_open(&stranger, frame);
		segment_send(&stranger, RST, number, 0);
	} else {
		const uint32_t done = number - c->acknowledged;

		if (done && done <= c->out_bytes) {
			memmove(c->out, c->out + done, c->out_bytes - done);
			c->acknowledged = number;
			c->out_bytes -= done;
			c->sent_bytes -= done < c->sent_bytes ? done : c->sent_bytes;
			c->quiet_ms = 0;
		}
		if (get(frame + TCP + 4, 4) == c->received && len <= SEGMENT)
			input_take(c, frame + TCP + head, len);
		output_send(c);
		if (len || flags & FIN)
			segment_send(c, flags & FIN ? RST : ACK, c->acknowledged + c->sent_bytes,
				     0);
		c->port = flags & FIN ? 0 : c->port;
	}
}

void tcp_frame_take(const uint8_t *frame)
{
	const uint32_t type = own_address[0] ? get(frame + ETH_TYPE, 2) : 0;

	if (type == 0x806 && get(frame + ARP + 6, 2) == 1 &&
	    !memcmp(frame + ARP + 24, own_address, 4))
		arp_send(2, frame + ARP + 8, frame + ARP + 14);
	else if (type == 0x800 && frame[IP] == 0x45 && frame[IP + 9] == 6 &&
		 !memcmp(frame + IP + 16, own_address, 4) && get(frame + TCP + 2, 2) == PORT)
		segment_take(frame);
}

void tcp_start(const uint8_t address[4])
{
	memcpy(own_address, address, 4);
	arp_send(1, BROADCAST, own_address);
}

void tcp_tick(unsigned elapsed_ms)
{
	for (struct client *c = clients; c < clients + CLIENTS; c++) {
		const unsigned before = c->quiet_ms;

		c->quiet_ms += elapsed_ms;
		if (c->port && c->quiet_ms / RETRY_MS != before / RETRY_MS) {
			c->sent_bytes = 0;
			output_send(c);
		}
	}
}

void tcp_publish(const char *line)
{
	for (struct client *c = clients; c < clients + CLIENTS; c++)
		if (c->port && c->following)
			line_send(c, line);
}
