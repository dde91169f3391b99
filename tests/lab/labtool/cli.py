# SPDX-License-Identifier: GPL-2.0-or-later
"""The commands of the lab."""
import argparse
import base64
import concurrent.futures
import contextlib
import json
import os
import select
import shutil
import socket
import subprocess
import sys
import termios
import time
import tty

from . import (accel, evidence, forward, layer, net, offline, qemu, rack, record, shell, snapshot,
               tsc)
from . import root as roottree
from .config import (HERE, IQN, MAX_LUNS, MAX_NODES, NETS, SOURCE, SWITCHES, Lab, LabError, address,
                     check_machine, lun_id, lun_serial, machines, run, say, wait_until)

STAGE = os.environ.get("LAB_STAGE") or os.path.join(SOURCE, "build", "lab", "stage")
ONLY_VIRTUAL = {"pause", "unpause", "power-button", "grow-lun", "console", "deploy"}
ONLY_NAMESPACES = {"stall-io", "array"}


def hardware(state):
    """The module that starts, finds and ends this lab's machines."""
    return rack if state.get("namespaces") else qemu


def size_bytes(text):
    """'4G' or '512M' as bytes."""
    units = {"M": 1 << 20, "G": 1 << 30}
    if text[-1:].upper() in units and text[:-1].isdigit() and int(text[:-1]) > 0:
        return int(text[:-1]) * units[text[-1].upper()]
    raise argparse.ArgumentTypeError(f"'{text}' is not a size like 512M or 4G")


def ranged(low, high):
    def parse(text):
        if text.isdigit() and low <= int(text) <= high:
            return int(text)
        raise argparse.ArgumentTypeError(f"'{text}' is not a number from {low} to {high}")
    return parse


# -- up and down ------------------------------------------------------------------------------

def write_share(lab, state):
    """What the machines read over 9p: scripts, names, keys, staged files."""
    shutil.rmtree(os.path.join(lab.share, "node"), ignore_errors=True)
    shutil.copytree(os.path.join(HERE, "node"), os.path.join(lab.share, "node"))
    keys = os.path.join(lab.share, "keys")
    os.makedirs(keys, exist_ok=True)
    boot = os.path.join(state["root"], "lab-boot")
    shutil.copy(os.path.join(boot, "host_key"), keys)
    shutil.copy(os.path.join(boot, "user_key.pub"), os.path.join(keys, "authorized_keys"))
    shutil.copy(os.path.join(boot, "user_key"), lab.path("user_key"))
    os.chmod(lab.path("user_key"), 0o600)
    with open(os.path.join(boot, "host_key.pub"), encoding="utf-8") as f:
        host_key = f.read()
    with open(lab.path("known_hosts"), "w", encoding="utf-8") as f:
        f.write(f"lab {host_key}")
    with open(os.path.join(lab.share, "vars"), "w", encoding="utf-8") as f:
        f.write(f"IQN={IQN}\nSAN={address('san', 'storage')}\nLUNS={state['luns']}\n"
                f"NODES={state['nodes']}\n")
        f.write(f"SAN2={address('san', 'storage2') if 'b' in SWITCHES else ''}\n")
        for i in range(1, state["luns"] + 1):
            f.write(f"SERIAL_{i}={lun_serial(i)}\n")
    with open(os.path.join(lab.share, "hosts"), "w", encoding="utf-8") as f:
        f.write("127.0.0.1 localhost\n")
        for machine in machines(state):
            for name in net.addressed(machine):
                first = "storage" if machine == "san" else "cluster"
                names = f"{machine} {machine}-{name}" if name == first else f"{machine}-{name}"
                f.write(f"{address(machine, name)} {names}\n")


def stage_files(lab, folder):
    """Take a copy of the stage directory into the share, for now and for each later boot."""
    if not os.path.isdir(folder):
        raise LabError(f"{folder} is not a directory; make one by: make install DESTDIR={folder}")
    target = os.path.join(lab.share, "stage")
    shutil.rmtree(target + ".new", ignore_errors=True)
    run(["cp", "-a", "--no-preserve=ownership", folder, target + ".new"])
    # the nodes read one file at once; each file over 9p takes an emulated processor many messages
    run(["tar", "-C", target + ".new", "-cf", target + ".tar.new", "."])
    run(["find", target + ".new", "-regex", r".*\.so\(\..*\)?", "-fprint", target + ".libraries"])
    os.rename(target + ".tar.new", target + ".tar")
    shutil.rmtree(target, ignore_errors=True)
    os.rename(target + ".new", target)


