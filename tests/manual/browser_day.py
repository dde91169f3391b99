# SPDX-License-Identifier: GPL-2.0-or-later
"""The steps of day_one_browser.py. Each begins and ends logged in at n1, except the first.

A step acts only through `me`, who finds controls by their visible labels. The nodes and the API are
read only to check a result.
"""
import hashlib
import re
import ssl
import tempfile
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

from example import bootable_cd

FINGERPRINT = r"(?:[0-9A-F]{2}:){31}[0-9A-F]{2}"
LETTER, LETTER_TEXT = "letter.txt", b"Dear customer,\n" * 1000
NEW_NAMES = {"shop", "n2", "n3", "office", "web"}
VLAN, WEBHOOK = "20", ("10.77.0.1", 8099)
RECIPIENT = "http://{}:{}/holdfast".format(*WEBHOOK)
LONG_S = 600


def served(site, node):
    """The fingerprint that a browser shows for the node's certificate, or None."""
    try:
        pem = ssl.get_server_certificate((site.hosts[node], 7403), timeout=60)
    except OSError:
        return None
    return hashlib.sha256(ssl.PEM_cert_to_DER_cert(pem)).digest().hex(":").upper()


def warning_accept(page):
    """Chromium's page about a certificate that the browser does not trust."""
    page.click("#details-button")
    page.click("#proceed-link")


def credentials_enter(me, site):
    me.enter("User name", site.user)
    me.enter("Password", site.password)
    me.click("Log in")
    me.page.says("Log out")


def visit(page, node):
    page.o.url = f"https://{node}:7403"
    page.go("")


def log_in(me, site, node):
    """At a node that this browser has not visited yet."""
    me.page.until(f"the console of {node} listens", lambda: served(site, node), 300)
    visit(me.page, node)
    warning_accept(me.page)
    credentials_enter(me, site)


def reload_once(me, site, node):
    """After a create or join, the dialog names the certificate that the browser warns of."""
    me.page.says(f"Your account {site.user} is now in the group holdfast-admin", 300)
    shown = re.search(FINGERPRINT, me.page.text())[0]
    me.page.shot(f"{node}-member")
    me.page.until("the console has that certificate", lambda: served(site, node) == shown)
    me.click("Reload")
    warning_accept(me.page)


def guide(me, step):
    me.open("Cluster")
    me.click("Setup guide")
    me.tab(step)


def step_done(me, name):
    me.page.says("Nothing is missing", LONG_S)
    me.page.shot(f"setup-{name}", whole=True)


def state_wait(me, state):
    me.page.until(f"the state is {state}", lambda: me.page.texts(".title .state") == [state],
                  LONG_S)


def node_join(me, site, node):
    page = me.page
    visit(page, "n1")
    me.click("Continue the setup", "Add node…")
    me.enter("Host name", node)
    me.click("Create join information")
    information, = page.until("the join information is shown", lambda: page.texts("code.copy"))
    page.shot("add-node")

    log_in(me, site, node)
    assert served(site, node) != site.fingerprint, f"{node} has the key of n1"
    me.click("Join cluster…")
    me.enter("Join information", information)
    me.typed.remove(information)  # pasted
    me.choose("Address of this node", f"{site.values[f'ADDRESS{node[1:]}']} (")
    page.shot("join")
    me.click("Join cluster")
    reload_once(me, site, node)
    page.until(f"{node} is up", lambda: {"name": node, "state": "up"}.items() <= next(
        (n for n in site.servers.status(node).get("nodes", ()) if n["name"] == node), {}).items())
    credentials_enter(me, site)
    page.until(f"{node} shows the cluster", lambda: page.texts(".brand") == ["shop"])
    assert page.api("cluster-token").get("ok"), f"{site.user} is no administrator on {node}"


def cluster(me, site):
    page = me.page
    log_in(me, site, "n1")
    assert served(site, "n1") == site.fingerprint, "the installation printed another fingerprint"
    page.says("n1 is not in a cluster")
    page.shots("first-run")
    page.labelled("first-run")
    me.click("Create cluster…")
    me.enter("Cluster name", "shop")
    me.choose("Address of this node", f"{site.values['ADDRESS1']} (")
    me.click("Create cluster")
    reload_once(me, site, "n1")
    page.says("Step 1 of 8: Nodes")
    for node in "n2", "n3":
        node_join(me, site, node)
    visit(page, "n1")
    guide(me, "Nodes")
    page.until("three nodes are up", lambda: page.texts("main table .state") == ["up"] * 3, 300)
    me.click("Second cluster link…")
    for number in 1, 2, 3:
        me.choose(f"Second address of n{number}", f"{site.values[f'SECOND{number}']}/")
    me.submit("Save", LONG_S)
    step_done(me, "nodes")


