#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Messages and documentation use the standard terms in the last table of docs/glossary.md.

Comments, identifiers and one-word strings (JSON keys, values, flags) are not checked.
The lint also tries itself on one planted fault for each kind of file.
"""
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
DIRECTORIES = ("clusterd common conf console csv docs fencing images protect quorum resources "
               "scsi3pr services vmm").split()
TABLE = "## One word for one thing"
STRING = r'"(?:\\.|[^"\\\n])*"'
QUOTED = r"'(?:\\.|[^'\\\n])*'"
COMMENT = r"/\*[\s\S]*?\*/|//.*"
# For each kind of file: a pattern whose group is visible text, and a sample with one fault.
KINDS = {
    "c": (rf"{COMMENT}|{QUOTED}|({STRING}(?:\s*{STRING})*)",
          '/* "a folder" */ f("folder", "VM stands "\n "still");'),
    "js": (rf"{COMMENT}|({STRING}|{QUOTED}|`[^`]*`)", "// 'a folder'\nh(`a ${folder} anew`)"),
    "md": (r"```[\s\S]*?```|`[^`\n]*`|([^`\n]+)", "The `folder` is a Folder."),
    "man": (r"(?m)^\..*|(.+)", ".BI plug bay\nRead anew."),
    "script": (rf"(?m)(?:^|\s)#.*|({STRING}|^Description=.*)",
               '# "a folder"\necho "no room in $folder"'),
}
# The daemons of earlier releases match this text in the vmm's reply.
FROZEN = {"vmm/bays.c": "let go", "clusterd/effects/effect_vm.c": "let go"}
SUFFIXES = {".c": "c", ".h": "c", ".js": "js", ".md": "md", ".1": "man", ".7": "man", ".8": "man"}


def replacements():
    table = (ROOT / "docs/glossary.md").read_text(encoding="utf-8").split(TABLE)[1]
    rows = re.findall(r"(?m)^\| (.+) \| (.+) \|$", table)[1:]
    return {phrase: term for term, phrases in rows for phrase in phrases.split(", ")}


TERMS = replacements()
AVOIDED = re.compile(rf"\b(?<!--)({'|'.join(map(re.escape, TERMS))})\b(?!:~?\w)")


def faults(kind, source, frozen=None):
    for match in re.finditer(KINDS[kind][0], source):
        if " " not in (match[1] or ""):
            continue
        text = re.sub(r'\\"\w+\\"|"\s*"|\$\{.*?\}|\$\w+', "", match[1]).replace("\\n", " ")
        for phrase in sorted(set(AVOIDED.findall(text.lower())) - {frozen}):
            line = source.count("\n", 0, match.start()) + 1
            yield f"{line}: '{phrase}': use {TERMS[phrase]}"


def files():
    yield from ((path, "md") for path in ROOT.glob("*.md"))
    for directory in DIRECTORIES:
        default = "script" if directory in ("conf", "resources") else None
        for path in sorted((ROOT / directory).rglob("*")):
            kind = SUFFIXES.get(path.suffix, default)
            if kind and path.is_file():
                yield path, kind


def main():
    found = [f"{kind}: expected exactly one fault in the sample"
             for kind, (_, sample) in KINDS.items() if len(list(faults(kind, sample))) != 1]
    for path, kind in files():
        source = path.read_text(encoding="utf-8", errors="replace").split(TABLE)[0]
        name = str(path.relative_to(ROOT))
        found += [f"{name}:{fault}" for fault in faults(kind, source, FROZEN.get(name))]
    return "\n".join(found) or 0


if __name__ == "__main__":
    sys.exit(main())
