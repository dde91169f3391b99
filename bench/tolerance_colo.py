# SPDX-License-Identifier: GPL-2.0-or-later
"""One step of QEMU's COLO, on a node, for bench/tolerance.

usage: tolerance_colo.py primary|secondary|pair|check|quit PRIMARY SECONDARY GUEST_DIRECTORY APPEND

Each side has a disk of its own, which is not replicated: COLO does less than it would in use.
"""
import json
import os
import socket
import subprocess
import sys
import time
from typing import Any

MONITOR, DISK, TAP = "/run/colo.qmp", "/var/lib/colo.img", "colo0"
INPUT_PORT, OUTPUT_PORT, MIGRATION_PORT = 9003, 9004, 9998
PAIRING_S = 600


def qmp(command: str, arguments: dict[str, Any] | None = None) -> Any:
    with socket.socket(socket.AF_UNIX) as monitor:
        monitor.settimeout(PAIRING_S)
        monitor.connect(MONITOR)
        for name, members in (("qmp_capabilities", {}), (command, arguments or {})):
            monitor.sendall(json.dumps({"execute": name, "arguments": members}).encode())
        replies = (r for r in map(json.loads, monitor.makefile()) if {"return", "error"} & set(r))
        next(replies)
        reply: dict[str, Any] = next(replies, {"return": None})
    if "error" in reply:
        sys.exit(f"{command}: {reply['error']['desc']}")
    return reply["return"]


def start(directory: str, append: str, options: str) -> None:
    with open(DISK, "wb") as disk:
        disk.truncate(16 << 20)
    # With q35, the secondary of QEMU 7.2 aborts when it loads a checkpoint.
    machine = (f"-M pc -accel {os.environ.get('COLO_ACCEL', 'kvm -cpu host')} -smp 2 -m 128"
               f" -nodefaults -display none -serial null -kernel {directory}/vmlinuz"
               f" -initrd {directory}/initrd -drive if=none,id=d,file={DISK},format=raw"
               " -device virtio-blk-pci,drive=d,serial=gen-1"
               f" -netdev tap,id=n,ifname={TAP},script=no,downscript=no,vnet_hdr=off"
               " -device virtio-net-pci,netdev=n,romfile="
               f" -qmp unix:{MONITOR},server=on,wait=off {options}")
    with open("/run/colo.log", "wb") as log:
        qemu = subprocess.Popen(["qemu-system-x86_64", *machine.split(), "-append", append],
                                stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                start_new_session=True)
    while not os.path.exists(MONITOR):
        if qemu.poll() is not None:
            sys.exit("QEMU has ended; see /run/colo.log")
        time.sleep(0.2)
    qmp("query-status")


def socket_add(name: str, host: str, port: int, server: bool) -> None:
    data = {"addr": {"type": "inet", "data": {"host": host, "port": str(port)}},
            "server": server, "nodelay": True, **({"wait": False} if server else {})}
    qmp("chardev-add", {"id": name, "backend": {"type": "socket", "data": data}})


def pair(primary: str, secondary: str) -> None:
    """Both guests get each frame, and the primary's frames leave through the comparison."""
    qmp("stop")
    socket_add("input", primary, INPUT_PORT, True)
    socket_add("theirs", primary, OUTPUT_PORT, True)
    for name, port in (("ours", 9001), ("released", 9005)):
        socket_add(f"{name}-a", "127.0.0.1", port, True)
        socket_add(f"{name}-b", "127.0.0.1", port, False)
    time.sleep(3)  # the secondary tries to connect once a second
    objects: list[tuple[str, dict[str, str]]] = [
        ("filter-mirror", {"netdev": "n", "queue": "tx", "outdev": "input"}),
        ("filter-redirector", {"netdev": "n", "queue": "rx", "indev": "released-a"}),
        ("filter-redirector", {"netdev": "n", "queue": "rx", "outdev": "ours-a"}),
        ("iothread", {}),
        ("colo-compare", {"primary_in": "ours-b", "secondary_in": "theirs",
                          "outdev": "released-b", "iothread": "o3"})]
    for number, (kind, members) in enumerate(objects):
        qmp("object-add", {"qom-type": kind, "id": f"o{number}", **members})
    qmp("migrate-set-capabilities", {"capabilities": [{"capability": "x-colo", "state": True}]})
    qmp("migrate", {"uri": f"tcp:{secondary}:{MIGRATION_PORT}"})
    end = time.monotonic() + PAIRING_S
    while qmp("query-migrate")["status"] in ("setup", "active") and time.monotonic() < end:
        time.sleep(1)
    check()


def check() -> None:
    if (state := qmp("query-migrate"))["status"] != "colo":
        sys.exit(f"COLO does not run: {state}")


def main(step: str, primary: str, secondary: str, directory: str, append: str) -> None:
    if step == "primary":
        start(directory, append, "")
        subprocess.run(["ip", "link", "set", TAP, "master", "vmbr0", "up"], check=True)
    elif step == "secondary":
        peer = f"host={primary},nodelay=on,reconnect=1"
        start(directory, append,
              f"-chardev socket,id=input,port={INPUT_PORT},{peer}"
              f" -chardev socket,id=output,port={OUTPUT_PORT},{peer}"
              " -object filter-redirector,id=o0,netdev=n,queue=tx,indev=input"
              " -object filter-redirector,id=o1,netdev=n,queue=rx,outdev=output"
              " -object filter-rewriter,id=o2,netdev=n,queue=all"
              f" -incoming tcp:{secondary}:{MIGRATION_PORT}")
    elif step == "pair":
        pair(primary, secondary)
    elif step == "check":
        check()
    else:
        qmp("quit")


if __name__ == "__main__":
    main(*sys.argv[1:])
