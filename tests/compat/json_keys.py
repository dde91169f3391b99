# SPDX-License-Identifier: GPL-2.0-or-later
"""The keys of a JSON reply, and which of them a later release lacks."""
import re

TYPES = {dict: "object", list: "array", str: "string", bool: "boolean", int: "number",
         float: "number", type(None): "null"}


def keys(value, path=""):
    """Every "path:type" in a reply. Array indices and reservation keys are not part of a path."""
    found = {f"{path}:{TYPES[type(value)]}"}
    if isinstance(value, dict):
        for key, item in value.items():
            found |= keys(item, f"{path}.{re.sub('^[0-9a-f]{16}$', 'KEY', key)}")
    elif isinstance(value, list):
        for item in value:
            found |= keys(item, f"{path}[]")
    return found


def missing(wanted, got):
    """null stands for any type, and an array that is empty in this run for any elements."""
    paths = {key.rpartition(":")[0] for key in got}

    def present(key):
        path, _, kind = key.rpartition(":")
        steps = [path[:m.start()] for m in re.finditer(r"\.|\[", path)]
        if any(f"{step}:null" in got or (f"{step}:array" in got and f"{step}[]" not in paths
                                         and step.count(".") > 1) for step in steps):
            return True
        return key in got or f"{path}:null" in got or (kind == "null" and path in paths)
    return sorted(key for key in wanted if not present(key))