def is_up(lab):
    return os.path.exists(lab.dir) or net.netns_exists(lab) or qemu.find_all(lab)


def need_root():
    if os.geteuid() != 0:
        raise LabError("must be run as root (it makes network namespaces and taps)")


def need_programs(*names):
    missing = [n for n in names if not shutil.which(n)]
    if missing:
        raise LabError(f"not installed on this machine: {' '.join(missing)} (./quickstart installs "
                       "what the lab needs)")


def warn_memory(args):
    """Memory is taken as it is used, so this is a warning and no refusal."""
    with open("/proc/meminfo", encoding="utf-8") as f:
        free = next(int(x.split()[1]) >> 10 for x in f if x.startswith("MemAvailable:"))
    wanted = (args.nodes * args.memory + args.san_memory) >> 20
    if free < wanted:
        say(f"{args.nodes} nodes may use {wanted} MiB, {free} MiB are free "
            "(--memory 1G asks for less)")


def wait_ready(lab, state, names, seconds):
    """Until each answers and has its part of the storage."""
    if state.get("namespaces"):
        return
    for machine in names:
        shell.connect(lab, machine, seconds)

    def ready(machine):
        return shell.call(lab, machine, ["test", "-e", "/run/lab/ready"]).returncode == 0

    for machine in names:
        if machine != "san" and "storage" in state["links"].get(machine, {}):
            continue
        wait_until(f"the storage of {machine} (lab exec {machine} -- cat /var/log/node.log)",
                   seconds, lambda m=machine: ready(m), 0.5)


def cmd_up(lab, args):
    need_root()
    need_programs("ip", "qemu-system-x86_64", "ssh", "ssh-keygen", "mke2fs", "cp")
    if "b" in SWITCHES and args.init != "systemd":
        raise LabError("LAB_HARDWARE=switches needs --init systemd")
    began = time.monotonic()
    with lab.lock():
        if is_up(lab):
            raise LabError(f"lab '{lab.name}' is up already, or left half up (lab down ends it; "
                           "LAB_NAME names another)")
        root = roottree.build(lab, small=args.small)
        if args.namespaces:
            return rack.up(lab, root, args, args.stage or STAGE)
        how = accel.find(lab, root)
        warn_memory(args)
        state = {"name": lab.name, "nodes": args.nodes, "luns": args.luns,
                 "luns_4k": args.luns_4k, "lun_bytes": args.lun_size, "memory": args.memory >> 20,
                 "cpus": args.cpus or accel.cpus(how),
                 "san_memory": args.san_memory >> 20, "accel": how, "root": root, "links": {},
                 "layer": layer.image(lab, root, args.package) if args.init == "systemd" else None,
                 "tsc_khz": args.tsc_khz or tsc.measure_khz(), "record": args.record, "keep_root": args.keep_root,
                 "since": qemu.wall()}
        os.makedirs(lab.share)
        os.makedirs(lab.sock, mode=0o700, exist_ok=True)
        lab.save(state)
        write_share(lab, state)
        shell.write_config(lab, state)
        # with a service manager come packages
        stage = args.stage or (STAGE if os.path.isdir(STAGE) and not state["layer"] else None)
        if stage:
            stage_files(lab, stage)
        for i in range(1, args.luns + 1):
            with open(lab.path(f"lun{i}.img"), "wb") as f:
                f.truncate(args.lun_size)
        net.create(lab, state)
        if args.snapshot and how == "tcg":  # with KVM a boot is fast
            state["snapshot"] = snapshot.place(lab, state, args.snapshot, args.tsc_khz)
            lab.save(state)
        if os.path.isdir(state.get("snapshot", "")):
            say(f"restoring snapshot {args.snapshot}")
            snapshot.restore(lab, state)
        elif args.off:
            qemu.start(lab, state, "san")
        else:
            for machine in machines(state):
                qemu.start(lab, state, machine)
            say(f"{args.nodes} nodes and the SAN are booting ({how})")
            wait_ready(lab, state, machines(state), args.timeout)
    say(f"up after {time.monotonic() - began:.0f} s: {' '.join(machines(state))}"
        + ("" if stage else "; no Holdfast files staged (lab deploy DIR)"))
    return 0


