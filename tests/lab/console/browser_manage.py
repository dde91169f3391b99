# SPDX-License-Identifier: GPL-2.0-or-later
"""Parts of browser.py for day-to-day management.

Each part changes something through the pages and reads the result back from the API.
"""
import glob
import os
import tarfile
import tempfile


def vm(p, name):
    return next((v for v in p.api("status")["vms"] if v["name"] == name), None)


def fill(p, opener, does, inside="main", **values):
    """Opens a dialog, types the values and submits them."""
    p.press(opener, inside)
    for name, value in values.items():
        p.write(name, value)
    p.press(does, "dialog")


def closed(p):
    p.until("the dialog is closed", lambda: not p.texts("dialog"))


def idle(p):
    closed(p)
    p.until("no task runs", lambda: all(j["state"] != "running" for j in p.api("status")["jobs"]))


def settings(p):
    name, label = p.o.vm, "<b>Büro</b> Сервер"
    labels = {row["label"] for row in p.api("vm-settings")["settings"]
              if row["scope"] in ("vm", "policy") and row["applies"] != "create"}
    p.go(f"vm/{name}/devices")
    hardware = set(p.until("the hardware is shown", lambda: p.texts(".card dt")))
    p.go(f"vm/{name}/settings")
    p.until("every setting is shown", lambda: labels == hardware | set(p.texts("dt")))
    fill(p, "Edit…", "Save", "[data-key=General]", display_name=label, **{"tags-new": "web, prod"})
    p.says(label)
    p.until("the tags are set", lambda: set(vm(p, name)["policy"]["tags"]) == {"web", "prod"})
    for values in ({"failover_limit": "5"}, {"failover_period_s": "10m"}):
        fill(p, "Edit…", "Save", "[data-key=Availability]", **values)
        idle(p)
    p.until("a setting keeps its other half", lambda: vm(p, name)["policy"].items()
            >= {"failover_limit": 5, "failover_period_s": 600}.items())
    p.go(f"vm/{name}/devices")
    fill(p, "Edit…", "Save", "[data-key=Hardware]", memory_mib="192M", cpus="many")
    p.says("vCPUs: expected a whole number")
    p.write("cpus", "99999")
    p.press("Save", "dialog")
    p.until("the range is at the field", lambda: "1 to" in "".join(
        p.texts("[data-key=field-cpus] .error")))
    p.write("cpus", "1")
    p.write("sockets", "2")
    p.press("Save", "dialog")
    p.until("the cluster's refusal is at a field, in the form's words", lambda: [
        text for text in p.texts("dialog .field .error") if "“" in text and "--" not in text])
    p.shots("settings-dialog")
    p.write("sockets", "")
    p.press("Save", "dialog")
    p.says("pending: 192 MiB")
    p.shots("settings")
    p.press("Discard pending changes")
    p.until("nothing is pending", lambda: not vm(p, name)["pending"])
    p.go(f"vm/{name}/settings")
    fill(p, "Edit…", "Save", "[data-key='CPU resources']", cpu_weight="200", cpu_limit="150")
    p.go(f"vm/{name}")
    p.says("weight 200, limit 150%")
    p.shots("cpu-resources")


def wizard(p, name, source, *steps, **first):
    p.go("new-vm")
    for number, values in enumerate([{"source": source, **first, "name": name}, *steps]):
        p.until("the next step is shown", lambda: len(p.texts(".wizard .done")) == number)
        for key, value in values.items():
            p.write(key, value)
        p.press("Next")
    p.click("[name=start]")
    p.press("Create the VM")
    p.until(f"{name} exists", lambda: p.texts(".title .state") == ["stopped"])