def storage(me, site):
    guide(me, "Storage")
    me.page.says("iqn.")
    me.click("Add iSCSI target…")
    me.enter("Portals", site.values["PORTALS"])
    me.submit("Add iSCSI target", LONG_S)
    me.click("Test fencing…", "Run the test", seconds=LONG_S)
    me.page.says("Result of the fencing test", LONG_S)
    me.page.shot("fencing-test", whole=True)
    me.page.says("The array passed")
    me.submit("Close")
    me.click("Add volume…")
    me.submit("Add volume", LONG_S)
    step_done(me, "storage")
    me.page.until("all nodes have the volume", lambda: [
        (v["state"], len(v["attached"])) for v in site.servers.status()["volumes"]]
        == [("active", 3)], LONG_S)
    me.page.until("the leases have a watchdog", lambda: [
        lease["watchdog"] for lease in site.servers.status()["leases"]] == [True], LONG_S)


def network(me, site):
    guide(me, "Network")
    me.click("Create switch…")
    me.page.says(f"{site.values['UPLINK']} (")
    me.page.shot("create-switch", whole=True)
    me.submit("Create switch", LONG_S)
    me.click("Create network…")
    me.enter("Name", "office")
    me.enter("VLAN", VLAN)
    me.submit("Create network", LONG_S)
    me.page.says(f"VLAN {VLAN}")
    step_done(me, "network")
    lan = me.page.api("network-list")["objects"][0]
    assert lan["settings"]["uplinks"] == site.values["UPLINK"], lan


def new_vm(me, site):
    me.open("VMs")
    me.click("New VM")
    me.choose("Guest OS", "Linux")
    me.enter("Name", "web")
    me.click("Next")
    with tempfile.TemporaryDirectory() as directory:
        iso = Path(directory, "installer.iso")
        iso.write_bytes(bootable_cd(Path("tests/manual/boot.bin").read_bytes()))
        me.upload("Installation ISO", iso)
        me.page.says("installer.iso uploaded")
    me.click("Next")
    me.page.says(f"office (VLAN {VLAN}")
    me.page.shot("new-vm", whole=True)
    me.click("Next", "Create the VM")
    state_wait(me, "running")
    me.page.says("Connected to web", LONG_S)
    me.page.until("the display shows the firmware's text", lambda: me.page.d.execute_script(
        "const c = document.querySelector('.display canvas');"
        "return c.getContext('2d').getImageData(0, 0, c.width, c.height).data"
        ".some((value, i) => i % 4 < 3 && value)"), LONG_S)
    me.page.shot("display", whole=True)
    me.click("Power", "Shut down…")  # only the CD's guest reacts to the power button
    me.submit("Shut down")
    state_wait(me, "stopped")
    me.click("Start")
    state_wait(me, "running")


def vm_import(me, site):
    me.open("VMs")
    me.click("Import VMs", "Connect to ESXi or vCenter…")
    me.enter("Address", site.values["ESXI"])
    me.enter("Password", site.esxi_password)
    me.click("Connect")
    me.page.says(site.values["FINGERPRINT"], LONG_S)
    me.submit("Trust and connect", LONG_S)
    me.page.says("crm", LONG_S)
    me.tick("crm")
    me.click("Next")
    me.page.says(f"office (VLAN {VLAN}")
    me.page.shot("import-networks", whole=True)
    me.click("Next", "Start copying", "Cut over all that are ready…", seconds=LONG_S)
    me.submit("Cut over", LONG_S)
    me.page.says("1 of 1 VM imported", LONG_S)
    me.page.shot("import-done")
    me.click("Close")
    me.open("crm")
    state_wait(me, "running")
    assert [nic["switch"] for nic in site.servers.vm()["nets"]] == ["office"]
    assert (site.source.power, site.source.snapshots) == ("off", [])