def cmd_save(lab, _args):
    with lab.lock():
        state = lab.load()
        if "snapshot" in state:
            snapshot.save(lab, state)
    return 0


def cmd_down(lab, _args):
    need_root()
    if prefix := os.environ.get("LAB_EVIDENCE"):
        with contextlib.suppress(LabError):  # the lab is not up
            evidence.save(lab, machines(lab.load()), prefix)
    with lab.lock():
        rack.down(lab)
        for machine in qemu.find_all(lab):
            qemu.cut(lab, machine)
        net.destroy(lab)
        roottree.remove_tree(lab.dir)
        roottree.remove_tree(lab.sock)
        try:
            os.rmdir(os.path.join(lab.cache, "run"))
        except OSError:
            pass
    return 0


def cmd_build_root(lab, args):
    need_root()
    need_programs("mmdebstrap", "ssh-keygen", "mke2fs")
    began = time.monotonic()
    root = roottree.build(lab, args.force, args.small)
    if args.init == "systemd":
        layer.image(lab, root)
    say(f"the root tree {root} is ready ({time.monotonic() - began:.0f} s)")
    return 0


# -- looking ----------------------------------------------------------------------------------

def cmd_status(lab, args):
    try:
        state = lab.load()
    except LabError:
        left = sorted(qemu.find_all(lab)) or net.netns_exists(lab) or os.path.exists(lab.dir)
        word = "half up (lab down clears it)" if left else "down"
        print(json.dumps({"name": lab.name, "state": word.split()[0]}) if args.json
              else f"lab {lab.name}: {word}")
        return 3
    rows = []
    running = hardware(state).find_all(lab)
    for machine in machines(state):
        pid = running.get(machine)
        links = {n: state["links"].get(machine, {}).get(n, "up")
                 for n in net.nics(machine) if n != "mgmt"}
        rows.append({"name": machine, "state": hardware(state).run_state(lab, machine), "pid": pid,
                     "uptime_s": round(qemu.uptime(pid), 1) if pid else None, "links": links,
                     "addresses": {n: address(machine, n) for n in net.addressed(machine)}})
    luns = [{"lun": i, "id": lun_id(state, i), "bytes": os.path.getsize(lab.path(f"lun{i}.img")),
             "device": "/dev/disk/by-id/wwn-0x" + lun_id(state, i)[4:]}
            for i in range(1, state["luns"] + 1)]
    if args.json:
        print(json.dumps({"name": lab.name, "state": "up", "accel": state["accel"],
                          "accel_why": accel.why(lab), "netns": lab.ns, "dir": lab.dir,
                          "machines": rows, "luns": luns}, indent=1))
        return 0
    print(f"lab {lab.name}: {state['accel']}, network namespace {lab.ns}, files {lab.dir}")
    print(f"{'MACHINE':8} {'STATE':8} {'UP':>7}  {'CLUSTER':12} {'STORAGE':12} LINKS DOWN")
    for r in rows:
        down = " ".join(n for n, how in r["links"].items() if how == "down") or "-"
        up = f"{r['uptime_s']:.0f}s" if r["uptime_s"] is not None else "-"
        print(f"{r['name']:8} {r['state']:8} {up:>7}  {r['addresses'].get('cluster', '-'):12} "
              f"{r['addresses']['storage']:12} {down}")
    for entry in luns:
        print(f"LUN {entry['lun']}: {entry['id']}  {entry['bytes'] >> 20} MiB")
    return 0


def plant(lab, lun, verdict):
    """A late write and a second boot, by the SAN's own disk, into the gap behind the partition table."""
    data = base64.b64encode(verdict.planted()).decode()
    if lab.load().get("namespaces"):
        rack.call(lab, "write", lun, 512 << 10, data)
    else:
        shell.connect(lab, "san")
        shell.call(lab, "san", ["sh", "-c", f"echo {data} | base64 -d | dd of=/dev/vd{chr(ord('a') + lun)} bs=1k seek=512 "
                                "iflag=fullblock oflag=direct"])
    caught = sorted(record.Verdict(lab.path(f"lun{lun}.img")).faults)
    if caught != ["double start", "late write"]:
        raise LabError(f"LUN {lun}: a double start and a late write were planted; the judge found {caught}")
    print(f"LUN {lun}: a planted double start and a planted late write are caught")