def devices(p):
    wizard(p, "batch1", "kernel", {"kernel": p.o.kernel, "initrd": p.o.initrd},
           {"memory_mib": "128M", "cpus": "1", "size": "", "bridge": ""})
    p.go("vm/batch1/devices")
    fill(p, "Add disk…", "Add disk", size="8M")
    idle(p)
    fill(p, "Set I/O limits…", "Set I/O limits", iops="500")
    idle(p)
    p.until("the disk is attached", lambda: [
        (d["size"], d["iops"]) for d in vm(p, "batch1")["disks"]] == [(8 << 20, 500)])
    fill(p, "Add NIC…", "Add NIC", switch=p.o.network or "vmbr0", mac="52:54:00:00:28:01")
    p.says("52:54:00:00:28:01")
    p.shots("devices")
    fill(p, "Edit NIC…", "Save", mac="52-54-00-00-28-0A")
    p.says("52:54:00:00:28:0a")
    fill(p, "Remove NIC…", "Remove NIC")
    p.says("The VM has no NICs")
    fill(p, "Delete…", "Delete", "[data-key=disks]")
    p.says("The VM has no disks")


def several(p):
    """Clones the VM of devices() as a template, and deletes both from the list."""
    p.go("vm/batch1/settings")
    p.press("Edit…", "[data-key=General]")
    p.write("template", True)
    p.press("Save", "dialog")
    idle(p)
    wizard(p, "batch2", "template", {})
    p.go("vms")
    p.click("[aria-label='Select all']")
    p.write("filter", "batch")
    p.says("(2 of 2)")
    fill(p, "Delete…", "Delete")
    p.says("Delete: 2 of 2 VMs succeeded")
    p.until("only the filtered VMs are deleted",
            lambda: vm(p, p.o.vm) and not vm(p, "batch1") and not vm(p, "batch2"))
    p.write("filter", "")


def cluster(p):
    p.go("cluster")
    p.says("Takeover delay")
    p.until("every setting has a label", lambda: not p.texts("[data-key=Other]"))
    fill(p, "Edit…", "Save", "[data-key=Migration]", **{"migrations-in": "3"})
    p.until("the setting is stored", lambda: p.api("status")["settings"]["migrations-in"] == 3)
    closed(p)
    p.press("Edit…", "[data-key=Failover]")
    p.write("fast-failover", "2")  # observe
    p.press("Save", "dialog")
    p.until("the choice is stored", lambda: p.api("status")["settings"]["fast-failover"] == 2)
    p.go("node/n1")
    p.says("For a faster failover")
    p.go("cluster/notifications")
    fill(p, "Add recipient…", "Add recipient", to="root@localhost")
    p.says("Sent by")
    p.shots("notifications")
    fill(p, "Remove…", "Remove")
    p.says("No recipients are configured")
    p.go("cluster/validation")
    p.press("Run validation")
    p.says("Remedy")
    p.shots("validation")


def resources(p):
    def resource_node():
        return p.api("status")["resources"][0]["node"]

    p.go("resources")
    fill(p, "Add resource…", "Add resource", agent="ocf:heartbeat:Dummy", parameters="fake=a=b")
    p.until("the resource exists",
            lambda: [r["parameters"] for r in p.api("status")["resources"]] == [{"fake": "a=b"}])
    idle(p)
    p.shots("resource-list")
    fill(p, "Edit…", "Save", parameters="")
    p.until("the parameter is removed", lambda: not p.api("status")["resources"][0]["parameters"])
    idle(p)
    to = "n1" if p.until("the resource runs", resource_node) == "n2" else "n2"
    fill(p, "Move…", "Move", to=to)
    p.until("the resource has moved", lambda: resource_node() == to)
    idle(p)
    fill(p, "Stop…", "Stop")
    p.until("the resource has stopped", lambda: not resource_node())
    idle(p)
    fill(p, "Remove…", "Remove")
    p.says("The cluster has no resources")


