# SPDX-License-Identifier: GPL-2.0-or-later
"""The LUN of the section `disk`, alone."""
from typing import Any

from versus import disk

TITLE = disk.TITLE


def measure(bench: Any) -> Any:
    return disk.measure(bench, ("LUN",))