def backups(me, site):
    guide(me, "Backups")
    me.click("Add share…")
    me.enter("Source", site.values["EXPORT"])
    me.submit("Add share", LONG_S)
    me.page.until("all nodes have mounted the share", lambda: me.page.texts(
        "[data-key=share] .state") == ["up"] * 3, LONG_S)
    me.click("Add target…", "Add target")
    me.page.says("HOLDFAST RECOVERY SHEET", LONG_S)
    me.submit("I have stored the sheet")
    me.click("Add job…")
    me.submit("Add job")
    step_done(me, "backups")
    me.click("Run now")
    me.page.says("done for 2 VMs", LONG_S)


class Webhook(BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(204)
        self.end_headers()


def notifications(me, _site):
    """The webhook serves until the story ends."""
    threading.Thread(target=HTTPServer(WEBHOOK, Webhook).serve_forever, daemon=True).start()
    guide(me, "Notifications")
    me.click("Add recipient…")
    me.choose("Send by", "Webhook")
    me.enter("URL", RECIPIENT)
    me.submit("Add recipient")
    me.click("Test")
    me.page.says("test notification sent")
    step_done(me, "notifications")


def file_restore(me, _site):
    me.open("crm")
    me.tab("Backups")
    me.click("Browse files", "disk2/", seconds=3 * LONG_S)
    with tempfile.TemporaryDirectory() as directory:
        me.page.d.execute_cdp_cmd("Browser.setDownloadBehavior",
                                  {"behavior": "allow", "downloadPath": directory})
        me.click(LETTER, seconds=LONG_S)
        saved = Path(directory, LETTER)
        me.page.until("the file is restored",
                      lambda: saved.exists() and saved.read_bytes() == LETTER_TEXT, LONG_S)
    me.page.shot("backup-files")


def copy_check(site, name):
    disk = site.servers.vm(name)["disks"][0]
    seen = site.servers.shell("n1", f"qemu-img convert /clusterstorage/vol1/{disk['path']} /tmp/raw"
                                    " && md5sum /tmp/raw")
    assert hashlib.md5(site.source.content()).hexdigest() in seen, seen


def vm_restore(me, site):
    me.open("crm")
    me.tab("Backups")
    me.click("Restore…", seconds=LONG_S)
    me.submit("Restore", LONG_S)
    me.page.says("VM crm-restored is restored", LONG_S)
    copy_check(site, "crm-restored")


def running_clone(me, site):
    generation = site.servers.vm()["generation"]
    me.open("crm")
    me.click("More", "Clone…")
    me.submit("Clone", LONG_S)
    me.page.until("the clone is complete, and its checkpoint is merged", lambda: (
        not site.servers.status()["jobs"] and site.servers.vm("crm-clone")["state"] == "stopped"
        and not (vm := site.servers.vm())["checkpoints"] and not vm["merge"]), LONG_S)
    copy_check(site, "crm-clone")
    assert (vm := site.servers.vm())["state"] == "running" and vm["generation"] == generation, vm


def drain(me, site):
    node = site.servers.vm()["node"]
    me.open(node)
    me.click("Drain…")
    me.page.says("VM crm migrates live")
    me.submit("Drain the node")
    state_wait(me, "paused")
    assert (vm := site.servers.vm())["state"] == "running" and vm["node"] != node, vm
    me.click("Resume")
    state_wait(me, "up")


def drill(me, site):
    guide(me, "Drill")
    me.click("Run a drill…")
    me.tick("office")
    me.click("Show the plan", "Start the drill")
    me.page.until("the drill has ended", lambda: site.servers.status()["drill"]["state"] not in (
        "never", "running"), 3 * LONG_S)
    assert (ended := site.servers.status()["drill"])["state"] == "passed", ended
    step_done(me, "drill")
    me.open("Overview")
    me.page.says("Missing for production (1)")
    assert me.page.texts(".missing li a") == ["Fence devices"]  # these nodes have no BMC
    me.page.shot("overview", whole=True)


def typed_check(me, site):
    """Only new names, addresses and secrets were typed, and the number of the VLAN."""
    allowed = NEW_NAMES | {VLAN, RECIPIENT, site.user, site.password, site.esxi_password,
                           *(site.values[key] for key in ("PORTALS", "EXPORT", "ESXI"))}
    assert set(me.typed) <= allowed, set(me.typed) - allowed
    print(f"{me.clicks} clicks, {len(me.typed)} values typed")


STEPS = [cluster, storage, network, new_vm, vm_import, backups, file_restore, vm_restore,
         running_clone, drain, notifications, drill]
