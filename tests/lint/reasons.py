#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Each reason code that a test names exists: a check for its absence would otherwise always pass.

The lint also tries itself on one planted fault for each form.
"""
import re
import runpy
import sys
from pathlib import Path

TESTS = Path(__file__).resolve().parents[1]
FILES = ("lab/*.sh", "lab/scenarios/story/*.py", "cluster/*.py", "scenarios/*.scn",
         "operations/sites/*.py")
CODE = re.compile(r"\b[A-Z][A-Z_]{3,}\b")
# Where tests name codes, each with a planted fault.
FORMS = {
    r"\b(?:has_event|event_count|events_of) \S+ (\S+)": "has_event n1 'CREATED|TYPO' web",
    r"(?:\$\(reason|\bwhy_has \S+ \S+ \S+) (\w+(?: \w=\S+)*)": "$(reason CREATED x=1)",
    r'(?:\["|\.)reason(?:"\])? (?:==|!=|in) ("\w+"|\(.*?\))': 'event["reason"] == "TYPO"',
    r'\.events\(("\w+")': 'n1.events("TYPO")',
    r'\.announced\(\w+, ("\w+")': 'c.announced(DR, "TYPO")',
    r"(?m)^(?:expect|never) (?!node \d)(.*)": "never up -> lost: TYPO",
}
pattern = runpy.run_path(str(TESTS / "lab/reason"))["pattern"]


def faults(text):
    for form in FORMS:
        for use in re.findall(form, re.sub(r"(?m)(^|\s)# .*", "", text)):
            for code in CODE.findall(use.split("=")[0]):
                try:
                    pattern(code, dict.fromkeys(re.findall(r" (\w)=", use), ""))
                except LookupError as error:
                    yield error


def main():
    found = [f"planted fault not caught: {text}"
             for text in FORMS.values() if not any(faults(text))]
    found += [f"{path}: {fault}" for glob in FILES for path in sorted(TESTS.glob(glob))
              for fault in faults(path.read_text(encoding="utf-8"))]
    return "\n".join(found) or 0


if __name__ == "__main__":
    sys.exit(main())
