# SPDX-License-Identifier: GPL-2.0-or-later
"""What the manual assumes: the reader's files, and the failures that its sections start from."""
import base64
import gzip
import signal
import struct
from pathlib import Path

from cluster import wait_until

HOME = "/var/lib/manual"
SESSION = f"{HOME}/session"  # shell definitions that last from one command to the next
OVMF = "/usr/share/OVMF"
CD_SECTOR = 2048
PIECE = 96 << 10
# A pattern for each command that the test cannot run, and the reason.
NOT_RUN = {
    r"^\./quickstart": "quickstart runs this test",
    r"^(apt|apt-get|systemctl|adduser) ":
        "needs the packages and systemd; see make package-check and make cluster-units",
    r"^packaging/|/etc/apt/": "needs a fresh Debian; make package-releases runs these",
    r"^pcs ": "needs Pacemaker; see t-pacemaker in tests/lab",
    r"^clusterctl backup-file ": "needs libguestfs; t-backup-files in tests/lab runs these",
    r"vm agent ": "the test guest has no agent",
    r"^xfs_repair |--agent ocf:holdfast:":
        "needs a kernel for each node; see t-redirect, t-disk-nfs and t-smb in tests/lab",
    r"/mnt/nas": "needs a file server; see t-nas in tests/lab",
    r"--storage-offload": "needs device-mapper; see t-offload in tests/lab",
    r"--to-cluster": "needs a second cluster",
    r"^clusterctl (replica |cluster create dr |volume add local |vm (start|checkpoint list) db)":
        "needs a second cluster; t-recovery in tests/lab runs that page",
}
PAGES_NOT_RUN = {
    "docs/guide/day-one.md": "needs fresh servers; t-day-one in tests/lab runs that page",
    **{f"docs/guide/{name}.md": "needs other programs; t-integrations in tests/lab runs that page"
       for name in ("ansible", "certificate", "login", "ups")},
    "docs/guide/connections.md": "needs an array and a NAS; t-connections runs that page",
    "docs/guide/drill.md": "resets nodes; t-drill and t-drill-servers run that page",
    "docs/guide/iscsi-boot.md": "needs a target; t-iscsi-boot in tests/lab runs that page",
    "docs/guide/vsphere.md": "needs a vCenter; t-vsphere in tests/lab runs that page",
    "docs/guide/debian-upgrade.md": "needs whole hosts; scenarios/upgrade-debian runs that page",
    "docs/guide/ransomware.md":
        "needs S3 and a second cluster; `two_sites.py STAGE ransomware` runs that page",
}
# How the reader ends an interactive command, or checks a script that has no useful exit status.
AROUND = {
    r"vm console ": r"printf '\035' | %s",
    r"vm display ": "mkfifo port; %s &> port &\nexec < port; rm port\n"
                    "grep -m 1 127.0.0.1:; kill $!",
    r"vm stop dc$": "%s --force",  # under UEFI, no guest runs that could shut down
    # The cluster then merges a checkpoint, which the reader of the next page would not overtake.
    r"backup-export stop": "%s\nwhile clusterctl vm checkpoint list web --json | "
                           "jq -e '.checkpoints != []'; do sleep 0.1; done",
    r"volume-upload": "set +o pipefail; %s\ncmp debian.iso /clusterstorage/vol1/iso/debian.iso",
}
VMX = b"""config.version = "8"
virtualHW.version = "14"
displayName = "crm"
memsize = "256"
scsi0.present = "TRUE"
scsi0:0.present = "TRUE"
scsi0:0.fileName = "crm.vmdk"
ethernet0.present = "TRUE"
"""


def bootable_cd(boot_sector):
    """El Torito without emulation: boot record in sector 17, catalog in 19, image in 20."""
    validation = struct.pack("<H26xHH", 1, -(1 + 0xaa55) & 0xffff, 0xaa55)
    sectors = {16: b"\1CD001\1",
               17: struct.pack("<71sI", b"\0CD001\1EL TORITO SPECIFICATION", 19),
               18: b"\xffCD001\1",
               19: validation + struct.pack("<B5xHI", 0x88, 4, 20),
               20: boot_sector}
    return b"".join(sectors.get(n, b"").ljust(CD_SECTOR, b"\0") for n in range(512))


