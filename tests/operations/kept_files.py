# SPDX-License-Identifier: GPL-2.0-or-later
"""Checks of tasks.py: a new VM leaves the kept files of a deleted VM of its name alone."""
from cluster import wait_until
from guest_os import UEFI_STAND_IN, shown
from operations import MACHINE

SMALL = "--os", "linux", "--memory", "64M"


def vm(c, *words):
    return c.must(c.nodes[0], "vm", *words)


def shell(c, line):
    return c.shell(c.nodes[0], f"cd /clusterstorage/vol1 && {line}")


def paths(c, name):
    return [disk["path"] for disk in shown(c, name)["disks"]]


def delete_and_keep(c, name):
    """Also checks that no file that was kept earlier has changed."""
    files = " ".join(paths(c, name))
    vm(c, "delete", name, "--keep-disks")
    shell(c, f"sha256sum {files} >> /run/kept && sha256sum --quiet -c /run/kept >&2")


def new_variables_and_seed(c):
    shell(c, UEFI_STAND_IN)
    for suffix, disk in ("", "k.img,size=1M"), ("-2", "k.img"), ("-3", "k.img"):
        shell(c, f"echo 'fqdn: k{suffix}' > /run/user-data")
        vm(c, "create", "k", *SMALL, "--tpm", "on", "--disk", f"vol1/{disk}",
           "--cloud-init", "/run/user-data")
        assert paths(c, "k") == ["k.img", f"k-seed{suffix}.img", f"k{suffix}.nvram"], paths(c, "k")
        shell(c, f"echo {suffix} used | dd of=k{suffix}.nvram conv=notrunc status=none")
        delete_and_keep(c, "k")


def later_variables_and_seed(c):
    for suffix in "", "-2":
        vm(c, "create", "l", *SMALL, "--firmware", "bios", "--disk", f"vol1/l{suffix}.img,size=1M")
        vm(c, "set", "l", "--firmware", "uefi")
        for _ in range(2):  # the VM's own seed of the same data stays
            vm(c, "cloud-init", "l", "/run/user-data")
            _, nvram, seed = paths(c, "l")
            assert nvram == f"l{suffix}.nvram", nvram
            assert seed[len("l-seed-") + 16:] == f"{suffix}.img", seed
        delete_and_keep(c, "l")


def clones_get_free_names(c):
    vm(c, "create", "model", *MACHINE, "--disk", "vol1/model1.img,size=1M", "--disk",
       "vol1/model2.img,size=1M", "--template", "on")
    shell(c, "mv model2.img away.img")
    assert c.ctl(c.nodes[0], "vm", "clone", "model", "m").status == 1
    wait_until(c.setup_s, "stuck", lambda: "" if c.ctl(
        c.nodes[0], "vm", "show", "m").status == 1 else "the partial clone remains")
    shell(c, "mv away.img model2.img")
    for expected in ["m.img", "m-2.img"], ["m-3.img", "m-2-2.img"]:
        vm(c, "clone", "model", "m")
        assert paths(c, "m") == expected, paths(c, "m")
        delete_and_keep(c, "m")
    for kind in "--linked", "--instant":
        vm(c, "clone", "model", "m", kind)
        assert [path.removeprefix("_link.") for path in paths(c, "m")] == ["m-4.img", "m-2-3.img"]
        vm(c, "delete", "m")


def chosen_names_are_refused(c):
    """A name that the user has chosen is never changed, nor is that of an import's disk."""
    shell(c, "head -c 1M /dev/urandom > /run/k.raw")
    for words, remedy in (
            (("create", "k", *MACHINE, "--disk", "vol1/k.img,size=1M"), "move the file away"),
            (("import", "/run/k.raw", "--volume", "vol1", "--name", "k"), "--name")):
        reply = c.ctl(c.nodes[0], "vm", *words)
        assert reply.status == 1 and "vol1/k.img" in reply.body["error"], reply
        assert remedy in reply.body["error"], reply
    shell(c, "sha256sum --quiet -c /run/kept >&2")


CHECKS = (new_variables_and_seed, later_variables_and_seed, clones_get_free_names,
          chosen_names_are_refused)
