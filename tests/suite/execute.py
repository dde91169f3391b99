# SPDX-License-Identifier: GPL-2.0-or-later
"""Executes one run: its lab, its time limit and its log. No process or lab outlives the run."""
import contextlib
import os
import signal
import statistics
import subprocess
import threading
import time
import timeit

from suite import catalog

LAB = catalog.LAB / "lab"
SKIPPED, ENDED = 77, 124
REFERENCE_S = 0.045  # of the job in slowness(), on an idle 2 GHz Xeon
interrupted = threading.Event()


def slowness():
    """How much slower than the reference this machine is now, at least 1."""
    seconds = timeit.repeat("sum(n * n for n in range(400000))", number=1, repeat=5)
    return max(1, statistics.median(seconds) / REFERENCE_S)


def call(command, limit_s, log, env, directory=catalog.LAB):
    """The command gets a session of its own, and so its own share of the CPUs."""
    deadline = time.monotonic() + limit_s
    process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=env,
                               cwd=directory, start_new_session=True)
    while time.monotonic() < deadline and not interrupted.is_set():
        with contextlib.suppress(subprocess.TimeoutExpired):
            return process.wait(0.5)
    for number in signal.SIGTERM, signal.SIGKILL:
        with contextlib.suppress(ProcessLookupError, subprocess.TimeoutExpired):
            os.killpg(process.pid, number)
            process.wait(20)
    why = "interrupted" if interrupted.is_set() else f"ended after its limit of {limit_s:.0f} s"
    print(f"FAIL: {why}", file=log, flush=True)
    return ENDED


def lab_options(needs, virtual):
    options = ["--nodes", needs.get("nodes", "3"), "--luns", needs.get("luns", "2"),
               "--tsc-khz", needs.get("tsc_khz", "0")]
    options += ["--record"] * ("record" in needs) + ["--namespaces"] * (not virtual)
    return options + ["--snapshot", "cluster" + os.getenv("TOKEN_MS", "")] * ("cluster" in needs)


def lab_test(run, limit_s, log, env):
    virtual = "namespaces" not in run.needs or env.get("LAB_NODES") == "virtual"
    if virtual and "namespaces" in run.needs:
        limit_s *= 5  # the declared minutes are those in namespaces
    options = lab_options(run.needs, virtual)
    if "own" not in run.needs and call([LAB, "up", *options], 900, log, env):
        print("FAIL: the lab does not come up", file=log, flush=True)
        return 1
    # A test with a lab of its own ends that lab, too. So whoever ends a lab saves the evidence.
    saving = env | {"LAB_EVIDENCE": log.name.removesuffix(".log")}
    status = call([run.file], limit_s, log, saving | {"LAB_PART": run.part})
    if status == 0 and "record" in run.needs:
        status = call([LAB, "judge", "--plant"], limit_s, log, env)
    if status not in (0, SKIPPED) and not interrupted.is_set():
        call([LAB, "down"], 300, log, saving)
    return status


def execute(run, path, env):
    """Returns the exit status. A run fails after three times its minutes on this machine."""
    limit_s = run.minutes * 180 * slowness() * int(env.get("HF_SLOW", 1))
    path.write_text("")
    with path.open("a") as log:
        subprocess.run([LAB, "down"], env=env, stdout=log, stderr=log, check=False)
        try:
            if run.file:
                return lab_test(run, limit_s, log, env)
            if run.lane == "namespaces" and not all(map(os.path.exists,
                                                        ("/dev/fuse", "/dev/loop-control"))):
                print("SKIP: needs /dev/fuse and /dev/loop-control", file=log)
                return SKIPPED
            return call(["bash", "-c", run.command], limit_s, log,
                        env | {"PART": run.part, "PARTS": str(run.parts)}, env["BUILD_DIR"])
        finally:
            subprocess.run([LAB, "down"], env=env, stdout=subprocess.DEVNULL, check=False)
