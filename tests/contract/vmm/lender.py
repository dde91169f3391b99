# SPDX-License-Identifier: GPL-2.0-or-later
"""A real vmm-tunnel with the caller in the place of its vmm, and a relay between two tunnels."""
import contextlib
import fcntl
import os
import socket
import struct
import subprocess
import threading

PAGE, WAIT_S = 4096, 120
ACCEPTED, COPIED, RETURNED, FAILED = range(1, 5)


def memory(pages, data=b"", seals=fcntl.F_SEAL_SHRINK | fcntl.F_SEAL_GROW):
    file = open(os.memfd_create("guest-memory", os.MFD_ALLOW_SEALING), "r+b", buffering=0)
    file.truncate(pages * PAGE)
    os.pwrite(file.fileno(), data, 0)
    fcntl.fcntl(file, fcntl.F_ADD_SEALS, seals)
    return file


def read_only(file):
    return open(f"/proc/self/fd/{file.fileno()}", "rb")


class Lender:
    def __init__(self, command, fds=()):
        self.channel = None
        self.stream, theirs = socket.socketpair()
        self.stream.settimeout(WAIT_S)
        with theirs:
            self.process = subprocess.Popen(
                [*command, "--uid", "64076", "--framed", "--pages", f"--stream={theirs.fileno()}"],
                pass_fds=[theirs.fileno(), *fds], stderr=subprocess.DEVNULL)

    def take_offer(self):
        for fd in socket.recv_fds(self.stream, 1, 1)[1]:
            self.channel = socket.socket(fileno=fd)
            self.channel.settimeout(WAIT_S)

    def reply(self):
        return struct.unpack("II", self.channel.recv(8))

    def lend(self, file):
        socket.send_fds(self.channel, [b"M"], [file.fileno()])
        return self.reply()

    def submit(self, *runs):
        self.channel.send(b"".join(struct.pack("<QI", *run) for run in runs))

    def end(self):
        """The first reply that is not COPIED."""
        self.channel.shutdown(socket.SHUT_WR)
        while (reply := self.reply())[0] == COPIED:
            pass
        return reply

    def close(self):
        if self.channel:
            self.channel.close()
        self.stream.close()


@contextlib.contextmanager
def tunnels(top, listener, source_command, target_command):
    """Gives the source and the destination. Both must exit by themselves, and not by a signal."""
    target = Lender([*target_command, f"--listen={listener.fileno()}", f"--tls={top}/tls-n2",
                     "--peer=n1"], [listener.fileno()])
    source = Lender([*source_command, f"--tls={top}/tls-n1", "--peer=n2"])
    try:
        for sender, receiver in (source, target), (target, source):
            sender.stream.sendall(b"x")
            receiver.take_offer()
        yield source, target
    finally:
        source.close()
        target.close()
        codes = [side.process.wait(WAIT_S) for side in (source, target)]
    assert codes == [0, 0], codes


class Relay:
    """Forwards so many connections to a loopback port, and records what the source sends.

    In the last connection, which carries pages, the relay inverts the byte at offset `damage`.
    """

    def __init__(self, port, count, damage=-1):
        listener = socket.create_server(("127.0.0.1", 0))
        self.port, self.seen = listener.getsockname()[1], [bytearray() for _ in range(count)]
        threading.Thread(target=self.accept, args=(listener, port, damage), daemon=True).start()

    def accept(self, listener, port, damage):
        with listener:
            for seen in self.seen:
                near, far = listener.accept()[0], socket.create_connection(("127.0.0.1", port))
                for args in ((near, far, seen, damage if seen is self.seen[-1] else -1),
                             (far, near, bytearray(), -1)):
                    threading.Thread(target=self.forward, args=args, daemon=True).start()

    @staticmethod
    def forward(source, target, seen, damage):
        with contextlib.suppress(OSError):
            while data := bytearray(source.recv(1 << 20)):
                if 0 <= damage - len(seen) < len(data):
                    data[damage - len(seen)] ^= 0xff
                seen += data
                target.sendall(data)
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)