def cmd_judge(lab, args):
    state = lab.load()
    if not state.get("record"):
        raise LabError("this SAN keeps no record (lab up --record)")
    verdicts = {lun: record.Verdict(lab.path(f"lun{lun}.img")) for lun in range(1, state["luns"] + 1)}
    used = {lun: verdict for lun, verdict in verdicts.items() if verdict.stamps}
    if not used:
        raise LabError("the record has no stamp of a test guest: there is nothing to judge")
    for lun, verdict in used.items():
        if verdict.faults:
            raise LabError(f"LUN {lun}: " + "; ".join(f"{kind}: {text}" for kind, text in verdict.faults.items()))
        print(f"LUN {lun}: {verdict.stamps} stamps on {len(verdict.newest)} disks, {verdict.takeovers} changes of generation, "
              "never two writers")
        if args.plant:
            plant(lab, lun, verdict)
    return 0


def cmd_netns(lab, _args):
    lab.load()
    print(lab.ns)
    return 0


def cmd_forward(lab, args):
    need_root()
    check_machine(lab.load(), args.machine)
    print(f"127.0.0.1:{forward.start(lab.ns, (address(args.machine, 'mgmt'), args.port))}")
    return 0


# -- commands in machines ---------------------------------------------------------------------

def cmd_exec(lab, args):
    state = lab.load()
    check_machine(state, args.machine)
    argv = args.argv[1:] if args.argv[:1] == ["--"] else args.argv
    shell.connect(lab, args.machine)
    interactive = sys.stdin.isatty() and sys.stdout.isatty()
    line = shell.exec_argv(lab, args.machine, argv, tty=interactive)
    sys.stdout.flush()
    os.execvp(line[0], line)


def cmd_chroot(lab, args):
    need_root()
    with lab.lock():  # nobody powers the node on while its disk is mounted here
        state = lab.load()
        check_machine(state, args.machine)
        if not state.get("layer") or args.machine == "san" or qemu.is_running(lab, args.machine):
            raise LabError("chroot needs a node with systemd that is off")
        qemu.disk_create(lab, state, args.machine)
        return offline.command_run(args.machine, args.argv)


def cmd_push(lab, args):
    state = lab.load()
    check_machine(state, args.machine)
    if not os.path.lexists(args.source):
        raise LabError(f"{args.source} does not exist on this machine")
    shell.connect(lab, args.machine)
    if state.get("namespaces"):
        return rack.push(lab, args.machine, args.source, args.target)
    return scp(lab, [args.source], f"{args.machine}:{args.target}")


def cmd_pull(lab, args):
    state = lab.load()
    check_machine(state, args.machine)
    shell.connect(lab, args.machine)
    if state.get("namespaces"):
        return rack.pull(lab, args.machine, args.source, args.target)
    return scp(lab, [f"{args.machine}:{args.source}"], args.target)


def scp(lab, sources, target):
    line = [*net.enter(lab), "scp", "-q", "-r", "-p", "-F", lab.path("ssh_config"), *sources,
            target]
    return subprocess.run(line, check=False, stdin=subprocess.DEVNULL).returncode


def cmd_deploy(lab, args):
    state = lab.load()
    folder = os.path.abspath(args.folder or STAGE)
    with lab.lock():
        stage_files(lab, folder)
        nodes = [m for m in machines(state) if m != "san"
                 and qemu.run_state(lab, m) == "running"]
        line = "/lab/node/refresh || exit"
        if args.restart:
            line += "; p=$(cat /run/lab/clusterd.pid 2>/dev/null) && kill $p; true"
        for machine in nodes:
            shell.connect(lab, machine)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            calls = [pool.submit(shell.call, lab, m, ["sh", "-c", line]) for m in nodes]
        for machine, call in zip(nodes, calls):
            if call.result().returncode != 0:
                raise LabError(f"copying to {machine} failed: {call.result().stdout.strip()}")
    say(f"deployed {folder} to {' '.join(nodes) or 'no running node'}"
        + ("" if args.restart else "; running programs keep the old files until restarted"))
    return 0


# -- faults -----------------------------------------------------------------------------------

def cmd_power_off(lab, args):
    state = lab.load()
    check_machine(state, args.machine)
    with lab.lock():
        if not hardware(state).cut(lab, args.machine):
            raise LabError(f"{args.machine} is off already")
    shell.disconnect(lab, args.machine)
    return 0


def cmd_power_button(lab, args):
    state = lab.load()
    check_machine(state, args.machine)
    qemu.qmp(lab, args.machine, "system_powerdown")
    return 0


