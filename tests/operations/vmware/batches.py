# SPDX-License-Identifier: GPL-2.0-or-later
"""Many VMs in one batch: by command, as tasks, through the API and in the console.

BATCH_VMS sets the size of the mounted batch.
"""
import math
import os
import re
import subprocess

from integration.world import Client, console_setup
from vmware.fixture import PASSWORD, Reply
from vmware.imports import always, block, once
from vmware.world import ADDRESS

COUNT = int(os.environ.get("BATCH_VMS", 50))
DATASTORE = f"""for n in $(seq {COUNT}); do
    mkdir -p /mnt/ds/$n && cd /mnt/ds/$n && yes $n | head -c 64K > d.raw &&
    printf '%s\\n' "displayName = many $n" memSize=64 scsi0:0.present=TRUE scsi0:0.fileName=d.raw \
        ethernet0.present=TRUE ethernet0.networkName=lan > vm.vmx &&
    printf 'ethernet0.generatedAddress=00:50:56:3f:%02x:%02x\\n' $((n/256)) $((n%256)) >> vm.vmx
done"""


def sizes_inflate(what, answer):
    """Lists every file with 1 GiB, so that a copy of the delta would take several seconds."""
    reply = answer()
    return reply._replace(body=re.sub(rb"<size>\d+<", b"<size>%d<" % 2 ** 30, reply.body))


def bridge_add(c):
    for node in c.nodes:
        c.shell(node, "ip link show vmbr0 || ip link add vmbr0 up type bridge")


def states(c):
    return {x["name"]: x["state"] for x in c.do("n3", "import status")["imports"]}


def tasks_wait(c, reply):
    """Returns the names of the VMs that were not skipped."""
    started = [x for x in reply["results"] if not x.get("skipped")]
    for result in started:
        c.do("n1", f"task wait {result['job']}")
    return [x["name"] for x in started]


def mounted(c):
    line = "import run /mnt/ds --volume vol1 --map lan=vmbr0 --tags many"
    bridge_add(c)
    c.shell("n1", DATASTORE)
    c.do("n1", f"{line} many-1")
    c.do("n1", "vm rename many-1 first")
    c.vm_add("many-2", "--net vmbr0,mac=00:50:56:3f:00:03 --tags many")
    vm, = c.do("n1", f"{line} many-3 --plan")["vms"]
    assert vm["downtime_s"] and "which VM many-2 has" in str(vm["risks"]), vm
    c.refused("n1", f"{line} --all", f"1 of {COUNT} VMs failed")
    c.shell("n1", f"for n in $(seq 3 {COUNT}); do "
                  "cmp /mnt/ds/$n/d.raw /clusterstorage/vol1/many-$n.img || exit 1; done")
    assert tasks_wait(c, c.do("n1", f"{line} many-2=second --all --background")) == ["second"]
    assert tasks_wait(c, c.do("n1", f"{line} --all")) == []

    c.do("n1", "vm delete many-3")
    c.shell("n1", "rm -f /clusterstorage/vol1/many-3.img")
    admin = Client(c).login("alice")
    viewer = Client(c, token=c.do("n1", "token create batch-viewer viewer")["token"])
    batch = {"source": "/mnt/ds", "volume": "vol1", "all": True, "map": "*=none",
             "policy": {"tags": ["many"]}}
    viewer.expect(403, "import-list", source="/mnt/ds")
    viewer.expect(403, "import-plan", **batch)
    admin.expect(400, "import-list", "below /mnt", source="/shared")
    assert admin.expect(200, "import-plan", **batch)["needed_bytes"] == 64 << 10
    assert tasks_wait(c, admin.expect(200, "import-run", **batch)) == ["many-3"]
    assert any(t["command"] == "vm-import" and t["user"].startswith("alice")
               for t in c.do("n1", "task list")["tasks"])
    c.do("n1", "vm delete --tag many")


def remote(c):
    c.esx.reset()
    small, large = c.esx.vm('b/"1"', nics=["a, b"]), c.esx.vm("b-large", disks=(6,))
    line = f"import run vc {small.id} {large.id} --volume vol1 --map *=none"
    c.refused("n1", line, "2 of 2 VMs failed")  # they run
    always(c, block(1), Reply(404))
    seen = {}
    once(c, block(1), lambda answer: seen.update(states(c)) or Reply(404))
    c.refused("n1", f"{line} --warm", "1 of 2 VMs failed")
    assert seen["b-large"] == "copying", seen
    assert states(c).items() >= {"b-1": "ready", "b-large": "interrupted"}.items()
    assert 'holdfast_import_passes_total{vm="b-1"} 1' in c.shell("n2", "clusterctl metrics")
    small.write()
    c.esx.hook = sizes_inflate
    ready, interrupted = c.do("n2", f"{line} --shutdown --plan")["vms"]
    assert ready.get("downtime_s") == math.ceil(2 ** 30 / ready["bytes_per_s"]), ready
    assert "downtime_s" not in interrupted, interrupted
    c.do("n3", "import abandon b-large")
    assert "b-large" not in states(c) and (large.power, large.snapshots) == ("on", [])
    c.do("n2", f"{line} --shutdown")
    assert tasks_wait(c, c.do("n1", f"{line} --shutdown")) == []
    c.imported(small, "b-1")
    c.imported(large, "b-large")


def wizard(c):
    c.esx.reset()
    bridge_add(c)
    moved = c.esx.vm('wiz <b>"Büro"/1', nics=["Prod, DMZ"])
    stays = c.esx.vm("wiz-stays", nics=["VM Network"])
    subprocess.run([*console_setup.BROWSER, "--url", "https://n1:7403", "--map", "n1=10.99.0.1",
                    "--spki", console_setup.spki(c.shell("n1", "cat /run/keys/console.pem")),
                    "import_wizard"], check=True,
                   env=os.environ | {"ESX_URL": f"https://{ADDRESS}", "ESX_PASSWORD": PASSWORD,
                                     "ESX_FINGERPRINT": c.esx.fingerprint})
    assert (stays.power, stays.snapshots) == ("on", [])
    vm, = (vm for vm in c.status()["vms"] if vm["name"] == "wiz-b-Buro-1")
    assert vm["run"] and vm["policy"]["display_name"] == moved.name, vm
    assert vm["nets"][0]["switch"] == "vmbr0", vm
    c.do("n1", f"vm stop {vm['name']} --force")
    c.imported(moved, vm["name"])