def bridge_add(cluster, node):
    cluster.shell(node, "ip link show vmbr0 || ip link add vmbr0 up type bridge")


def file_write(cluster, node, path, data):
    """In pieces that fit a command line."""
    packed = base64.b64encode(gzip.compress(data, 1)).decode()
    for at in range(0, len(packed), PIECE):
        cluster.shell(node, f"echo {packed[at:at + PIECE]} >> {HOME}/packed")
    cluster.shell(node, f"base64 -d {HOME}/packed | gunzip > {path} && rm {HOME}/packed")


def prepare(cluster, boot_sector):
    for node in cluster.nodes:
        cluster.connect(node)
        bridge_add(cluster, node)
        cluster.shell(node, f"mkdir -p {HOME} /mnt/backups && rm -f /usr/sbin/sendmail && "
                            f"printf '#!/bin/sh\\ncat >> {HOME}/mail\\n' > /usr/sbin/sendmail && "
                            f"chmod +x /usr/sbin/sendmail && mkdir -p {OVMF}")
        for name in "CODE_4M", "CODE_4M.secboot", "VARS_4M", "VARS_4M.ms":
            path = f"{OVMF}/OVMF_{name}.fd"
            file_write(cluster, node, path, Path(path).read_bytes())
    files = {"disk.raw": boot_sector.ljust(8 << 20, b"\0"), "crm.vmx": VMX,
             "installer.iso": bootable_cd(boot_sector), "passphrase": b"example passphrase\n",
             "windows.iso": bootable_cd(boot_sector), "virtio-win.iso": bytes(CD_SECTOR * 512),
             "id_ed25519.pub": b"ssh-ed25519 AAAA alice\n"}
    for name, data in files.items():
        file_write(cluster, "n1", f"{HOME}/{name}", data)
    cluster.shell("n1", f"cd {HOME} && qemu-img convert -f raw -O qcow2 disk.raw debian.qcow2 && "
                        "qemu-img convert -f raw -O vmdk disk.raw crm.vmdk")
    cluster.shell("n1", f"mkdir -p /mnt/datastore/wiki && cd /mnt/datastore/wiki && "
                        f"cp {HOME}/crm.vmdk wiki.vmdk && "
                        f"sed s/crm/wiki/ {HOME}/crm.vmx > wiki.vmx &&"
                        "echo 'ethernet0.networkName = \"VM Network\"' >> wiki.vmx")
    cluster.await_clusterd()


def await_n3(cluster, *states):
    wait_until(cluster.setup_s, "stuck", lambda: "" if any(
        node["name"] == "n3" and node["state"] in states
        for node in cluster.status()["nodes"]) else f"n3 is not {' or '.join(states)}")


def lose_node(cluster):
    cluster.power_off("n3")
    await_n3(cluster, "fencing", "fenced", "down")


def lose_quorum(cluster):
    cluster.power_off("n2")
    wait_until(cluster.setup_s, "stuck",
               lambda: "n1 still has the quorum" if cluster.status()["quorate"] else "")


def lose_last_node(cluster):
    cluster.call("n1", "send_signal", "clusterd", signal.SIGSTOP)
    cluster.shell("n1", "rm -rf /var/lib/holdfast/* /etc/corosync/* /var/lib/corosync/* && "
                        f"cp /mnt/backups/*.backup {HOME} && sync -f /var/lib /etc/corosync")
    cluster.power_off("n1")
    cluster.power_on("n1")
    bridge_add(cluster, "n1")
    # A lab node's /mnt does not survive a power cut.
    cluster.shell("n1", f"mkdir -p /mnt/backups && cp {HOME}/*.backup /mnt/backups")
    wait_until(cluster.setup_s, "stuck", lambda: "" if cluster.status().get(
        "state") == "not-in-cluster" else "no unconfigured clusterd on n1")


# What has happened when the reader turns to the section with this heading.
BEFORE_SECTION = {
    "Fencing does not finish": lose_node,
    "A node will not come back": lambda cluster: await_n3(cluster, "down"),
    "There is no quorum": lose_quorum,
    "All nodes are lost": lose_last_node,
}
