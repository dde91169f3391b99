# SPDX-License-Identifier: GPL-2.0-or-later
"""tolerance_probe.py ADDRESS round-trip|compute|silence|reads: measures a stamper from outside."""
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


def loads_watch(address: str) -> list[tuple[float, int]]:
    """Asks without a break for 3 s. Returns the time and the completed reads of each answer."""
    answers: list[tuple[float, int]] = []
    with socket.create_connection((address, 7777), 60) as guest:
        lines = guest.makefile("rb")
        while len(answers) < 2 or answers[-1][0] - answers[0][0] < 3:
            guest.sendall(b"load\n")
            line = lines.readline()
            if not line.startswith(b"load"):
                sys.exit("the guest has not answered")
            answers.append((time.monotonic(), int(line.split(b"reads=")[1])))
            time.sleep(0.005)
    return answers


def silence_ms(address: str) -> float:
    """The longest time between two answers of the tiny guest."""
    times = [at for at, _ in loads_watch(address)]
    return 1000 * max(later - earlier for earlier, later in zip(times, times[1:]))


def reads_ms(address: str) -> float:
    """The time in which the tiny guest completes 64 reads."""
    (began, before), *_, (ended, after) = loads_watch(address)
    return 64_000 * (ended - began) / max(after - before, 1)


if __name__ == "__main__":
    MEASUREMENTS = {"round-trip": round_trip_ms, "compute": compute_s, "silence": silence_ms,
                    "reads": reads_ms}
    print(f"{MEASUREMENTS[sys.argv[2]](sys.argv[1]):.2f}")
