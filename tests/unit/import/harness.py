# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs clusterctl against mock_clusterd.c, with a directory as its volume.

Start the tests in the build directory.
"""
import json
import os
import random
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

BUILD = Path.cwd()
HFIMG = BUILD / "images/tool/hfimg"
MIB = 1 << 20


def run(*argv):
    subprocess.run([str(a) for a in argv], check=True, stdout=subprocess.DEVNULL)


def content(seed):
    """A disk of 2 MiB with incompressible data at both ends, and no signature or partition."""
    rng = random.Random(seed)
    return bytes(8192) + rng.randbytes(122880) + bytes(2 * MIB - 196608) + rng.randbytes(65536)


def write(name, data, encoding="utf-8"):
    path = Path(name)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(data.encode(encoding) if isinstance(data, str) else data)
    return name


def image(name, data, driver="raw", options=None):
    """Writes data as an image of that format; returns data."""
    write(name, data)
    if driver != "raw":
        os.rename(name, ".plain")
        run("qemu-img", "convert", "-f", "raw", "-O", driver, *(["-o", options] if options else []),
            ".plain", name)
    return data


def overlay(name, parent, driver, data, *options):
    """An image on top of parent in which the guest overwrote 64 KiB; returns its content."""
    run("qemu-img", "create", "-q", "-f", driver, "-b", parent, "-F", driver, *options, name)
    run("qemu-io", "-f", driver, "-c", "write -P 7 64k 64k", name)
    return data[:65536] + b"\7" * 65536 + data[131072:]


def item(kind, attributes="", **elements):
    inner = "".join(f"<rasd:{key}>{value}</rasd:{key}>" for key, value in elements.items())
    return f"<Item {attributes}><rasd:ResourceType>{kind}</rasd:ResourceType>{inner}</Item>"


def ovf(files=('ovf:href="a.vmdk"',), items=None, disks="", system="", envelope="", name="app"):
    """files: the attributes of each File.  Disk N uses file N, and is attached unless items."""
    references = "".join(f'<File ovf:id="f{i}" {a}/>' for i, a in enumerate(files))
    disks += "".join(f'<Disk ovf:diskId="d{i}" ovf:fileRef="f{i}"/>' for i in range(len(files)))
    if items is None:
        items = "".join(item(17, HostResource=f"ovf:/disk/d{i}") for i in range(len(files)))
    return f"""<?xml version="1.0" encoding="UTF-8"?>
<Envelope xmlns="urn:ovf" xmlns:ovf="urn:ovf" xmlns:rasd="urn:rasd" xmlns:vmw="urn:vmw">
<References>{references}</References><DiskSection>{disks}</DiskSection>{envelope}
<VirtualSystem ovf:id="vm"><Name>{name}</Name>{system}
<VirtualHardwareSection>{items}</VirtualHardwareSection></VirtualSystem></Envelope>
"""


class ImportCase(unittest.TestCase):
    def setUp(self):
        self.top = Path(tempfile.mkdtemp()).resolve()
        self.addCleanup(shutil.rmtree, self.top)
        self.volume, self.mock = self.top / "storage/v", self.top / "mock"
        for directory in self.volume, self.mock, self.top / "source":
            directory.mkdir(parents=True)
        os.chdir(self.top / "source")
        self.env = dict(os.environ, MOCK_CLUSTERD=str(self.mock),
                        HOLDFAST_STORAGE_DIR=str(self.volume.parent),
                        HOLDFAST_LIBEXEC_DIR=str(BUILD / "clusterd/import"))
        self.volume_blocks(512)

    def answer(self, verb, **reply):
        write(self.mock / f"{verb}.json", json.dumps({"ok": True, **reply}))

    def volume_blocks(self, size, mounted=True):
        volume = {"name": "v", "mounted": mounted, "block_bytes": size}
        self.answer("volume-state", nodes=[{"volumes": [volume]}])

    def ctl(self, *argv, wrapper=()):
        log = write(self.mock / "requests", "")
        done = subprocess.run([*wrapper, BUILD / "mocked_clusterctl", *argv], env=self.env,
                              text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.said = done.stdout
        self.requests = {r["do"]: r for r in map(json.loads, log.read_text().splitlines())}
        return done.returncode

    def attempt(self, *argv, **options):
        shutil.rmtree(self.volume)
        self.volume.mkdir()
        return self.ctl("vm", "import", "--volume", "v", *argv, **options)

    def imports(self, *argv, disks=None):
        """Returns the request vm-create.  disks: the expected content of the copied disks."""
        self.assertEqual(self.attempt(*argv), 0, self.said)
        request = self.requests["vm-create"]
        paths = [d["path"] for d in request["disks"] if not d["size"]]
        self.assertEqual(sorted(os.listdir(self.volume)), sorted(paths))
        for stat in (os.stat(self.volume / p) for p in paths):
            self.assertGreaterEqual(stat.st_blocks * 512, stat.st_size, "the copy has holes")
        if disks is not None:
            self.assertTrue([(self.volume / p).read_bytes() for p in paths] == disks, self.said)
        return request

    def refuses(self, pattern, *argv):
        self.assertIn(self.attempt(*argv), (1, 2, 5), self.said)
        self.assertRegex(self.said, pattern)
        self.assertNotIn("vm-create", self.requests)
        self.assertEqual(os.listdir(self.volume), [])


def main():
    if not shutil.which("qemu-img"):
        print("skipped: qemu-img is missing")
        sys.exit(77)
    unittest.main()
