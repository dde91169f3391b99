#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Compares the manual's limits, verb lists, commands and links with the source tree.

Each check takes a function that reads a file, so that every run can also plant faults.
"""
import os
import re
import shlex
import subprocess
import sys

import pages

LIMITS_PAGE, INDEX = "docs/guide/limits.md", "docs/guide/README.md"
VMM_PAGE, VMM_TABLE = "docs/man/vmm-control.7", "vmm/control/control_verbs.c"
LIMITS = {
    "Nodes": "CL_NODES_MAX",
    "Cluster network links": "CORE_LINKS_MAX",
    "Volumes": "CORE_VOLUMES_MAX",
    "File locks per volume": "CSV_LOCKS_MAX",
    "Lock waiters per volume": "CSV_LOCK_WAITERS_MAX",
    "VMs per cluster": "CORE_VMS_MAX",
    "VMs per node": "CORE_REPORT_MAX",
    "Disks of all VMs": "CORE_CLUSTER_DISKS_MAX",
    "Checkpoint overlays of all VMs": "CORE_CLUSTER_LAYERS_MAX",
    "MiB of changes in one `config import`": "CORE_BATCH_MAX >> 20",
    "Resources": "CORE_SERVICES_MAX",
    "Fence devices": "CORE_DEVICES_MAX",
    "Notification recipients": "CORE_RECEIVERS_MAX",
    "Spare nodes": "CORE_SPARE_MAX",
    "Bytes in a name": "CL_NAME_MAX - 1",
    "vCPUs": "CL_VM_CPUS_MAX",
    "Memory in GiB": "CORE_MEMORY_MIB_MAX >> 10",
    "NUMA nodes": "CORE_NUMA_MAX",
    "Disks": "CORE_DATA_DISKS_MAX",
    "Disks of a legacy VM": "CORE_VMM_DISKS_MAX",
    "Disk hotplug slots of a legacy VM": "CORE_BAYS",
    "Disk size in TiB": "CORE_DISK_MAX >> 40",
    "VMs that share a disk": "CL_PR_INITIATORS",
    "Checkpoints": "CORE_CHECKPOINTS_MAX",
    "NICs": "CORE_NETS_MAX",
    "NICs of a legacy VM": "CORE_VMM_NETS_MAX",
    "Queues per NIC": "CL_NET_QUEUES_MAX",
    "MTU": "CL_MTU_MAX",
}
README_LIMITS = {"vCPUs": "vCPUs", "disks": "Disks", "NICs": "NICs",
                 "volumes": "Volumes", "VMs": "VMs per cluster", "Linux nodes": "Nodes"}
HEADERS = ("clusterd/core/core.h", "clusterd/core/vm/grow.h", "csv/locks/table.h")


def differences(page, documented, actual):
    yield from (f"{page}: {name} is missing" for name in sorted(set(actual) - set(documented)))
    yield from (f"{page}: {name} is unknown" for name in sorted(set(documented) - set(actual)))


def limits(read):
    """The compiler compares each figure with its constant."""
    rows = re.findall(r"^\| (.*?) \| ([\d,]+) \|", read(LIMITS_PAGE), re.M)
    yield from differences(LIMITS_PAGE, dict(rows), LIMITS)
    claims = [(LIMITS_PAGE, name, value) for name, value in rows if name in LIMITS]
    claims += [("README.md", name, value) for noun, name in README_LIMITS.items()
               for value in re.findall(rf"(\d[\d,]*) {noun}\b", read("README.md"))]
    source = [f'#include "{header}"' for header in HEADERS]
    source += [f'_Static_assert(({LIMITS[name]}) == {value.replace(",", "")}, '
               f'"{page}: {name}: {value} is not {LIMITS[name]}");' for page, name, value in claims]
    done = subprocess.run([*shlex.split(os.environ.get("CC", "cc")), "-fsyntax-only",
                           f"-I{pages.ROOT}", "-xc", "-"],
                          input="\n".join(source), text=True, capture_output=True, check=False)
    if done.returncode:
        yield done.stderr


def control_verbs(read):
    for page, section, entry, table in (
            (VMM_PAGE, r"\.SH VERBS(.*?)\n\.SH", r"\.TP\n\.B[IR]? ([a-z-]+)", VMM_TABLE),
            ("docs/man/csvd.8", r"\.SH CONTROL SOCKET(.*?)\n\.SH", r"\.T[PQ]\n\.B ([a-z-]+)",
             "csv/control.c")):
        text = re.search(section, read(page).replace("\\-", "-"), re.S)[1]
        yield from differences(page, re.findall(entry, text),
                               re.findall(r'\{ ?"([a-z-]+)", (?:\.\w+ = )?\w*(?:do|call)_\w+ ?\}',
                                          read(table)))


def all_pages():
    return ["README.md", *(f"docs/guide/{path.name}"
                           for path in sorted(pages.ROOT.glob("docs/guide/*.md")))]


def clusterctl_verbs(read):
    """Also covers commands in running text, and those that walk.py cannot run."""
    verbs = re.findall(r'\bctl_\w+,\s*"([a-z][a-z-]*(?: [a-z][a-z|-]*)*)',
                       read("clusterd/requests/verb_table.h"))
    for page in all_pages():
        for words in re.findall(r"\bclusterctl ((?:[a-z][a-z-]* ?)+)", read(page)):
            typed = words.split()
            if not any(all(word in choice.split("|") for word, choice in zip(typed, verb.split()))
                       for verb in verbs):
                yield f"{page}: clusterctl has no command '{words.strip()}'"


def links(read):
    yield from differences(INDEX, ["README.md", INDEX, *pages.guide_pages(read(INDEX))],
                           all_pages())
    for page in all_pages():
        for name, anchor in re.findall(r"\]\((?!https?:)([^)#]*)#?([^)]*)\)", read(page)):
            target = os.path.join(os.path.dirname(page), name) if name else page
            if not (pages.ROOT / target).exists():
                yield f"{page}: the link target {name} does not exist"
            elif anchor and anchor not in [
                    re.sub(r"[^\w -]", "", heading).lower().replace(" ", "-")
                    for heading in re.findall(r"^#+ (.*)", read(target), re.M)]:
                yield f"{page}: {target} has no section {anchor}"


FAULTS = (
    (limits, LIMITS_PAGE, "| Volumes | ", "| Volumes | 1"),
    (limits, LIMITS_PAGE, "| NICs |", "| GPUs |"),
    (limits, "README.md", " vCPUs", "0 vCPUs"),
    (control_verbs, VMM_TABLE, '{ "quit",', '{ "planted", do_quit }, { "quit",'),
    (control_verbs, VMM_PAGE, ".SH VERBS", ".SH VERBS\n.TP\n.B planted"),
    (control_verbs, "csv/control.c", '"detach"', '"planted"'),
    (clusterctl_verbs, "README.md", "vm migrate", "vm teleport"),
    (links, "README.md", "limits.md", "planted.md"),
    (links, "README.md", "#add-a-witness", "#planted"),
    (links, INDEX, "[Limits](limits.md)", "Limits"),
)


def catches(check, path, old, new):
    return any(check(lambda name: pages.read(name).replace(old, new if name == path else old)))


def main():
    problems = [problem for check in (limits, control_verbs, clusterctl_verbs, links)
                for problem in check(pages.read)]
    problems += [f"planted fault not caught: {fault[1:]}" for fault in FAULTS
                 if not catches(*fault)]
    print("\n".join(problems) or f"{len(all_pages())} pages and {len(LIMITS)} limits agree with "
          f"the code; {len(FAULTS)} planted faults caught")
    return int(bool(problems))


if __name__ == "__main__":
    sys.exit(main())
