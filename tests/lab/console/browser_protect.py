# SPDX-License-Identifier: GPL-2.0-or-later
"""Parts for browser.py: the pages Backups and Replicas."""
import tempfile
from pathlib import Path

from browser_storage import fill


def protection(p):
    """The peer does not exist, so its replica shows an error."""
    p.go("backups")
    fill(p, "Add target…", "Save", name="nas", location="<b>x</b>")
    p.says("'<b>x</b>': expected repo:/DIRECTORY")
    p.write("location", "repo:/clusterstorage/vol1")
    p.press("Save", "dialog")
    p.says("HOLDFAST RECOVERY SHEET")
    p.press("Later", "dialog")
    p.press("Show the sheet…")
    p.says("HOLDFAST RECOVERY SHEET")
    p.shots("recovery-sheet")
    p.press("I have stored the sheet", "dialog")
    p.until("the sheet is confirmed",
            lambda: not p.api("backup-target-list")["targets"][0]["sheet_pending"])
    p.says("Location: repo:/clusterstorage/vol1")
    fill(p, "Add job…", "Save", name="nightly", target="nas", vms="cloud", schedule="manual")
    p.press("Run now")
    p.says("done for 1 VM")
    p.shots("backups")
    p.press("Report…")
    p.says("Backed up in the last 24 hours")
    p.press("Close", "dialog")
    fill(p, "Restore…", "Restore", **{"as": "again"})
    p.says("VM again is restored")
    p.press("Show backups…")
    p.until("the target lists the VM", lambda: "cloud" in p.texts("dialog td, dialog th"))
    p.shots("backup-target")
    p.press("Close", "dialog")
    p.press("Apply retention…")
    p.says("No backup will be deleted")
    p.press("Cancel", "dialog")
    fill(p, "Remove…", "Remove", "[data-key=backup-job]")
    p.go("replicas")
    fill(p, "Add peer…", "Save", name="dr", address="127.0.0.1", fingerprint="1" * 64)
    p.says("Addresses: 127.0.0.1")
    fill(p, "Replicate VM…", "Save")
    p.says("another fingerprint")
    p.shots("replicas")
    fill(p, "Remove…", "Remove", "[data-key=peer]")
    p.until("the peer is removed", lambda: not p.api("replica-status")["peers"])


def backup_files(p):
    """On the disks of tests/operations/guest_files."""
    def follow(*texts):
        for text in texts:
            p.until(f"{text} is followed",
                    lambda text=text: p.d.find_element("link text", text).click() or True)

    p.go("backups")
    fill(p, "Browse files…", "Open")
    p.says("encrypted with BitLocker")
    p.shots("backup-file-systems")
    follow("disk1-part2/", "tree/")
    p.says("<img src=x> & 100%")
    p.says("Windows was hibernated")
    p.shots("backup-files")
    with tempfile.TemporaryDirectory() as directory:
        p.d.execute_cdp_cmd("Browser.setDownloadBehavior",
                            {"behavior": "allow", "downloadPath": directory})
        follow("Résumé 日本.txt")
        p.until("the file is saved", lambda: [b"text\r\n" * 50000] == [
            path.read_bytes() for path in Path(directory).glob("*.txt")])
    follow("File systems", "hftest:data/", "many/")
    p.press("Next page")
    p.says("000999")
    fill(p, "Go to…", "Go", prefix="070000")
    p.until("the page begins there", lambda: p.texts("tbody th")[:1] == ["070000"])


def failovers(p):
    """At the replica site of the VM db, which ends up at its primary site again."""
    def becomes(*wanted):
        p.until(f"the replica is {wanted}", lambda: [wanted] == [
            (r["kind"], r["state"]) for r in p.api("replica-status")["replicas"]])

    p.go("replicas")
    fill(p, "Test failover…", "Test failover")
    p.says("VM db-test is running")
    fill(p, "End test…", "End test")
    p.says("the test failover has ended")
    becomes("incoming", "ok")
    fill(p, "Fail over…", "Fail over")
    p.says("the primary site is still sending")
    p.shots("failover")
    p.click("dialog [name=force]")
    p.press("Fail over", "dialog")
    p.says("VM db has failed over")
    fill(p, "Reverse…", "Reverse")
    becomes("outgoing", "ok")
    fill(p, "Planned failover…", "Fail over", max_pause_ms="5")
    p.says("allowed: 100 ms to 30 s")
    p.shots("planned-failover")
    p.press("Cancel", "dialog")
    p.press("Several VMs…")
    p.pick("dialog [name=action]", "Planned failover")
    p.press("Continue", "dialog")
    p.until("the plan names the VM", lambda: "db" in p.texts("dialog td, dialog th"))
    p.shots("failover-plan")
    p.press("Close", "dialog")
    p.click("dialog [name=plan]")
    p.press("Continue", "dialog")
    p.says("done for 1 VM")
    becomes("incoming", "ok")
    p.says("the last failover paused the guest for")


PARTS = [backup_files, protection, failovers]
