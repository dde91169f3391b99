# SPDX-License-Identifier: GPL-2.0-or-later
"""Forwards a port of this machine's loopback interface to a node, for a browser.

A socket stays in the network namespace in which it was created. So the relay listens first, and
then enters the lab's namespace, where `lab down` finds and ends it.
"""
import contextlib
import os
import socket
import threading

from .net import join


def copy(source, sink):
    with contextlib.suppress(OSError):
        while data := source.recv(1 << 16):
            sink.sendall(data)
    with contextlib.suppress(OSError):
        sink.shutdown(socket.SHUT_WR)


def relay(client, target):
    with client, contextlib.suppress(OSError), socket.create_connection(target) as node:
        for side in client, node:
            side.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        answers = threading.Thread(target=copy, args=(node, client))
        answers.start()
        copy(client, node)
        answers.join()


def start(namespace, target):
    """Returns the local port: that of `target` (address, port) if it is free, else another."""
    try:
        listener = socket.create_server(("127.0.0.1", target[1]))
    except OSError:
        listener = socket.create_server(("127.0.0.1", 0))
    join(f"/run/netns/{namespace}")
    if os.fork():
        return listener.getsockname()[1]
    os.setsid()
    null = os.open(os.devnull, os.O_RDWR)
    for stream in range(3):
        os.dup2(null, stream)
    while True:
        threading.Thread(target=relay, args=(listener.accept()[0], target)).start()
