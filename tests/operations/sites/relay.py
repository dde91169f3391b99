# SPDX-License-Identifier: GPL-2.0-or-later
"""Stands in the link with both sites' keys, so that a check can hold or change single records."""
import contextlib
import json
import select
import socket
import ssl
import struct
import tempfile
import threading
from typing import NamedTuple

import zstandard

from sites.world import DR, MAIN

HEAD = struct.Struct("<IHHIIQQ")
WRITE, HASH, MESSAGE, MANIFEST, COMMIT, ACK, MEMORY = 1, 7, 8, 9, 11, 12, 13
NAMES = {WRITE: "write", HASH: "hash", MANIFEST: "manifest", COMMIT: "commit", ACK: "ack",
         MEMORY: "memory"}
PORT = 7404


class Record(NamedTuple):
    kind: int
    flags: int
    disk: int
    offset: int
    length: int
    payload: bytes

    def __bytes__(self):
        return HEAD.pack(0, *self[:3], len(self.payload), *self[3:5]) + self.payload

    def with_members(self, **members):
        return self._replace(payload=json.dumps({**json.loads(self.payload), **members}).encode())


class End:
    def __init__(self, tls):
        self.tls, self.data = tls, b""
        self.unpacker = zstandard.ZstdDecompressor().decompressobj()
        self.packer = zstandard.ZstdCompressor(1).compressobj()

    def fileno(self):
        return self.tls.fileno()

    def records(self):
        self.tls.setblocking(False)
        with contextlib.suppress(ssl.SSLWantReadError):
            if not (packed := self.tls.recv(65536)):
                raise ConnectionError
            self.data += self.unpacker.decompress(packed)
        self.tls.settimeout(60)
        data, at = self.data, 0
        while at + HEAD.size <= len(data):
            _, kind, flags, disk, size, offset, length = HEAD.unpack_from(data, at)
            if at + HEAD.size + size > len(data):
                break
            at += HEAD.size + size
            yield Record(kind, flags, disk, offset, length, data[at - size:at])
        self.data = data[at:]

    def send(self, data):
        self.tls.sendall(self.packer.compress(bytes(data))
                         + self.packer.flush(zstandard.COMPRESSOBJ_FLUSH_BLOCK))


def identity(c, site, protocol):
    context = ssl.SSLContext(protocol)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    if protocol == ssl.PROTOCOL_TLS_SERVER:
        context.num_tickets = 0
    with tempfile.NamedTemporaryFile("w") as file:
        print(c.shell(site, "cd /var/lib/holdfast/tls && cat join.key join.pem ca.pem"), file=file,
              flush=True)
        context.load_cert_chain(file.name)
    return context


class Relay:
    """rules[STEP](record, end) passes on the next record of that step, or does not.

    A step is a kind in NAMES or a message; the receiver's answers to both end in " reply".
    """

    def __init__(self, c):
        self.c, self.rules, self.last, self.servers, self.round = c, {}, {}, [], 0
        self.next_rules, self.open = {}, threading.Event()
        self.open.set()

    def __enter__(self):
        c = self.c
        for site, name, to, address in zip((MAIN, DR), ("dr", "main"), (DR, MAIN), c.backend.own):
            self.servers.append(socket.create_server((address, PORT)))
            contexts = (identity(c, to, ssl.PROTOCOL_TLS_SERVER),
                        identity(c, site, ssl.PROTOCOL_TLS_CLIENT))
            threading.Thread(target=self.serve, args=(self.servers[-1], to, *contexts),
                             daemon=True).start()
            c.do(site, f"replica pair {name} --address {address}")
        return self

    def __exit__(self, failure, *_):
        self.disconnect()
        for server in self.servers:
            server.shutdown(socket.SHUT_RDWR)
            server.close()
        if not failure:
            self.c.pair(MAIN, DR)

    def disconnect(self):
        self.round += 1

    def serve(self, server, *route):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.connect, args=(server.accept()[0], *route),
                                 daemon=True).start()

    def connect(self, accepted, to, inward, outward):
        with (contextlib.suppress(OSError), accepted,
              outward.wrap_socket(socket.create_connection((self.c.backend.address(to), PORT), 20))
              as receiver, inward.wrap_socket(accepted, server_side=True) as sender):
            self.carry(End(sender), End(receiver))

    def carry(self, sender, receiver):
        self.open.wait()
        if self.next_rules:
            self.open.clear()
            self.rules, self.next_rules = self.next_rules, {}
        began, message = self.round, ""
        while began == self.round:
            for end in select.select([sender, receiver], [], [], 0.2)[0]:
                for record in end.records():
                    if record.kind == MESSAGE and end is sender:
                        message = json.loads(record.payload).get("do", "start" if message
                                                                 else "hello")
                    step = message if record.kind == MESSAGE else NAMES.get(record.kind, "")
                    step += " reply" if end is receiver and record.kind != ACK else ""
                    rule = self.rules.pop(step, lambda record, to: to.send(record))
                    rule(record, receiver if end is sender else sender)
                    self.last[step] = record

    @contextlib.contextmanager
    def held(self, step, begin):
        """Calls begin(), and holds the link at that step."""
        released = threading.Event()
        self.rules[step] = lambda record, to: released.wait() and to.send(record)
        begin()
        self.c.until(lambda: list(self.rules), lambda steps: step not in steps)
        yield
        released.set()

    @contextlib.contextmanager
    def one_connection(self, step, rule):
        """The next connection gets the rule. Later ones wait, so they can repair nothing."""
        self.next_rules = {step: rule}
        self.disconnect()
        self.c.until(lambda: not self.next_rules)
        yield
        self.open.set()

    @contextlib.contextmanager
    def closed(self):
        """New connections wait."""
        self.open.clear()
        yield
        self.open.set()
