#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Real clusterds on real corosync under random faults.

usage: cluster.py [--seeds N] [--first SEED] [--jobs N] [--logs DIR]      in the build folder
       cluster.py --members N [--logs DIR]       one story of so many nodes, members.py

Each schedule is three nodes in namespaces of its own (mount, pid, net, ipc, uts), which end with its process 1 and with this program:
nothing outside is touched, and nothing is left, however it ends. The nodes' root is an overlay of the lab's root tree. Prints a line a
schedule; a violation leaves its logs in DIR and ends with 1. Exit 77 names what is missing.
"""
import argparse
import concurrent.futures
import glob
import os
import shutil
import subprocess
import sys
import threading
import time

from schedule import UP, process_one, tell

HERE = os.path.dirname(os.path.abspath(__file__))
TOP = os.path.dirname(os.path.dirname(HERE))
LIMIT_S = 700
# A cluster that is set up needs a processor; later it mostly waits. Too many at once, and corosync's messages about its own delays take
# what is left.
SETTING_UP = threading.Semaphore((os.cpu_count() or 2) + 1)
NAMESPACES = [f"{HERE}/isolate"]


def skip(why):
    print(f"skipped: {why}")
    sys.exit(77)


def root_find(build):
    for place in (os.environ.get("LAB_CACHE"), f"{build}/lab", f"{TOP}/build/lab"):
        for tree in sorted(glob.glob(f"{place}/root-*/")) if place else ():
            if os.path.exists(f"{tree}/usr/sbin/corosync") and os.path.exists(f"{tree}/usr/bin/python3"):
                return tree.rstrip("/")
    return None


def lab():
    """The lab's root tree and the build folder, for a story of its own."""
    build = os.getcwd()
    root = root_find(build)
    if os.getuid() != 0 or not root:
        skip("needs root, and the lab's root tree (tests/lab/lab build-root makes it)")
    return root, build


def run_inside(file, *args):
    """Runs that program with --inside in namespaces of its own; its exit status."""
    return subprocess.run([*NAMESPACES, sys.executable, os.path.abspath(file), "--inside", *args],
                          stdin=subprocess.DEVNULL, check=False).returncode


def one_story(file, story, nodes=3, prepare=None, more=None):
    """The main() of a program that tells one story; its exit status. prepare(root, build) may skip it; more(world, logs) adds to its logs."""
    parser = argparse.ArgumentParser()
    parser.add_argument("--logs", default=f"cluster-logs/{os.path.basename(file).removesuffix('.py')}")
    parser.add_argument("--inside", nargs=4, help=argparse.SUPPRESS)
    options = parser.parse_args()
    sys.stdout.reconfigure(line_buffering=True)
    if options.inside:
        process_one()
        return tell(story, nodes, *options.inside, more=more and (lambda world: more(world, options.inside[3])))
    root, build = lab()
    if prepare:
        prepare(root, build)
    return run_inside(file, root, build, "/mnt", os.path.abspath(options.logs))


def is_up(path):
    with open(path, encoding="utf-8", errors="replace") as file:
        return UP in file.read()


def schedule(seed, root, build, logs, story="schedule.py"):
    result = f"{logs}/{seed}"
    for old in (result, result + ".out"):
        if os.path.exists(old):
            os.unlink(old)
    base = "/mnt"
    with open(result + ".out", "wb") as out:
        with SETTING_UP:
            process = subprocess.Popen([*NAMESPACES, sys.executable, f"{HERE}/{story}", str(seed), root, build, base, result],
                                       stdin=subprocess.DEVNULL, stdout=out, stderr=out)
            while process.poll() is None and not is_up(result + ".out"):
                time.sleep(0.2)
        try:
            status = process.wait(LIMIT_S)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
            return seed, 2, f"BROKEN seed {seed}: no end after {LIMIT_S} s; see {result}.out"
    try:
        with open(result, encoding="utf-8") as file:
            line = file.read().strip()
    except OSError:
        return seed, 2, f"BROKEN seed {seed}: status {status}; see {result}.out"
    return seed, status, line + ("" if status == 0 else f"; see {result}.logs")


def waited_s():
    """Seconds since the machine's start in which something waited for a processor, by the kernel's count; 0 where it does not count."""
    try:
        with open("/proc/pressure/cpu", encoding="ascii") as file:
            return int(file.readline().rpartition("total=")[2]) / 1e6
    except OSError:
        return 0.0


def tails(folder):
    """What the nodes said last: a log of CI has only what was printed."""
    for path in sorted(glob.glob(f"{folder}/n*.clusterd.log") + glob.glob(f"{folder}/schedule.log")):
        with open(path, encoding="utf-8", errors="replace") as file:
            for line in file.read().splitlines()[-7:]:
                print(f"{os.path.basename(path)}: {line[:250]}")


def main():
    parser = argparse.ArgumentParser(description="real clusterds under random faults")
    parser.add_argument("--seeds", type=int, default=20)
    parser.add_argument("--first", type=int, default=1)
    # A schedule takes a fifth of a processor, and CI has the lab's nodes beside it: corosync's times mean nothing where it is not run.
    parser.add_argument("--jobs", type=int, default=2 * (os.cpu_count() or 2))
    parser.add_argument("--members", type=int)
    parser.add_argument("--logs", default="cluster-logs")
    options = parser.parse_args()
    build = os.getcwd()
    if not os.path.exists(f"{build}/tests/cluster/clusterd"):
        print(f"{build}/tests/cluster/clusterd is not built", file=sys.stderr)
        return 99
    if os.getuid() != 0:
        skip("needs root for namespaces")
    if subprocess.run([*NAMESPACES, "true"], capture_output=True, check=False).returncode:
        skip("no namespaces here")
    root = root_find(build)
    if not root:
        skip("no lab root tree with corosync and python3 (tests/lab/lab build-root makes it)")
    for program in ("ip", "nsenter"):
        if not shutil.which(program):
            skip(f"{program} is missing")
    if subprocess.run([sys.executable, f"{HERE}/oracle.py"], check=False).returncode:
        return 1
    os.makedirs(options.logs, exist_ok=True)
    logs = os.path.abspath(options.logs)
    if options.members:
        _, status, line = schedule(options.members, root, build, logs, "members.py")
        print(line)
        return status != 0
    began, waited, bad, done = time.monotonic(), waited_s(), [], 0
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        seeds = range(options.first, options.first + options.seeds)
        for future in concurrent.futures.as_completed([pool.submit(schedule, seed, root, build, logs) for seed in seeds]):
            seed, status, line = future.result()
            print(line, flush=True)
            done += 1
            bad += [seed] if status else []
    for seed in bad[:1]:
        tails(f"{logs}/{seed}.logs")
    took = time.monotonic() - began
    print(f"{done} schedules, {len(bad)} bad, {took:.0f} s; programs waited for a processor {100 * (waited_s() - waited) / took:.0f} % of the time")
    return bool(bad)


if __name__ == "__main__":
    sys.exit(main())
