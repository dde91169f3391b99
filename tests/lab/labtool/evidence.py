# SPDX-License-Identifier: GPL-2.0-or-later
"""What each machine knows, saved before the lab's end takes it away."""
import contextlib
import subprocess
from concurrent.futures import ThreadPoolExecutor

from . import shell
from .config import Lab, LabError

LIMIT_S = 60
QUESTIONS = ("clusterctl status --timeout 10; clusterctl quorum status --timeout 10; "
             "tail -n 500 /var/log/clusterd.log || journalctl --no-pager -n 500; ip -s link; "
             "tail -n 50 /run/holdfast/vm/*/vmm.log /run/holdfast/vm/*/serial.log; "
             "dmesg | tail -n 50")


def save_machine(lab: Lab, machine: str, prefix: str) -> None:
    """A machine that is off or does not answer still has its console's log."""
    with open(f"{prefix}-{machine}.log", "wb") as log:
        def keep(command: list[str]) -> None:
            subprocess.run(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, check=False,
                           timeout=LIMIT_S)

        with contextlib.suppress(LabError, subprocess.TimeoutExpired):
            shell.connect(lab, machine, seconds=0)
            keep(shell.exec_argv(lab, machine, ["sh", "-c", QUESTIONS]))
        keep(["tail", "-n60", lab.path(machine, "console.log"), lab.path(machine, "qemu.log")])


def save(lab: Lab, machines: list[str], prefix: str) -> None:
    """Writes PREFIX-MACHINE.log for each machine."""
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda machine: save_machine(lab, machine, prefix), machines))
