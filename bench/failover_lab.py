# SPDX-License-Identifier: GPL-2.0-or-later
"""bench/failover --lab: the power cut on virtual nodes, with LIO, XFS and guests that boot.

n3 runs the guests of both clusters, owns the volume, and loses its power. Holdfast's guests go to n1, Pacemaker's to n2. Pacemaker starts
the same vmm with the same guest, on a LUN of its own, after fence_scsi or fence_ipmilan. A guest is back when a client outside reads a stamp of
its new boot.
"""
import json
import os
import select
import shlex
import signal
import subprocess
import sys
import tempfile
import time

LAB = os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "tests", "lab")
WAYS = ("fast", "pr", "sanlock", "bmc")
# Of both clusters' guests. One emulated processor has to carry up to sixteen: they boot the cheap way, and after the first stamp write few.
APPEND = "console=ttyS0 quiet cryptomgr.notests mitigations=off init_on_alloc=0 rodata=off nokaslr hf.size_mib=16 hf.ram_mib=1 hf.interval_ms=5000"
AGENT = r"""#!/bin/sh
# The test guest as a resource: gN has the Nth 16 MiB of the LUN.
n=${OCF_RESOURCE_INSTANCE#g} H=/var/lib/hftest
dir=/run/peer-$n
runs() { [ -s $dir/pid ] && kill -0 "$(cat $dir/pid)" 2> /dev/null; }
case $1 in
meta-data) echo '<resource-agent name="guest" version="1"><version>1.1</version><parameters/><actions/></resource-agent>' ;;
start)
	rm -rf $dir && mkdir -p $dir/run && modprobe loop || exit 1
	disk=$(losetup -f --show --direct-io=on -o $((n * 16))M --sizelimit 16M "$(cat $H/lun)") || exit 1
	cat > $dir/peer.json << END
{"name":"peer$n","uuid":"5a3c2b10-0000-4000-8000-0000000000$((10 + n))","generation":$(date +%s),"uid":$((64000 + n)),"cpus":1,"memory_mib":128,
 "kernel":"$H/vmlinuz","initrd":"$H/initrd","disks":[{"file":"$disk"}],"run_dir":"$dir/run",
 "append":"@APPEND@ hf.ip=10.77.3.$((150 + n))/24",
 "nets":[{"tap":"peer$n","bridge":"vmbr0","mac":"52:54:00:4d:49:$((10 + n))"}]}
END
	setsid $H/peer-vmm --foreground --config $dir/peer.json < /dev/null > $dir/log 2>&1 &
	echo $! > $dir/pid
	;;
stop) while runs; do kill "$(cat $dir/pid)"; sleep 0.5; done ;;
monitor) runs || exit 7 ;;
*) exit 3 ;;
esac
exit 0
""".replace("@APPEND@", APPEND)
# Pacemaker gives an agent 10 s for its metadata, and Python needs more on an emulated processor. All else goes to the real agent.
FENCE = '''#!/bin/sh
real=$(basename "$0" _lab) asked=$(cat)
case $asked in *action=metadata*) exec cat "/var/lib/hftest/$real.xml" ;; esac
echo "$asked" | "/usr/sbin/$real"
'''
# Inside the lab's network. In: the addresses of each cluster's guests, and {address: boot id} of boots whose stamps do not count.
# Out: for each cluster the time at which all have had a stamp, and the boot ids of those.
# It asks one guest of a cluster at a time: each unanswered ARP request wakes all guests, and sixteen a second starve an emulated node.
CLIENT = """
import concurrent.futures, json, socket, sys, time
sides, boots = json.loads(sys.argv[1])
def back(address):
    end = time.monotonic() + 900
    while time.monotonic() < end:
        try:
            with socket.create_connection((address, 7777), 0.5) as s:
                s.settimeout(5)
                s.sendall(b"stamp\\n")
                words = s.recv(999).decode().split()
                if len(words) > 3 and words[3] != boots.get(address):
                    boots[address] = words[3]
                    return time.time()
        except OSError:
            pass
        time.sleep(0.2)
    sys.exit(f"the guest at {address} is not back")
print(json.dumps([list(concurrent.futures.ThreadPoolExecutor(2).map(lambda side: max(map(back, side), default=0), sides)), boots]))
"""


def power_cut(pid):
    """The time of the cut.  Returns when the machine has ended: from then on only a restarted guest can answer."""
    process, began = os.pidfd_open(pid), time.time()
    signal.pidfd_send_signal(process, signal.SIGKILL)
    ended = select.select([process], [], [], 60)[0]
    os.close(process)
    if not ended:
        raise RuntimeError(f"process {pid} does not end")
    return began


