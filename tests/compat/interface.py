#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""interface.py SOURCE BUILD: lists what other programs can call in that tree, one item a line."""
import glob
import json
import os
import re
import subprocess
import sys

from verb_table import read, verbs

PROGRAMS = ("clusterd/clusterd", "csv/csvd", "vmm/vmm", "images/tool/hfimg", "scsi3pr/scsi3pr")
FLAG = re.compile(r"(?<![\w-])--[a-z][a-z0-9-]*")


def usage(program, option="--help"):
    return subprocess.run([program, option], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, timeout=60, check=False).stdout


def commands(build):
    text = usage(f"{build}/clusterd/ctl/clusterctl")
    if "--usage" in text:  # the releases print the syntax with --help
        text = usage(f"{build}/clusterd/ctl/clusterctl", "--usage")
    lines = dict(re.findall(r"^  clusterctl ((?:[a-z-]+(?: |$))+)(.*)", text, re.M))
    lines = {words.strip(): rest for words, rest in lines.items()}
    for words, rest in lines.items():
        yield f"command clusterctl {words}"
        for flag in FLAG.findall(rest + (lines["vm set"] if "`vm set`" in rest else "")):
            yield f"flag clusterctl {words} {flag}"
    for program in PROGRAMS:
        if os.path.exists(f"{build}/{program}"):
            for flag in FLAG.findall(usage(f"{build}/{program}")):
                yield f"flag {os.path.basename(program)} {flag}"


def requests(source):
    table = verbs(source)
    for verb, members in table.items():
        yield f"request {verb}"
        yield from (f"request {verb} {member}" for member in members)
    if not table:  # the first release lists them only in its documentation
        for cell in re.findall(r"^\| (`[^|]*)\|", read(f"{source}/docs/formats/ipc.md"), re.M):
            yield from (f"request {verb}" for verb in re.findall(r"`([a-z-]+)`", cell))


def routes(source, build):
    # Up to release 0.10 the document is a source file.
    text = read(f"{build}/console/openapi.json") or read(f"{source}/console/pages/openapi.json")
    paths = json.loads(text or "{}").get("paths", {})
    for path, methods in paths.items():
        yield from (f"route {method.upper()} {path}" for method in methods)


def agents(source):
    for path in glob.glob(f"{source}/resources/*/*"):
        if os.access(path, os.X_OK) and os.path.isfile(path):
            for kind, name in re.findall(r'<(parameter|action) name="([\w-]+)"', read(path)):
                yield f"agent {os.path.basename(path)} {kind} {name}"


def functions(source):
    for header in ("csv/lib/libcsv.h", "scsi3pr/scsi3pr.h", "images/image.h"):
        for name in re.findall(r"^[a-z][\w *]*[ *](\w+)\(", read(f"{source}/{header}"), re.M):
            yield f"function {name}"


def main(source, build):
    items = {*commands(build), *requests(source), *routes(source, build), *agents(source),
             *functions(source)}
    print("\n".join(sorted(items)))


if __name__ == "__main__":
    main(*sys.argv[1:])
