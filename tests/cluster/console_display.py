# SPDX-License-Identifier: GPL-2.0-or-later
"""Stands in for the display of the VM "setup": an RFB 3.8 server (RFC 6143).

Its screen is blue, and turns green when Ctrl, Alt and Del are held down together.
"""
import glob
import socket
import struct
import time

DIRECTORY = "/run/holdfast/vm/setup"
WIDTH, HEIGHT = 64, 48
CTRL_ALT_DEL = {0xffe3, 0xffe9, 0xffff}
SET_ENCODINGS, KEY_EVENT = 2, 4
BODY_BYTES = {0: 19, SET_ENCODINGS: 3, 3: 9, KEY_EVENT: 7, 5: 5}


def paint(peer, pixel):
    peer.sendall(struct.pack(">BxHHHHHi", 0, 1, 0, 0, WIDTH, HEIGHT, 0) + pixel * WIDTH * HEIGHT)


def serve(peer):
    read, down = peer.makefile("rb").read, set()
    for greeting, reply_bytes in ((b"RFB 003.008\n", 12), (b"\1\1", 1), (bytes(4), 1)):
        peer.sendall(greeting)
        read(reply_bytes)
    peer.sendall(struct.pack(">HH4B3H3B3xI", WIDTH, HEIGHT, 32, 24, 0, 1, *[255] * 3, 0, 8, 16, 0))
    paint(peer, b"\0\0\xff\xff")
    while kind := read(1):
        body = read(BODY_BYTES[kind[0]])
        if kind[0] == SET_ENCODINGS:
            read(4 * int.from_bytes(body[1:], "big"))
        elif kind[0] == KEY_EVENT:
            (down.add if body[0] else down.discard)(int.from_bytes(body[3:], "big"))
            if down == CTRL_ALT_DEL:
                paint(peer, b"\0\xff\0\xff")


if __name__ == "__main__":
    while not glob.glob(f"{DIRECTORY}/*.sock"):
        time.sleep(0.1)
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(f"{DIRECTORY}/display.sock")
        listener.listen()
        serve(listener.accept()[0])
