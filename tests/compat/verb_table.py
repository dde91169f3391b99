# SPDX-License-Identifier: GPL-2.0-or-later
"""Reads clusterd/requests/verb_table.h of this tree or of a release."""
import os
import re

TYPES = {"BOOL": "b", "SWITCH": "b", "NUMBER": "i"}
OS_CHOICES = "none|linux|windows|bsd|other|windows-11"


def read(path):
    """The file's text; a release may lack the file."""
    if not os.path.exists(path):
        return ""
    with open(path, encoding="utf-8") as file:
        return file.read()


def hardware_members(source):
    """The expansion of CORE_HARDWARE_MEMBERS."""
    rows = read(f"{source}/clusterd/core/vm/settings/fields.h")
    rows = rows.partition("define CORE_VM_FIELDS")[2].partition("#define")[0]
    rows = rows.replace("CORE_OS_SYNTAX", f'"{OS_CHOICES}"')
    return " ".join(f'" {key}:{syntax if kind == "CHOICE" else TYPES.get(kind, "s")}"'
                    for kind, key, syntax
                    in re.findall(r'^X\(\d+, \w+, (\w+), "(\w+)", "[^"]*", "([^"]*)"', rows, re.M))


def verbs(source):
    """{verb: {member: type}} of every request that clusterd serves; empty for the first release."""
    text = read(f"{source}/clusterd/requests/verb_table.h")
    text = text.replace("CORE_HARDWARE_MEMBERS", hardware_members(source))
    text = text.replace('" CORE_OS_CHOICES "', OS_CHOICES)
    rows = re.findall(r'^CD_(?:CHANGE|REQUEST)\("([^"]+)",\s*\w+,\s*((?:"[^"]*"\s*)+),', text, re.M)
    if len(rows) != len(re.findall(r"^CD_(?:CHANGE|REQUEST)\(", text, re.M)):
        raise RuntimeError("a row of verb_table.h was not understood")
    return {verb: dict(word.split(":") for word in members.replace('"', "").split())
            for verb, members in rows}