def cmd_power_on(lab, args):
    need_root()
    state = lab.load()
    check_machine(state, args.machine)
    with lab.lock():
        if hardware(state).is_running(lab, args.machine):
            raise LabError(f"{args.machine} is on already")
        shell.disconnect(lab, args.machine)
        hardware(state).start(lab, state, args.machine, args.without)
    if not args.no_wait:
        wait_ready(lab, state, [args.machine], args.timeout)
    return 0


def cmd_pause(lab, args):
    state = lab.load()
    check_machine(state, args.machine)
    now = qemu.run_state(lab, args.machine)
    pausing = args.command == "pause"
    if now == "off":
        raise LabError(f"{args.machine} is off")
    if "snapshot" in state and args.machine != "san":
        raise LabError("in a lab with --snapshot a node's RTC would stop, too, unlike on real hypervisors")
    if now == ("paused" if pausing else "running"):
        raise LabError(f"{args.machine} is {now} already")
    qemu.qmp(lab, args.machine, "stop" if pausing else "cont")
    return 0


def link_set(lab, state, machine, name, how):
    links = state["links"].setdefault(machine, {})
    if how == "down":
        links[name] = "down"
    else:
        links.pop(name, None)
    if not links:
        del state["links"][machine]
    if hardware(state).is_running(lab, machine):
        hardware(state).link_set(lab, machine, name, how)


def cmd_switch(lab, args):
    switches = SWITCHES if args.switch == "all" else [args.switch]
    names = [name for switch in switches for name in SWITCHES[switch]]
    with lab.lock():
        state = lab.load()
        for machine in args.machines:
            check_machine(state, machine)
        if state.get("namespaces"):
            if args.machines:
                raise LabError("in namespaces a switch fails for all nodes; name none")
            rack.call(lab, "luns_set", args.how)
            names.remove("storage")
        for machine in args.machines or machines(state):
            for name in names:
                if name in net.nics(machine):
                    link_set(lab, state, machine, name, args.how)
        lab.save(state)
    return 0


def cmd_link(lab, args):
    with lab.lock():
        state = lab.load()
        check_machine(state, args.machine)
        if args.net not in net.nics(args.machine):
            raise LabError(f"{args.machine} has no {args.net} network")
        link_set(lab, state, args.machine, args.net, args.how)
        lab.save(state)
    return 0


def cmd_grow_lun(lab, args):
    """Online, as on a storage array: the initiators learn of it when they look."""
    with lab.lock():
        state = lab.load()
        if args.lun > state["luns"]:
            raise LabError(f"there are LUNs 1 to {state['luns']}")
        if args.size <= os.path.getsize(lab.path(f"lun{args.lun}.img")):
            raise LabError(f"LUN {args.lun} is as large already")
        qemu.qmp(lab, "san", "block_resize", device=f"d{args.lun}", size=args.size)
    return 0


def cmd_slow_lun(lab, args):
    state = lab.load()
    if args.lun > state["luns"]:
        raise LabError(f"there are LUNs 1 to {state['luns']}")
    if state.get("namespaces"):
        rack.call(lab, "slow_lun", args.lun, args.rate)
    else:
        qemu.qmp(lab, "san", "block_set_io_throttle", device=f"d{args.lun}", bps=args.rate,
                 bps_rd=0, bps_wr=0, iops=0, iops_rd=0, iops_wr=0)
    return 0


def cmd_stall_io(lab, args):
    """As during a path failover: the node's requests neither complete nor fail."""
    check_machine(lab.load(), args.machine)
    if not rack.is_running(lab, args.machine):
        raise LabError(f"{args.machine} is off")
    rack.call(lab, "stall_io", args.machine, args.how == "on")
    return 0


def cmd_array(lab, args):
    rack.call(lab, "array", args.fault)
    return 0


def cmd_console(lab, args):
    state = lab.load()
    check_machine(state, args.machine)
    if args.log:
        with open(lab.path(args.machine, "console.log"), "rb") as f:
            shutil.copyfileobj(f, sys.stdout.buffer)
        return 0
    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as s:
        try:
            s.connect(f"{lab.sock}/{args.machine}.con")
        except OSError:
            raise LabError(f"{args.machine} is off") from None
        say(f"console of {args.machine}; Ctrl-] leaves it")
        old = termios.tcgetattr(0) if os.isatty(0) else None
        try:
            if old:
                tty.setraw(0)
            copy_console(s)
        finally:
            if old:
                termios.tcsetattr(0, termios.TCSADRAIN, old)
    return 0


