# SPDX-License-Identifier: GPL-2.0-or-later
"""The busiest guest of the section `cluster`, alone."""
from typing import Any

from versus import cluster, live

TITLE = cluster.TITLE


def measure(bench: Any) -> Any:
    return cluster.measure(bench, live.LOADS[-1:])
