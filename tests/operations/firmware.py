#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Kept firmware and Secure Boot keys on native nodes. The guests need not execute.

usage: firmware.py STAGE   in the build directory, as root
"""
import hashlib
import lzma
import os
import shutil
import sys
from pathlib import Path

from cluster import HERE, Cluster, wait_until
from native import backend, launch

OVMF = "/usr/share/OVMF"
CODE = f"{OVMF}/OVMF_CODE_4M.fd"
VOLUME = "/clusterstorage/vol1"
SMALL = "--os", "linux", "--memory", "64M"


def install(c, node, code):
    """Gives the node that firmware, as a package update does. Returns its SHA-256."""
    Path(f"{c.backend.base}/shared/code").write_bytes(code)
    c.shell(node, f"mkdir -p {OVMF}; cp /shared/OVMF/*VARS* {OVMF}; "
                  f"cp /shared/code {CODE}.new; mv {CODE}.new {CODE}")
    return hashlib.sha256(code).hexdigest()


def vm(c, *words):
    return c.must("n1", "vm", *words)


def boot(c, name, node):
    c.ctl("n1", "vm", "stop", name, "--force")
    vm(c, "start", name, "--to", node)
    return vm(c, "firmware", "show", name)["running"]


def verdicts(c):
    return {(line["node"], line["subject"]): line["state"]
            for line in c.ctl("n1", "validate").body["lines"] if line["check"] == "firmware"}


def subjects(c, name):
    return "\n".join(f"{key['database']} {key['subject']}"
                     for key in vm(c, "keys", "list", name)["keys"])


def kept(c, old, new):
    vm(c, "create", "a", *SMALL, "--tpm", "on", "--disk", "vol1/a.img,size=1M")
    assert verdicts(c)["", "ovmf"] == "warning"
    assert boot(c, "a", "n1") == old
    assert boot(c, "a", "n2") == old
    vm(c, "migrate", "a", "--to", "n3", "--live")
    c.call("n3", "send_signal", "vmm", 9)
    wait_until(60, "stuck", lambda: "" if c.ctl("n1", "vm", "firmware", "show", "a").body.get(
        "running") == old else "no restart with the kept firmware")
    vm(c, "backup", "a", f"{VOLUME}/backup")
    vm(c, "import", c.shell("n1", f"ls {VOLUME}/backup/*.ovf").strip(), "--name", "restored",
       "--volume", "vol1")
    assert boot(c, "restored", "n2") == old
    vm(c, "firmware", "update", "restored")
    assert boot(c, "restored", "n2") == new
    assert boot(c, "restored", "n1") == new
    print("ok: the firmware is kept through moves, a restart and a restore, until it is updated")


def grows(c, name, old):
    assert boot(c, name, "n1") == old
    wait_until(60, "stuck", lambda: "" if c.ctl("n1", "vm", "firmware", "show", name).body.get(
        "kept") == old else f"{name} has kept no firmware")
    c.settle(c.nodes, 60)
    assert boot(c, name, "n2") == old


def released(c, old):
    """A release's file has no space for the firmware, and lacks Microsoft's KEK."""
    reference = lzma.decompress(Path(f"{HERE}/../compat/64b78b61/nvram.xz").read_bytes())
    Path(f"{c.backend.base}/shared/nvram").write_bytes(reference)
    c.shell("n1", f"cp /shared/nvram {VOLUME}/b.nvram")
    vm(c, "create", "b", *SMALL, "--tpm", "on", "--secure-boot", "on", "--disk",
       "vol1/b.img,size=1M", "--disk", "vol1/b.nvram,nvram")
    grows(c, "b", old)
    assert "KEK CA 2011" not in subjects(c, "b")
    c.shell("n2", f"cmp -n {1 << 20} /shared/nvram {VOLUME}/b.nvram")
    vm(c, "create", "c", *SMALL, "--firmware", "uefi", "--disk", "vol1/c.img,size=1M")
    vm(c, "checkpoint", "create", "c", "before")
    vm(c, "set", "c", "--tpm", "on")
    grows(c, "c", old)
    print("ok: a file of 1 MiB grows at the start, also below a checkpoint; its records stay")


def enforced(c, code):
    vm(c, "create", "s", *SMALL, "--secure-boot", "on", "--disk", "vol1/s.img,size=1M",
       "--possible", "n3")
    for firmware, cause, verdict in (
            (Path(f"{OVMF}/OVMF_CODE_4M.secboot.fd").read_bytes(), "system management", "failed"),
            (bytes(4096) + code[4096:], "could not be checked", "unknown")):
        install(c, "n3", firmware)
        reply = c.ctl("n1", "vm", "start", "s")
        assert reply.status == 1 and cause in str(reply), reply
        assert verdicts(c)["n3", "Secure Boot"] == verdict
        vm(c, "stop", "s", "--force")
    boot(c, "b", "n3")
    install(c, "n3", code)
    boot(c, "s", "n3")
    assert "KEK CA 2011" in subjects(c, "s")
    print("ok: Secure Boot starts only on a firmware that enforces it")


def enrolled(c):
    assert "VM b: Secure Boot lacks the Windows UEFI CA 2023" in c.shell("n3", "clusterctl events")
    assert "CA 2023" not in subjects(c, "b")
    vm(c, "keys", "enroll", "b")
    for name, node in ("b", "n2"), ("s", "n3"):
        boot(c, name, node)
        keys = subjects(c, name)
        assert keys.count("CA 2023") == 4 and "KEK CA 2011" in keys, keys
    print("ok: existing and new VMs get the certificates of 2023")


def check(c):
    c.create()
    shutil.copytree(OVMF, f"{c.backend.base}/shared/OVMF")
    code = Path(CODE).read_bytes()
    padding = code.index(b"\xff" * 4096)
    old = install(c, "n1", code)
    for node in "n2", "n3":
        new = install(c, node, code[:padding + 64] + b"\0" + code[padding + 65:])
    kept(c, old, new)
    released(c, old)
    enforced(c, code)
    enrolled(c)


def main(stage):
    options = launch.isolated(stage, 10000, missing=not os.path.exists(CODE) and "no ovmf")
    cluster = Cluster(backend.Native(options), f"{options.build}/tests/operations/guest.bzImage")
    try:
        check(cluster)
    finally:
        cluster.logs("operations-logs/firmware")
        cluster.close()
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
