# SPDX-License-Identifier: GPL-2.0-or-later
"""The part of browser.py for the import wizard; tests/operations/vmware/batches.py prepares it."""
import os

from browser_manage import closed

TITLE = 'wiz <b>"Büro"/1'


def step_check(p, name, words):
    """The step survives a reload, fits a phone, and has names for its controls."""
    p.says(words, 180)
    p.d.refresh()
    p.says(words, 180)
    p.shots(f"import-{name}")
    p.labelled(name)


def states_wait(p, *states):
    p.until(f"the VMs are {states}", lambda: tuple(p.texts("tbody .state")) == states, 300)


def import_wizard(p):
    p.go("vms")
    p.login("alice", p.o.password)
    p.press("Import VMs")
    p.press("Connect to ESXi or vCenter…")
    for name, value in (("name", "wizard"), ("url", os.environ["ESX_URL"]), ("user", "root"),
                        ("password", os.environ["ESX_PASSWORD"])):
        p.write(name, value)
    p.press("Connect", "dialog")
    p.says(os.environ["ESX_FINGERPRINT"])
    p.shot("import-trust")
    p.press("Trust and connect", "dialog")
    p.says("Select all")
    p.write("filter", "wiz")
    states_wait(p, "new", "new")
    p.says(TITLE)
    p.click('[aria-label="Select all"]')
    step_check(p, "vms", "2 chosen")
    p.press("Next")
    p.write("network-Prod%2C%20DMZ", "vmbr0")
    p.press("Next")
    p.says("a value is required")
    p.write("network-VM%20Network", "none")
    p.write("volume", "vol1")
    step_check(p, "networks", "Prod, DMZ")
    p.press("Next")
    step_check(p, "plan", "0 of 2 VMs")
    p.press("Start copying")
    states_wait(p, "ready", "ready")
    step_check(p, "copy", "0 of 2 VMs imported")
    p.press("Abandon…", "tbody tr:last-child")
    p.press("Abandon", "dialog")
    closed(p)
    states_wait(p, "ready", "new")
    p.press("Cut over all that are ready…")
    p.press("Cut over", "dialog")
    states_wait(p, "imported", "new")
    assert "s3cr3t" not in p.d.execute_script("return JSON.stringify(sessionStorage)")
    p.press("Close")
    step_check(p, "source", "Imports in progress")
    p.write("from", "wizard")
    p.press("Remove source…")
    p.says("Remove source wizard?")
    p.press("Remove", "dialog")
    p.until("the source is gone", lambda: "wizard (" not in p.text())


PARTS = [import_wizard]
