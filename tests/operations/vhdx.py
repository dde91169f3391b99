# SPDX-License-Identifier: GPL-2.0-or-later
"""Reads and edits the block table of a VHDX ([MS-VHDX] 2.2 to 2.6), independently of images/.

call() runs a function of this file on a node.
"""
import base64
import json
import shlex
import struct
import subprocess
import sys
import uuid

MIB = 1 << 20
REGIONS = 0x30000
TABLE = uuid.UUID("2dc27766-f623-4200-9d64-115e9bfd4a08").bytes_le
METADATA = uuid.UUID("8b7ca206-4790-4b9a-b8fe-575f050f886e").bytes_le
PARAMETERS = uuid.UUID("caa16737-fa36-4d43-b3b6-33f0aa44e76b").bytes_le
FIXED, DIFFERENCING = 1, 2
PRESENT, PARTIAL = 6, 7
ENTRIES = 2048  # of the first chunk, which holds at least 4 GiB in blocks of up to 2 MiB


def read(file, offset, count):
    file.seek(offset)
    return file.read(count)


def layout(file):
    """The offset of the block table, the block size and the flags."""
    regions = read(file, REGIONS, 4096)
    table, metadata = (struct.unpack_from("<Q", regions, regions.index(guid) + 16)[0]
                       for guid in (TABLE, METADATA))
    items = read(file, metadata, 4096)
    offset, = struct.unpack_from("<I", items, items.index(PARAMETERS) + 16)
    return (table, *struct.unpack("<II", read(file, metadata + offset, 8)))


def qcow2_allocated(path):
    """As qemu-img sees the overlay alone, in the 2 MiB blocks of a VHDX overlay."""
    image = {"driver": "qcow2", "backing": None, "file": {"driver": "file", "filename": path}}
    extents = json.loads(subprocess.check_output(
        ["qemu-img", "map", "-U", "--output=json", f"json:{json.dumps(image)}"]))
    return 4096, sorted({block for e in extents if "offset" in e for block in range(
        e["start"] // (2 * MIB), (e["start"] + e["length"] - 1) // (2 * MIB) + 1)})


def allocated(*paths):
    """For each file: the sectors of a block, and the blocks that take space, unless fixed."""
    result = []
    for path in paths:
        if path.endswith(".aqcow"):
            result.append(qcow2_allocated(path))
            continue
        with open(path, "rb", 0) as file:
            table, block_bytes, flags = layout(file)
            entries = struct.unpack(f"<{ENTRIES}Q", read(file, table, 8 * ENTRIES))
        result.append((block_bytes // 512, [block for block, entry in enumerate(entries)
                                            if entry & 7 >= PRESENT and flags != FIXED]))
    return result


def partial_write(path, sector, encoded):
    """Writes within one block of a differencing file as Hyper-V does, with a sector bitmap."""
    data = base64.b64decode(encoded)
    with open(path, "r+b") as file:
        table, block_bytes, flags = layout(file)
        assert flags & DIFFERENCING

        def place(index, state, content):
            entry, = struct.unpack("<Q", read(file, table + 8 * index, 8))
            if not entry:
                entry = -(-file.seek(0, 2) // MIB) * MIB | state
                file.seek(entry - state)
                file.write(content)
                file.seek(table + 8 * index)
                file.write(struct.pack("<Q", entry))
            return entry // MIB * MIB
        bitmap = place((512 << 23) // block_bytes, PRESENT, bytes(MIB))
        block = place(sector * 512 // block_bytes, PARTIAL, b"\xee" * block_bytes)
        bits = int.from_bytes(read(file, bitmap, MIB), "little")
        file.seek(bitmap)
        file.write((bits | (1 << len(data) // 512) - 1 << sector).to_bytes(MIB, "little"))
        file.seek(block + sector * 512 % block_bytes)
        file.write(data)


def call(cluster, node, function, *arguments):
    """Returns the function's result."""
    with open(__file__, encoding="utf-8") as file:
        argv = ["python3", "-S", "-c", file.read(), json.dumps([function.__name__, *arguments])]
    return json.loads(cluster.shell(node, shlex.join(argv)))


if __name__ == "__main__":
    NAME, *ARGUMENTS = json.loads(sys.argv[1])
    print(json.dumps(globals()[NAME](*ARGUMENTS)))
