# SPDX-License-Identifier: GPL-2.0-or-later
"""Settings in the types that the cluster describes, so that equal values compare as equal."""
from __future__ import annotations

import re
from typing import Any

from .api import Failure, Json

TRUTH = {"true": True, "yes": True, "on": True, "false": False, "no": False, "off": False}


def size_parse(value: Any) -> int:
    found = re.fullmatch(r"(\d+) *(?:([KMGT])I?)?B?", str(value).strip().upper())
    if not found:
        raise Failure(f"size '{value}': expected bytes, or a whole number with K, M, G or T")
    return int(found[1]) << 10 * " KMGT".index(found[2] or " ")


def value_convert(field: Json, value: Any) -> Any:
    """Templates yield strings, and YAML reads `on` as a boolean and `22:00` as a number."""
    kind = field["type"]
    if value is None or value == "" or value == []:
        return field["default"]
    if kind == "integer":
        return size_parse(value) if field["unit"] == "bytes" else int(str(value))
    if kind == "boolean":
        return TRUTH[str(value).lower()]
    if kind in ("list", "nodes"):
        return [str(x).strip() for x in (value.split(",") if isinstance(value, str) else value)]
    if kind == "choice" and isinstance(value, bool):
        value = "on" if value else "off"
    if isinstance(value, list):
        value = ",".join(map(str, value))
    if not isinstance(value, str) or value not in field.get("choices", [value]):
        raise ValueError
    return value.lower() if field["key"] == "mac" else value


class Fields:
    def __init__(self, rows: list[Json], *scopes: str) -> None:
        self.rows = {row["key"]: row for row in rows if row["scope"] in scopes}

    def convert(self, settings: Json) -> Json:
        result = {}
        for key, value in settings.items():
            if key not in self.rows:
                raise Failure(f"'{key}' is not known; allowed are {', '.join(sorted(self.rows))}")
            try:
                result[key] = value_convert(self.rows[key], value)
            except (KeyError, TypeError, ValueError):
                row = self.rows[key]
                allowed = ", ".join(row.get("choices", [row["type"]]))
                raise Failure(f"{key}: {value!r} is not allowed; expected {allowed}"
                              + " in quotes" * (allowed == "text")) from None
        return result

    def current(self, have: Json, want: Json) -> Json:
        """The values of want's keys. Replies omit some settings that have their default."""
        return {key: have.get(key, self.rows[key]["default"]) for key in want}


def differences(have: Json, want: Json) -> Json:
    def plain(key: str, value: Any) -> Any:
        return set(value) if key in ("tags", "possible") and isinstance(value, list) else value
    return {key: value for key, value in want.items() if plain(key, have[key]) != plain(key, value)}