class Cluster:
    def __init__(self, options, folder):
        self.options, self.folder, self.lun = options, folder, ""
        self.guests = [f"g{number}" for number in range(options.vms)]
        self.ours = [f"10.77.3.{100 + number}" for number in range(options.vms)]
        self.theirs = []  # until Pacemaker runs

    def sh(self, script, text=""):
        """With the functions of the lab's tests; what it printed."""
        head = f"for f in lib cluster bmc; do . {shlex.quote(LAB)}/$f.sh; done; H=/var/lib/hftest TOKEN_MS={self.options.token_ms}\n"
        done = subprocess.run(["bash", "-c", head + script], input=text, stdout=subprocess.PIPE, text=True, check=False)
        if done.returncode:
            raise RuntimeError(f"{script[:100]}: {done.stdout[-500:]}")
        return done.stdout

    def back(self, boots):
        return json.loads(self.sh(f'ip netns exec "$(lab netns)" python3 - {shlex.quote(json.dumps([[self.ours, self.theirs], boots]))}', CLIENT))

    def pacemaker_start(self, node):
        self.sh(f"""on {node} sh -c 'install -D /var/lib/hftest/guest /usr/lib/ocf/resource.d/bench/guest && install -d -o hacluster /var/log/pacemaker &&
                    for agent in scsi ipmilan; do install /var/lib/hftest/fence /usr/sbin/fence_${{agent}}_lab; done &&
                    {{ setsid pacemakerd -f > /dev/null 2>&1 < /dev/null & echo $! > /run/bench-pacemakerd.pid; }}'""")

    def set_up(self):
        self.sh(f"lab up --nodes 3 --luns 2 --memory {2 + self.options.vms // 4}G && cluster_with_volume n1 n2 n3 && "
                "ctl n1 cluster set --quarantine-losses 0 --cpu-overcommit 0")
        self.lun = json.loads(self.sh("lab status --json"))["luns"][1]["device"]
        for name, address in zip(self.guests, self.ours):
            self.sh(f"STAMPER_APPEND='{APPEND}' stamper_create {name} {address} --possible n1,n3 --isolation 0 --failover-limit 100")
        self.sh("ctl n1 cluster set --fast-failover on")

    def pacemaker_set_up(self):
        self.theirs = [f"10.77.3.{150 + number}" for number in range(self.options.vms)]
        self.sh("ctl n1 cluster set --fast-failover observe")
        for node in ("n1", "n2", "n3"):
            self.sh(f'on {node} sh -c "cat > $H/fence"', FENCE)
            self.sh(f'for agent in fence_scsi fence_ipmilan; do $agent -o metadata 2> /dev/null | on {node} sh -c "cat > $H/$agent.xml"; done')
            self.sh(f'on {node} sh -c "cd $H && cat > guest && echo {self.lun} > lun && cp /usr/libexec/holdfast/vmm peer-vmm && sync"', AGENT)
            self.pacemaker_start(node)
        self.sh("wait_for 300 'Pacemaker answers' on n1 crm_attribute --type crm_config --name stonith-action --update off 2>&1")
        for name, value in (("node-action-limit", 32), ("load-threshold", "10000%")):  # it starts all guests at once, as we do
            self.sh(f"on n1 crm_attribute --type crm_config --name {name} --update {value}")

    def fence_by(self, way, nvpairs):
        """Pacemaker's whole configuration, and what Holdfast has besides its reservations."""
        if way == "fast":
            return
        if not self.theirs:
            self.pacemaker_set_up()
        agent, meta = "fence_scsi", {"provides": "unfencing"}
        values = {"devices": self.lun, "pcmk_host_list": "n1 n2 n3"}
        self.sh(f"ctl n1 cluster set --sanlock {2 if way == 'sanlock' else 0}")
        if way == "sanlock":
            self.sh("sanlock_start n1 n2 n3")
        if way == "bmc":
            self.sh(f"""bmc_start n3 {self.folder} && bmc_device n3 {self.folder} && wait_for 900 'the BMC has answered' bmc_known n1""")
            agent, meta = "fence_ipmilan", {}
            values = {"ip": "10.77.0.103", "lanplus": 1, "cipher": 3, "username": "fencer", "password": "s3cret", "pcmk_host_list": "n3"}
        values |= {f"pcmk_{action}_timeout": 300 for action in ("on", "off", "monitor")} | {"shell_timeout": 60, "power_timeout": 60}
        resources = (f'<primitive id="{agent}_lab" class="stonith" type="{agent}_lab"><instance_attributes id="i">{nvpairs("i", values)}</instance_attributes>'
                     f'<meta_attributes id="m">{nvpairs("m", meta)}</meta_attributes></primitive>' +
                     "".join(f'<primitive id="{name}" class="ocf" provider="bench" type="guest"/>' for name in self.guests))
        places = "".join(f'<rsc_location id="at-{node}" rsc-pattern="^g" node="{node}" score="{score}"/>' for node, score in (("n3", 100), ("n2", 50)))
        self.sh("wait_for 300 'its controller answers' on n1 crm_attribute --type op_defaults --name timeout --update 300s 2>&1")
        self.sh("on n1 cibadmin --replace -o constraints --xml-pipe", f"<constraints>{places}</constraints>")
        self.sh("on n1 cibadmin --replace -o resources --xml-pipe", f"<resources>{resources}</resources>")
        if way == "bmc":  # nobody registers n3 any more; an unfencing that is still under way would reserve the LUN again
            self.sh("on n1 crm_resource --wait")
            self.sh(f"sg_persist_on n1 -o -I -S 1 {self.lun} && sg_persist_on n1 -o -C -K 1 {self.lun}")

    def gather(self):
        """Brings all guests to n3.  The boot ids of those that were waited for."""
        self.sh("""wait_for 300 'n3 is up' is_state n1 n3 up
                   [ "$(owner_of vol1)" = n3 ] || wait_for 120 'n3 owns the volume' ctl n1 volume move vol1 n3""")
        for name in self.guests:
            self.sh(f"wait_for 300 '{name} starts' ctl n1 vm start {name} --to n3")
        if self.theirs:
            self.sh(f"""wait_for 900 "Pacemaker's guests are on n3" on n3 sh -c 'sleep 2; [ $(cat /run/peer-*/pid 2> /dev/null | wc -l) = {len(self.guests)} ]'
                        on n1 crm_resource --wait""")
        # More than one would take minutes on one emulated processor; they lose their power while they boot.
        return self.back({})[1] if len(self.guests) == 1 else {}

    def cut(self, way):
        """(events, the moment of the cut by their clock, milliseconds of ours, of Pacemaker's, the proof)"""
        boots = self.gather()
        self.sh("wait_for 300 'the short lease is confirmed' fast_failover_ready n1 n2 n3")
        pid = next(machine["pid"] for machine in json.loads(self.sh("lab status --json"))["machines"] if machine["name"] == "n3")
        ahead = float(self.sh("on n1 date +%s.%N")) - time.time()
        began = power_cut(pid)
        ours, theirs = (seen and 1000 * (seen - began) for seen in self.back(boots)[0])
        events = json.loads(self.sh("ctl n1 events --json"))["events"]
        proof = next(node["proof"] for node in json.loads(self.sh("ctl n1 node list --json"))["nodes"] if node["name"] == "n3")
        self.sh(f"lab power-on n3 & for vm in {' '.join(self.guests)}; do ctl n1 vm stop $vm --force || exit; done; wait $!")
        if way == "sanlock":
            self.sh("sanlock_start n3")
        self.sh("wait_for 300 'n3 is up' is_state n1 n3 up")
        if self.theirs:
            self.pacemaker_restart()
        return events, 1000 * (began + ahead), ours, theirs, proof

    def pacemaker_restart(self):
        self.pacemaker_start("n3")
        # On a slow node Pacemaker's fencer can give up on its CIB. It then knows no device until it is started again.
        self.sh("""knows() { on n3 stonith_admin -L 2> /dev/null | grep -q _lab; }
                   soon 60 knows || { on n3 sh -c 'kill -KILL $(pgrep -P $(cat /run/bench-pacemakerd.pid) -f pacemaker-fenced$)'
                                      wait_for 120 "its fencer" knows && on n1 crm_resource --refresh; }""")


def cuts(options, nvpairs):
    """Yields the way and what Cluster.cut() returns, for each cut."""
    os.environ.setdefault("LAB_NAME", "holdfast-bench")
    os.environ["BUILD_DIR"] = os.getcwd()
    with tempfile.TemporaryDirectory() as folder:
        cluster = Cluster(options, folder)
        try:
            cluster.set_up()
            for way in (way for way in WAYS if way in options.ways):
                cluster.fence_by(way, nvpairs)
                for _ in range(options.runs):
                    yield way, *cluster.cut(way)
        except RuntimeError as error:
            sys.exit(f"failover: {error}")
        finally:
            cluster.sh("lab down")