def networks(p):
    p.go("networks")
    fill(p, "Create network…", "Create network", name="tenant", vni="0")
    p.says("allowed are 1 to")
    p.write("vni", "77")
    p.press("Create network", "dialog")
    p.says("VNI 77")
    fill(p, "Edit…", "Save", "[data-key=network]", vni="78")
    p.says("VNI 78")
    p.shots("networks")
    closed(p)
    fill(p, "Delete…", "Delete", "[data-key=network]")
    closed(p)
    p.go("networks/acls")
    fill(p, "Create ACL…", "Create ACL", name="web", rules="deny in tcp port 22 # <b>x</b>")
    p.says("Rules: deny in tcp port 22 # <b>x</b>")
    closed(p)
    fill(p, "Delete…", "Delete", "[data-key=acl]")
    p.until("both are deleted", lambda: not p.api("network-list")["objects"])


def connections(p):
    """No server answers here; t-connections has real ones."""
    p.go("storage/connections")
    fill(p, "Add share…", "Add share", source="nas")
    p.says("Allowed: SERVER:/EXPORT or //SERVER/SHARE")
    for name, value in ("source", "//192.0.2.9/<b>x"), ("user", "backup"), ("password", "secret"):
        p.write(name, value)
    p.shots("share-dialog")
    p.press("Add share", "dialog")
    p.says("Source: //192.0.2.9/<b>x")
    p.says("not mounted")
    fill(p, "Edit…", "Save", "[data-key=share]", options="ro")
    p.says("Mount options: ro")
    p.shots("connections")
    closed(p)
    fill(p, "Remove…", "Remove", "[data-key=share]")
    p.until("the share is removed", lambda: not p.api("storage-list")["objects"])
    p.go("storage")
    fill(p, "Rescan LUNs", "Close")
    p.go("cluster")
    with tempfile.TemporaryDirectory() as directory:
        p.d.execute_cdp_cmd("Browser.setDownloadBehavior",
                            {"behavior": "allow", "downloadPath": directory})
        p.press("Download support report")
        found = p.until("the report is saved", lambda: glob.glob(f"{directory}/*.tar.gz"))
        with tarfile.open(found[0]) as archive:
            assert any(name.endswith("/kernel.txt") for name in archive.getnames())


def install(p):
    """Uploads an ISO in several parts and creates a VM from it."""
    iso, size = os.path.join(p.data.name, "setup+1.iso"), 9 << 20
    with open(iso, "wb") as file:
        file.truncate(size)
    p.go("new-vm")
    p.write("os", "linux")
    p.write("name", "setup")
    p.press("Next")
    for outcome in ("setup+1.iso uploaded", "setup+1.iso failed"):  # no file is overwritten
        p.until("files are listed", lambda: p.d.find_element("name", "upload")).send_keys(iso)
        p.says(outcome)
    p.until("the ISO is complete", lambda: ("setup+1.iso", size) in [
        (f["name"], f["size"]) for f in p.api("volume-files", volume=p.o.volume)["files"]])
    p.shots("wizard-iso")
    p.press("Next")
    p.write("memory_mib", "128M")
    p.write("size", "1M")
    p.write("bridge", "")
    p.press("Next")
    p.click("[name=start]")
    p.press("Create the VM")
    p.says("setup+1.iso, CD")
    p.go(f"volume/{p.o.volume}/files")
    p.until("the ISO is in use", lambda: "setup" in p.texts(".files td"))
    p.shots("files")


def display(p):
    """The display of the VM of install(), served by tests/cluster/console_display.py."""
    pixel = ("return [...document.querySelector('.display canvas')"
             ".getContext('2d').getImageData(0, 0, 1, 1).data]")
    p.go("vm/setup/console")
    p.press("Start")
    p.until("the VM runs", lambda: p.texts(".title .state") == ["running"])
    p.until("the screen is shown", lambda: p.d.execute_script(pixel) == [0, 0, 255, 255])
    p.shots("display")
    p.press("Ctrl-Alt-Del")
    p.until("the keys arrive", lambda: p.d.execute_script(pixel) == [0, 255, 0, 255])
    for full in (True, False):
        p.click(".keys button:last-child")
        p.until(f"full screen: {full}", lambda: bool(p.texts(".terminal:fullscreen")) == full)
    fill(p, "Power off…", "Power off")
    p.until("the VM is off", lambda: p.texts(".title .state") == ["stopped"])


