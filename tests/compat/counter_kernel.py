#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Writes a 2 KiB bzImage to standard output, so that a saved VM is small enough to keep.

The guest prints "B" on the serial port once, and then "." for ever. The dot comes from a register
and the port's number from memory, so it continues only if both were restored.
With the argument "bios" it writes a boot sector instead, which prints a dot at each timer tick.
"""
import struct
import sys

CODE = bytes.fromhex(
    "66baf803"                # mov $0x3f8, %dx
    "b042" "ee"               # mov $'B', %al; out %al, %dx
    "6689142500000002"        # mov %dx, 0x2000000
    "b32e"                    # mov $'.', %bl
    "668b142500000002"        # again: mov 0x2000000, %dx
    "88d8" "ee"               # mov %bl, %al; out %al, %dx
    "b900000001" "e2fe"       # mov $0x1000000, %ecx; loop .
    "ebec")                   # jmp again
BOOT_SECTOR = bytes.fromhex(
    "baf803" "b042" "ee"      # mov $0x3f8, %dx; mov $'B', %al; out %al, %dx
    "31c0" "8ed8"             # xor %ax, %ax; mov %ax, %ds
    "89160006" "b32e"         # mov %dx, 0x600; mov $'.', %bl
    "8b160006" "88d8" "ee"    # again: mov 0x600, %dx; mov %bl, %al; out %al, %dx
    "fb" "f4" "ebf5"          # sti; hlt; jmp again
).ljust(510, b"\0") + b"\x55\xaa"
FIELDS = {0x1f1: b"\x01", 0x1fe: b"\x55\xaa", 0x201: b"\x6a", 0x202: b"HdrS\x0f\x02",
          0x211: b"\x01", 0x22c: struct.pack("<I", 0x7fffffff), 0x234: b"\x01", 0x236: b"\x01",
          0x238: struct.pack("<I", 2047), 0x258: struct.pack("<QI", 16 << 20, 4096),
          1024 + 0x200: CODE}

image = bytearray(2048)
for offset, value in FIELDS.items():
    image[offset:offset + len(value)] = value
sys.stdout.buffer.write(BOOT_SECTOR if sys.argv[1:] == ["bios"] else image)
