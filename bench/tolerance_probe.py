# SPDX-License-Identifier: GPL-2.0-or-later
"""tolerance_probe.py ADDRESS round-trip|compute: one measurement of a stamper, from outside."""
import socket
import statistics
import sys
import time


def round_trip_ms(address: str) -> float:
    """The median of 100 requests, each sent as soon as the previous one is answered."""
    times = []
    with socket.create_connection((address, 7777), 60) as guest:
        lines = guest.makefile("rb")
        for _ in range(100):
            began = time.monotonic()
            guest.sendall(b"status\n")
            if not lines.readline().startswith(b"status"):
                sys.exit("the guest has not answered")
            times.append(time.monotonic() - began)
    return 1000 * statistics.median(times)


def compute_s(address: str) -> float:
    """The time for a fixed computation on two threads."""
    guests = [socket.create_connection((address, 7778), 600) for _ in range(2)]
    began = time.monotonic()
    for guest in guests:
        guest.sendall(b"c")
    if not all(guest.recv(8) for guest in guests):
        sys.exit("the guest has not answered")
    return time.monotonic() - began


if __name__ == "__main__":
    MEASUREMENTS = {"round-trip": round_trip_ms, "compute": compute_s}
    print(f"{MEASUREMENTS[sys.argv[2]](sys.argv[1]):.2f}")
