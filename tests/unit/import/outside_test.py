#!/usr/bin/python3 -B
# SPDX-License-Identifier: GPL-2.0-or-later
"""What a description may name, and what the programs that read it can do."""
import os
import stat
import unittest

from harness import BUILD, ImportCase, content, main, write

A, SECRET = content(1), content(2)
DISK = "<disk><driver type='raw'/><source file='%s'/></disk>"
ROOT = unittest.skipIf(os.geteuid(), "needs root")


class Outside(ImportCase):
    def setUp(self):
        super().setUp()
        os.chmod(write("a.raw", A), 0o600)
        self.secret = os.path.abspath(write("../private/secret.img", SECRET))
        os.chmod(self.secret, 0o600)

    @staticmethod
    def domain(path):
        disks = DISK % os.path.abspath("a.raw") + DISK % path
        return write("vm.xml", f"<domain><devices>{disks}</devices></domain>")

    def test_file_outside_the_directory(self):
        self.refuses(f"add --allow {self.secret}", self.domain(self.secret))
        self.refuses("add --allow", "vm.xml", "--plan")
        self.refuses("add --allow", write("9.conf", f"memory: 64\nscsi0: {self.secret}\n"))
        self.refuses("add --allow", "vm.xml", "--allow", self.secret[:-1])
        self.refuses("expected /PATH", "vm.xml", "--allow", "../private")
        for allowed in self.secret, os.path.dirname(self.secret):
            self.imports("vm.xml", "--allow", allowed, disks=[A, SECRET])

    def test_symbolic_link(self):
        os.symlink(self.secret, "link.img")
        self.refuses(f"add --allow {self.secret}", self.domain("link.img"))
        self.imports("link.img", disks=[SECRET])  # the administrator named this one

    @ROOT
    def test_device_node_in_the_directory(self):
        os.mknod("node.img", stat.S_IFBLK | 0o600, os.makedev(0, 0))
        self.refuses("the block device", self.domain("node.img"))

    def test_vlan(self):
        self.answer("status", level=9)
        self.answer("network-list", objects=[{"name": "sw", "kind": "switch"}])
        write("9.conf", "memory: 64\nscsi0: a.raw\nnet0: virtio=02:00:00:00:09:01,tag=20\n")
        self.refuses("add --allow vlan=20", "9.conf", "--net", "sw")
        for options in ("sw", "--allow", "vlan=10-30"), ("sw,vlan=20",):
            self.assertEqual(self.imports("9.conf", "--net", *options)["nets"][0]["vlan"], 20)

    @ROOT
    def test_parser_that_was_taken_over(self):
        os.mkdir("bin")
        os.symlink(BUILD / "clusterd/import/vm-describe", "bin/vm-describe")
        os.chmod(write("bin/vm-disk-copy", f"""#!/bin/sh
exec 2> /dev/null
[ "$(id -u)" != 0 ] && cat a.raw > "$2" || exit
cat {self.secret} >> "$2" || chmod 666 {self.secret} a.raw || truncate -s 0 a.raw ||
    kill -0 $PPID || touch {self.volume}/other || printf '{{}}'
"""), 0o755)
        self.env["HOLDFAST_LIBEXEC_DIR"] = os.path.abspath("bin")
        self.imports("a.raw", disks=[A])


main()
