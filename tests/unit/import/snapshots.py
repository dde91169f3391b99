# SPDX-License-Identifier: GPL-2.0-or-later
"""A source VM whose disk gets snapshots, and what that disk must hold.

ESXi's two delta formats are built from their descriptions, not by ESXi.
"""
import struct

from harness import HFIMG, MIB, content, image, run, write

GRAIN, SECTORS = 4096, 2 * MIB // 512
EXTENSIONS = {"vmfsSparse": "vmdk", "seSparse": "vmdk", "qcow2": "qcow2", "vhdx": "vhdx"}


def vmfs_sparse(grains):
    """The header, a directory in sector 4, and its one table. Each sector is a grain."""
    table, data = [0] * SECTORS, b""
    for number, value in grains.items():
        table[8 * number:8 * number + 8] = range(37 + len(data) // 512, 45 + len(data) // 512)
        data += bytes([value]) * GRAIN
    header = struct.pack("<4s7I", b"COWD", 1, 3, SECTORS, 1, 4, 1, 37 + len(data) // 512)
    return header.ljust(2048, b"\0") + struct.pack(f"<I508x{SECTORS}I", 5, *table) + data


def se_sparse(grains):
    """Two headers, a directory and one table. Zeros are unmapped or zero grains, without data."""
    table, data = [0] * 4096, b""
    for number, value in grains.items():
        table[number] = 3 << 60 | len(data) // GRAIN << 48 if value else 1 + number % 2 << 60
        data += bytes([value]) * GRAIN * bool(value)
    header = struct.pack("<5Q40x2Q32x4Q32x2Q304x", 0xcafebabe, 0x200000001, SECTORS, 8, 64,
                         1, 1, 2, 1, 3, 64, 67, SECTORS)
    return header + struct.pack("<Q504xQ504x4096Q", 0xcafecafe, 1 << 60, *table) + data


class Source:
    def __init__(self, kind):
        self.kind, self.count = kind, 0
        self.chain = [(f"{kind}0.{EXTENSIONS[kind]}", content(1))]
        if EXTENSIONS[kind] == "vmdk":
            self.vmdk_write(self.top, "vmfs", self.data, "parentCID=ffffffff")
        else:
            image(self.top, self.data, kind)

    top = property(lambda self: self.chain[-1][0])
    data = property(lambda self: self.chain[-1][1])

    @staticmethod
    def vmdk_write(name, kind, data, parent):
        """All content IDs are equal, as ESXi leaves them until the first write."""
        extent = write(name.replace(".", "-flat." if kind == "vmfs" else "-delta."), data)
        write(name, f'# Disk DescriptorFile\nversion=1\nCID=12345678\n{parent}\n'
                    f'createType="{kind}"\nRW {SECTORS} {kind.upper()} "{extent}"\n')

    def snapshot(self, grains):
        """The guest then fills these grains, each with one value."""
        self.count += 1
        name, data = f"{self.kind}{self.count}.{EXTENSIONS[self.kind]}", bytearray(self.data)
        for number, value in grains.items():
            data[number * GRAIN:(number + 1) * GRAIN] = bytes([value]) * GRAIN
        if self.kind == "qcow2":
            run("qemu-img", "create", "-f", "qcow2", "-ocluster_size=4k", "-b", self.top, "-Fqcow2",
                name)
            run("qemu-io", name, *(f"-cwrite {f'-P {value}' if value else '-z'} {number * GRAIN} 4k"
                                   for number, value in grains.items()))
        elif self.kind == "vhdx":
            run(HFIMG, "convert", "--force", write("../new.raw", data), "../new.vhdx")
            run(HFIMG, "create", name, "--parent", "../new.vhdx", "--block", "1M")
            run(HFIMG, "rebase", name, self.top)
        else:
            self.vmdk_write(name, self.kind,
                            (se_sparse if self.kind == "seSparse" else vmfs_sparse)(grains),
                            f'parentCID=12345678\nparentFileNameHint="{self.top}"')
        self.chain.append((name, bytes(data)))
        write("crm.vmx", f"memSize = 256\nscsi0:0.present = TRUE\nscsi0:0.fileName = {name}\n")