def records(p):
    p.go("access/tokens")
    fill(p, "Create token…", "Create", name="monitor", days="30")
    p.until("the token is shown", lambda: any(p.texts("dialog code")))
    p.press("Close", "dialog")
    p.says("Created by")
    p.shots("tokens")
    fill(p, "Revoke…", "Revoke")
    p.says("The cluster has no API tokens")
    for page, request in (("events/audit", "token-revoke"), ("tasks", p.o.vm)):
        p.go(page)
        p.until(f"{page} names the user",
                lambda: any(request in row and "alice" in row for row in p.texts("tbody tr")))
        p.shots(page.split("/")[-1])


def power(p):
    p.go(f"vm/{p.o.vm}")
    for action, state in (("Pause", "running, paused"), ("Resume", "running")):
        p.press(action)
        p.until(f"the VM is {state}", lambda: p.texts(".title .state") == [state])
        idle(p)


def site(p):
    def running():
        return {v["name"]: v["policy"]["tags"] for v in p.api("status")["vms"]
                if v["state"] == "running"}

    before = p.until("VMs run", running)
    p.go("cluster")
    fill(p, "Shut down cluster…", "Shut down cluster")
    p.says("Power off the nodes, then the storage", 300)
    p.until("the nodes may be powered off", lambda: not running()
            and all(n["shutdown"] for n in p.api("summary")["nodes"])
            and p.api("summary")["disarmed"]["by"] == "cluster-shutdown")
    p.press("Close", "dialog")
    fill(p, "Start cluster…", "Start cluster")
    p.until("the same VMs run, with their own tags", lambda: running() == before, 300)
    p.until("the cluster is armed", lambda: not p.api("summary")["disarmed"])
    idle(p)


def charts(p):
    lengths = ("return [...document.querySelectorAll('canvas')]"
               ".map((c) => Chart.getChart(c).data.datasets[0].data.length)")
    for kind, name, period in (("node", "n1", "week"), ("vm", p.o.vm, "hour")):
        p.go(f"{kind}/{name}/usage")
        p.press(period.title())
        points = p.api("usage", object=kind, name=name, period=period)["points"]
        p.until("four charts show the period",
                lambda: p.d.execute_script(lengths) == [len(points)] * 4)
        p.shots(f"usage-{kind}")


MANY = """const done = arguments[0];
import('/live.js').then(({ live, stop }) => {
  const s = live.status;
  const vms = Array.from({ length: 8000 }, (_, i) =>
    ({ ...s.vms[0], name: `vm${i * 7919 % 8000}`, uuid: `${i}`, memory_mib: 128 + i }));
  const text = JSON.stringify({ ...s, vms }), began = performance.now();
  stop();
  live.status = JSON.parse(text);
  dispatchEvent(new Event('hashchange'));
  requestAnimationFrame(() => setTimeout(() => done(performance.now() - began)));
});"""


def many(p):
    """The browser's share of a list of 8,000 VMs, which are copies of a real VM's status."""
    p.go("vms")
    p.says(p.o.vm)
    print(f"       8000 VMs parsed and painted in {p.d.execute_async_script(MANY):.0f} ms")
    p.until("one page is rendered", lambda: p.texts("tbody th a") == [f"vm{i}" for i in range(50)])
    p.shots("vms-8000")
    p.press("Next")
    p.says("51–100 of 8000")
    p.press("VM", "thead")
    p.until("the order is reversed", lambda: p.texts("tbody th a")[0] == "vm7999")
    p.write("filter", "vm432")
    p.until("the filter applies", lambda: len(p.texts("tbody tr")) == 11)
    p.d.refresh()


PARTS = [settings, devices, several, cluster, resources, networks, connections, install, display,
         records, power, site, charts, many]
