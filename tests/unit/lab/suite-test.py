#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""tests/run: every test has a turn, only a pass of the same subjects counts, nothing is left."""
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[2]))
from suite import catalog, passed  # noqa: E402

RUN, RUNS = catalog.TOP / "tests/run", catalog.all_runs()
LONG = [run for run in RUNS if run.is_long]
ONLY_LONG = {"operations-year-40"}  # a year cannot be split


def listed(*arguments, **env):
    done = subprocess.run([RUN, "--list", *arguments], env=os.environ | env, capture_output=True,
                          text=True, check=False)
    return None if done.returncode else [line.split()[0] for line in done.stdout.splitlines()]


def turns():
    cycle = [catalog.turn(RUNS, 20000 + n) for n in range(len(catalog.shares(RUNS, "heavy")))]
    assert {run.name for turn in cycle for run in turn} == {run.name for run in LONG} - ONLY_LONG
    assert {run.name for run in RUNS if run.minutes > 30} == ONLY_LONG, "too long for a turn"
    for turn, following in zip(cycle, cycle[1:]):
        assert not [run for run in turn if run in following], "turns overlap"
        for lane in "heavy", "namespaces", "compute":
            assert catalog.minutes_of(run for run in turn if run.lane == lane) <= 30
    assert listed(HF_TURN="7") == listed(HF_TURN="8") and "story" in listed()
    assert {"linters", "upgrade", *listed()} < set(listed("--turn", HF_TURN="7"))
    assert listed("--long") == list({run.name: run for run in RUNS}), "each part runs once"
    assert len(listed("t-recovery")) == 5 and listed("t-recovery.sh:share") == ["t-recovery:share"]
    assert listed("t-recovery:stamp") is None and listed("--turn", HF_TURN="next") is None


def subjects():
    named = {test for _, tests in passed.subjects() for test in tests}
    assert named == {run.test for run in LONG}, named ^ {run.test for run in LONG}
    for start, _ in passed.subjects():
        assert any(catalog.TOP.glob(start.removesuffix("**") + "*")), f"no path {start}"
    assert {"t-pci", "sanitizers"} <= passed.tests_of("vmm/vfio/x.c")
    assert "t-machine" not in passed.tests_of("vmm/vfio/x.c"), "only the longest path counts"
    assert "t-smb" in passed.tests_of("tests/lab/t-smb.sh")


def results(directory):
    passed.TABLE = directory / "passed.tsv"
    passed.TABLE.touch()
    passed.changed_since = {"old": ["vmm/vfio/x.c"], "new": ["README.md"]}.get
    run, = catalog.named(RUNS, "t-pci")
    assert passed.why_due(run, passed.table()) == "never passed"
    for commit, seconds, why in (("old", 5, "x.c changed"), ("lost", 5, "does not have"),
                                 ("new", 5, ""), ("new", None, "failed at new"), ("new", 6, "")):
        passed.record(RUNS, run.name, commit, seconds)
        said = passed.why_due(run, passed.table())
        assert why in said and bool(why) == bool(said), (commit, said)
    assert list(passed.table()) == [run.name for run in LONG]


def verdicts(directory):
    def start(script):
        test = directory / "t-x.sh"
        test.write_text(f"#!/bin/sh\n# lab: own\n# lab-short: 1 minute\ncd {directory}\n{script}\n")
        test.chmod(0o755)
        return subprocess.Popen([RUN, test], stdout=subprocess.PIPE, text=True, env=os.environ | {
            "LAB_NAME": f"suite-{os.getpid()}", "LAB_CACHE": str(directory),
            "LAB_STAGE": str(directory), "LOGS": str(directory)})

    for script, status, last in (("true", 0, "1 passed, 0 failed, 0 skipped"),
                                 ("exit 77", 0, "0 passed, 0 failed, 1 skipped"),
                                 ("echo 5 passed, 0 failed, 0 skipped; false", 1,
                                  "5 passed, 1 failed, 0 skipped")):
        runner = start(script)
        assert (runner.communicate()[0].splitlines()[-1], runner.returncode) == (last, status)
    runner = start("mkdir -p run/$LAB_NAME; "
                   "echo $$ > pid; mv pid started; sleep 100; touch finished")
    while not (directory / "started").exists():
        assert runner.poll() is None, "the runner starts no test"
        time.sleep(0.05)
    runner.terminate()
    assert runner.wait() == 130 and not (directory / "finished").exists()
    assert not os.path.exists(f"/proc/{(directory / 'started').read_text().strip()}")
    assert not list(directory.glob("run/*/")), "a lab has outlived its test"


turns()
subjects()
with tempfile.TemporaryDirectory() as scratch:
    verdicts(Path(scratch))
    results(Path(scratch))