def copy_console(s):
    watched = [s, 0]
    while True:
        for source in select.select(watched, [], [])[0]:
            if source == 0:
                data = os.read(0, 4096)
                if b"\x1d" in data:
                    return
                if data:
                    s.sendall(data)
                else:
                    watched.remove(0)
                    if not os.isatty(0):
                        time.sleep(0.5)
                        return
            else:
                data = s.recv(4096)
                if not data:
                    return
                os.write(1, data)


# -- the command line -------------------------------------------------------------------------

def parser():
    p = argparse.ArgumentParser(
        prog="lab", description="Virtual nodes n1.. and a virtual SAN ('san') on this machine. "
        "LAB_NAME (default holdfast) names the instance, LAB_CACHE (default build/lab) is where "
        "the root tree and the instance's files lie, LAB_ACCEL (kvm, tcg) overrides the probe.")
    sub = p.add_subparsers(dest="command", metavar="COMMAND", required=True)

    def add(name, func, text, machine=False):
        c = sub.add_parser(name, help=text, description=text)
        c.set_defaults(func=func)
        if machine:
            c.add_argument("machine", metavar="NODE", help="n1, n2, ... or san")
        return c

    c = add("up", cmd_up, "start the nodes and the SAN; wait until they answer and see the LUNs")
    c.add_argument("--nodes", type=ranged(1, MAX_NODES), default=3)
    c.add_argument("--luns", type=ranged(1, MAX_LUNS), default=2)
    c.add_argument("--luns-4k", type=ranged(0, MAX_LUNS), default=0, metavar="N",
                   help="the last N LUNs have blocks of 4096 bytes (default 0: all have 512)")
    c.add_argument("--lun-size", type=size_bytes, default=size_bytes("4G"), metavar="SIZE")
    c.add_argument("--memory", type=size_bytes, default=size_bytes("2G"), metavar="SIZE",
                   help="of each node")
    c.add_argument("--cpus", type=ranged(1, 8), help="of each node (default 2, emulated 1)")
    c.add_argument("--san-memory", type=size_bytes, default=size_bytes("512M"), metavar="SIZE")
    c.add_argument("--init", choices=["busybox", "systemd"], default="busybox", help="process 1 of the "
                   "nodes: systemd is Debian's own, slower; they have no Holdfast files, install its packages")
    c.add_argument("--package", action="append", default=[], help="with --init systemd: another Debian package for the nodes")
    c.add_argument("--namespaces", action="store_true", help="the nodes are namespaces of this machine, without a SAN")
    c.add_argument("--small", action="store_true", help="use the small root tree, unless the whole one is there")
    c.add_argument("--off", action="store_true", help="only the SAN boots; power-on starts the nodes")
    c.add_argument("--keep-root", action="store_true", help="all that a node writes survives a power cut, installed packages too")
    c.add_argument("--tsc-khz", type=int, default=0, help="the TSC frequency that emulated nodes report (default: the host's)")
    c.add_argument("--record", action="store_true", help="the SAN records every write, for `lab judge`")
    c.add_argument("--snapshot", metavar="NAME", help="restore what `lab save` has saved under this name with the same "
                   "options and files; boot if there is nothing")
    c.add_argument("--stage", metavar="DIR", help="Holdfast files to install in the nodes "
                   f"(default {os.path.relpath(STAGE, SOURCE)} if it is there)")
    c.add_argument("--timeout", type=ranged(1, 3600), default=900, metavar="SECONDS")
    c = add("status", cmd_status, "show machines, addresses and LUNs (exit status 3 when down)")
    c.add_argument("--json", action="store_true")
    c = add("judge", cmd_judge, "read the SAN's record: has a test guest's disk ever had two writers?")
    c.add_argument("--plant", action="store_true", help="then plant faults and see them caught; this spoils the record")
    c = add("exec", cmd_exec, "run a command as root in a node; its output and exit status "
            "(without a command: a shell)", True)
    c.add_argument("argv", nargs=argparse.REMAINDER, metavar="-- CMD ...")
    c = add("chroot", cmd_chroot, "run a command natively in the root of a node with systemd that is off", True)
    c.add_argument("argv", nargs="+", metavar="CMD")
    c = add("push", cmd_push, "copy a file or directory into a node", True)
    c.add_argument("source")
    c.add_argument("target")
    c = add("pull", cmd_pull, "copy a file or directory out of a node", True)
    c.add_argument("source")
    c.add_argument("target")
    add("power-off", cmd_power_off, "cut the power: no shutdown", True)
    add("power-button", cmd_power_button, "press the power button; what comes of it is up to the node's system", True)
    c = add("power-on", cmd_power_on, "boot a node that is off and wait until it answers", True)
    c.add_argument("--without", default="", metavar="FEATURE,...",
                   help="until its next power cut its processor lacks these, as QEMU calls them")
    c.add_argument("--no-wait", action="store_true")
    c.add_argument("--timeout", type=ranged(1, 3600), default=900, metavar="SECONDS")
    add("pause", cmd_pause, "freeze a whole node", True)
    add("unpause", cmd_pause, "let a frozen node go on", True)
    c = add("link", cmd_link, "pull or plug a network cable of a node", True)
    c.add_argument("net", choices=[n for n in NETS if n != "mgmt"])
    c.add_argument("how", choices=["up", "down"])
    c = add("switch", cmd_switch, "fail or restore a switch: all its cluster and storage ports")
    c.add_argument("switch", choices=[*SWITCHES, "all"])
    c.add_argument("how", choices=["up", "down"])
    c.add_argument("machines", nargs="*", metavar="NODE", help="only the ports of these machines")
    c = add("grow-lun", cmd_grow_lun, "make a LUN larger while it is used")
    c.add_argument("lun", type=ranged(1, MAX_LUNS))
    c.add_argument("size", type=size_bytes, metavar="SIZE")
    c = add("slow-lun", cmd_slow_lun, "limit a LUN to so many bytes a second; 0: no limit")
    c.add_argument("lun", type=ranged(1, MAX_LUNS))
    c.add_argument("rate", type=ranged(0, 1 << 40))
    c = add("stall-io", cmd_stall_io, "hold a node's requests to all LUNs", True)
    c.add_argument("how", choices=["on", "off"])
    c = add("array", cmd_array, "give the array a defect")
    c.add_argument("fault", choices=["sound", "ignores-abort", "serves-all", "ignores-flushes",
                                     "loses-cache"])
    c = add("console", cmd_console, "attach to the serial console (Ctrl-] leaves)", True)
    c.add_argument("--log", action="store_true", help="print what it has shown so far instead")
    c = add("deploy", cmd_deploy, "install staged Holdfast files in all running nodes, and in "
            "each node at its next boot")
    c.add_argument("folder", nargs="?", metavar="DIR",
                   help=f"default {os.path.relpath(STAGE, SOURCE)}")
    c.add_argument("--restart", action="store_true", help="end clusterd, which is started again")
    add("save", cmd_save, "save all machines as the snapshot that `up --snapshot` has named; does nothing without one, or with KVM")
    add("down", cmd_down, "end everything and leave nothing behind")
    add("netns", cmd_netns, "print the lab's network namespace, for ip netns exec")
    c = add("forward", cmd_forward, "forward a local port to a node until `lab down`; prints the local address", True)
    c.add_argument("port", type=ranged(1, 65535))
    c = add("build-root", cmd_build_root, "make the root tree of the nodes if it is not there")
    c.add_argument("--force", action="store_true", help="make it anew")
    c.add_argument("--small", action="store_true", help="only what the demonstration needs, as root-small")
    c.add_argument("--init", choices=["busybox", "systemd"], default="busybox", help="systemd: also what such nodes need")
    return p


def main(argv):
    args = parser().parse_args(argv)
    try:
        lab = Lab()
        if args.command in ONLY_VIRTUAL and lab.load().get("namespaces"):
            raise LabError(f"'{args.command}' needs virtual nodes; this lab has namespaces")
        if args.command in ONLY_NAMESPACES and not lab.load().get("namespaces"):
            raise LabError(f"'{args.command}' needs a lab in namespaces; this one has virtual nodes")
        return args.func(lab, args)
    except LabError as e:
        say(str(e))
        return 125 if args.command == "exec" else 1  # 1 may be the command's own
    except KeyboardInterrupt:
        say("interrupted" + ("; lab down clears what is there" if args.command == "up" else ""))
        return 130
    except BrokenPipeError:
        return 141
