# SPDX-License-Identifier: GPL-2.0-or-later
"""A TCP relay with a round trip of 50 ms and a bandwidth limit, and QEMU's backup through it."""
import contextlib
import json
import os
import queue
import socket
import subprocess
import tempfile
import threading
import time

DELAY_S = 0.025


class Link:
    def __init__(self, address: tuple[str, int], to: tuple[str, int]) -> None:
        self.bytes, self.rate = 0, float("inf")
        threading.Thread(target=self.serve, args=(socket.create_server(address), to),
                         daemon=True).start()

    def serve(self, server: socket.socket, to: tuple[str, int]) -> None:
        while True:
            with contextlib.suppress(OSError):
                ends = server.accept()[0], socket.create_connection(to)
                for source, sink in ends, ends[::-1]:
                    wire: queue.Queue[tuple[float, bytes]] = queue.Queue()
                    sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    for half, end in (self.take, source), (self.deliver, sink):
                        threading.Thread(target=half, args=(end, wire), daemon=True).start()

    def take(self, source: socket.socket, wire: "queue.Queue[tuple[float, bytes]]") -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                self.bytes += len(data)
                time.sleep(len(data) / self.rate)
                wire.put((time.monotonic() + DELAY_S, data))
        wire.put((0, b""))

    def deliver(self, sink: socket.socket, wire: "queue.Queue[tuple[float, bytes]]") -> None:
        with contextlib.suppress(OSError):
            for due, data in iter(wire.get, (0, b"")):
                time.sleep(max(0, due - time.monotonic()))
                sink.sendall(data)
            sink.shutdown(socket.SHUT_RDWR)


def qemu_backup(host: str, port: int, size: int, offsets: list[int]) -> tuple[int, float]:
    """Bytes and seconds of an incremental blockdev-backup after writes of 4 KiB."""
    link = Link((host, port), (host, port + 100))
    with tempfile.NamedTemporaryFile() as disk, contextlib.ExitStack() as stack:
        def start(*argv: str) -> "subprocess.Popen[str]":
            process = subprocess.Popen(argv, text=True, stdin=subprocess.PIPE,
                                       stdout=subprocess.PIPE)
            stack.callback(process.kill)
            return process

        def qmp(command: str, until: str = '"return"', **arguments: object) -> None:
            print(json.dumps({"execute": command, "arguments": {
                key.replace("_", "-"): value for key, value in arguments.items()}}),
                file=qemu.stdin, flush=True)
            line = next(line for line in qemu.stdout or () if until in line or '"error"' in line)
            assert '"error"' not in line, line
        start("qemu-nbd", "-b", host, "-p", str(port + 100), "--image-opts",
              f"driver=null-co,size={size}")
        disk.write(os.urandom(size))
        disk.flush()
        qemu = start("qemu-system-x86_64", "-M", "none", "-display", "none", "-qmp", "stdio",
                     "-drive", f"file={disk.name},format=raw,if=none,id=d")
        qmp("qmp_capabilities")
        qmp("block-dirty-bitmap-add", node="d", name="b")
        for offset in offsets:
            qmp("human-monitor-command", command_line=f'qemu-io d "write -q {offset} 4k"')
        qmp("blockdev-add", driver="nbd", node_name="t",
            server={"type": "inet", "host": host, "port": str(port)})
        since = time.monotonic()
        qmp("blockdev-backup", "BLOCK_JOB_COMPLETED", device="d", target="t", sync="incremental",
            bitmap="b")
    return link.bytes, time.monotonic() - since
