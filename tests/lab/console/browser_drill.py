# SPDX-License-Identifier: GPL-2.0-or-later
"""The part of browser.py for the drill. No VM may be running."""
import json
import tempfile
from pathlib import Path

from browser_manage import closed, fill


def ends(p, state):
    p.until(f"the drill is {state}", lambda: p.api("drill-show")["state"] == state, 300)
    p.until(f"the page says {state}", lambda: state in p.texts("dd .state"))


def download(p, label, name):
    with tempfile.TemporaryDirectory() as directory:
        p.d.execute_cdp_cmd("Browser.setDownloadBehavior",
                            {"behavior": "allow", "downloadPath": directory})
        p.press(label)
        path = Path(directory, name)
        return p.until(f"{name} is saved", lambda: path.exists() and path.read_text("utf-8"))


def drill(p):
    p.go("drill")
    p.says("never run")
    p.press("Run a drill…")
    p.until("the dialog is open", lambda: p.texts("dialog [name=steps]"))
    p.write("steps", "unattended")
    p.shots("drill-dialog")
    p.press("Show the plan", "dialog")
    p.says("watchdog would be refused: volume vol1")
    p.shots("drill-plan")
    p.press("Start the drill", "dialog")
    p.says("Accept the risks")
    p.press("Cancel", "dialog")
    closed(p)

    fill(p, "Run a drill…", "Show the plan")
    p.press("Start the drill", "dialog")
    ends(p, "passed")
    p.says("n1 to n2")
    assert json.loads(download(p, "JSON, without names", "drill.json"))["anonymous"]
    assert "node 1 to node 2" in download(p, "HTML, without names", "drill.html")
    fill(p, "Schedule…", "Save", **{"schedule-day": "sat"})
    p.says("Every Saturday at 04:00")
    closed(p)
    fill(p, "Schedule…", "Save", schedule="manual")
    closed(p)

    volumes = ",".join(volume["name"] for volume in p.api("status")["volumes"])
    p.api("drill-run", steps="cable", disruptive=True, idle_volumes=volumes)
    p.says("Your turn: cable", 180)
    p.shots("drill-question")
    p.press("Skip this step")
    ends(p, "incomplete")
    p.says("The operator did not carry the step out")
    p.shots("drill")
    p.labelled("drill")


PARTS = [drill]
