# SPDX-License-Identifier: GPL-2.0-or-later
"""How a test program on native nodes begins. It runs in the build directory, as root."""
import os
import subprocess
import sys
from types import SimpleNamespace

ISOLATE = f"{os.path.dirname(os.path.abspath(__file__))}/../../cluster/isolate"
SKIP = 77


def defaults():
    """The options that every backend needs."""
    return {"build": os.getcwd(), "token_ms": None, "primary_release": None,
            "root": os.path.realpath(f"{os.environ.get('LAB_CACHE', 'lab')}/root")}


def unavailable():
    """What this machine lacks, or ""."""
    if os.getuid() != 0:
        return "namespaces and loop devices need root"
    if not os.path.exists(f"{defaults()['root']}/usr/sbin/corosync"):
        return "no root tree (tests/lab/lab build-root creates it)"
    for device in ("/dev/fuse", "/dev/net/tun", "/dev/loop-control"):
        try:
            os.close(os.open(device, os.O_RDWR))
        except OSError as error:
            return str(error)
    return ""


def reap_orphans():
    """As process 1: a node's PID namespace ends only when all its processes have been reaped."""
    child = os.fork()
    while child:
        pid, status = os.wait()
        if pid == child:
            sys.exit(os.waitstatus_to_exitcode(status) & 0xff)


def isolate(missing=""):
    """Starts this program again in namespaces of its own, and returns only there."""
    if os.environ.pop("HF_ISOLATED", None):
        reap_orphans()
    elif reason := unavailable() or missing:
        print(f"SKIP: {reason}")
        sys.exit(SKIP)
    else:
        sys.exit(subprocess.call([ISOLATE, sys.executable, "-Bu", *sys.argv],
                                 env={**os.environ, "HF_ISOLATED": "1"}))


def isolated(stage, token_ms=None, missing=""):
    """isolate(), for a program without further options; returns the backend's options."""
    isolate(missing)
    return SimpleNamespace(**defaults() | {"stage": os.path.abspath(stage), "token_ms": token_ms})
