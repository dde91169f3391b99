#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Two vmms and a guest of our own on this machine's KVM: live migration, save and restore, and every way in which they
must fail.

Needs root and a /dev/kvm that runs integer code (an emulating one will do); else it is skipped. The guest (counter.S)
checks its own memory and prints a counter and its TSC, so that a lost page, a second run or a clock that went
back is seen. All in a network namespace of its own. No absolute time is asserted; figures are shown.
"""
import contextlib
import importlib.machinery
import importlib.util
import json
import os
import select
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time

TOP = os.path.realpath(os.environ.get("top_srcdir") or os.path.join(os.path.dirname(__file__), "../../.."))
BUILD = os.path.realpath(os.environ.get("top_builddir") or os.path.join(TOP, "build"))
VMM = os.path.join(BUILD, "vmm/vmm")
os.environ["VMM_TUNNEL"] = os.path.join(BUILD, "vmm/tunnel/vmm-tunnel")
sys.dont_write_bytecode = True
from certificates import certificates  # noqa: E402

loader = importlib.machinery.SourceFileLoader("vmmctl", os.path.join(TOP, "tests/lab/vmm/vmmctl"))
vmmctl = importlib.util.module_from_spec(importlib.util.spec_from_loader("vmmctl", loader))
loader.exec_module(vmmctl)
WAIT = 120  # seconds for anything: machines are slow
UID = 64077


def skip(why):
    print(f"skipped: {why}")
    sys.exit(77)


class Failed(Exception):
    pass


def need(ok, what):
    if not ok:
        raise Failed(what)
    print(f"  ok: {what}", flush=True)


def wait(what, probe, seconds=WAIT):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        got = probe()
        if got:
            print(f"  ok: {what}", flush=True)
            return got
        time.sleep(0.02)
    raise Failed(f"gave up waiting: {what}")


class Refused(Exception):
    def __init__(self, code, error):
        super().__init__(f"{code}: {error}")
        self.code = code


class Control:
    """A connection to control.sock that keeps events."""

    def __init__(self, path):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.connect(path)
        self.sock.settimeout(WAIT)
        self.rest, self.events, self.serial = b"", [], 0

    def line(self):
        while b"\n" not in self.rest:
            got = self.sock.recv(65536)
            if not got:
                raise EOFError
            self.rest += got
        line, self.rest = self.rest.split(b"\n", 1)
        return json.loads(line)

    def call(self, verb, log=subprocess.DEVNULL, fd=None, **args):
        self.serial += 1
        own, then = vmmctl.handed(verb, args, log)
        fd = own if fd is None else fd
        vmmctl.send(self.sock, json.dumps({"id": self.serial, "do": verb, **args}).encode() + b"\n", fd)
        while True:
            msg = self.line()
            if "event" in msg:
                self.events.append(msg)
            elif msg["ok"]:
                then(True)
                return msg["result"]
            else:
                then(False)
                raise Refused(msg["code"], msg["error"])

    def event(self, *names):
        while True:
            for i, e in enumerate(self.events):
                if e["event"] in names:
                    del self.events[:i + 1]
                    return e
            self.events.append(self.line())


class Vm:
    """One vmm process. What its serial line says is collected by a thread."""

    def __init__(self, top, name, generation=1, options=(), fds=(), **config):
        self.dir = os.path.join(top, name)
        run = os.path.join(self.dir, "run")
        os.makedirs(run, exist_ok=True)
        os.chmod(self.dir, 0o711)
        self.config = os.path.join(self.dir, "config.json")
        with open(self.config, "w", encoding="ascii") as f:
            members = {"name": "mig", "uuid": "5a3c2b10-0000-4000-8000-000000000077", "generation": generation,
                       "memory_mib": 64, "cpus": 2, "kernel": f"{top}/kernel", "uid": UID, "append": "", "disks": [],
                       "nets": [], "run_dir": run, "downtime_ms": 300, "agent": True, "panic": True, "watchdog": True,
                       "generation_id": "5a3c2b10-0000-4000-8000-000000000077",
                       "paused": False, **config}
            json.dump({key: value for key, value in members.items() if value is not None}, f)
        self.log = open(os.path.join(self.dir, "start.log"), "wb")  # noqa: SIM115
        self.proc = subprocess.Popen([VMM, "--config", self.config, "--foreground", *options], stdin=subprocess.DEVNULL,
                                     stdout=self.log, stderr=self.log, pass_fds=fds)
        self.said, self.path = b"", run
        self.control = None
        end = time.monotonic() + WAIT
        while not self.control and time.monotonic() < end:
            try:
                self.control = Control(f"{run}/control.sock")
            except OSError:
                if self.proc.poll() is not None:
                    break
                time.sleep(0.02)
        if self.control:
            threading.Thread(target=self.listen, daemon=True).start()

    def listen(self):
        try:
            s = socket.socket(socket.AF_UNIX)
            s.connect(f"{self.path}/serial.sock")
            while True:
                got = s.recv(65536)
                if not got:
                    return
                self.said += got
        except OSError:
            pass

    def state(self):
        return self.control.call("status")["state"]

    def text(self):
        with open(os.path.join(self.dir, "start.log"), encoding="utf-8", errors="replace") as f:
            return f.read()

    def ended(self):
        try:
            return self.proc.wait(WAIT)
        except subprocess.TimeoutExpired as e:
            raise Failed(f"{self.dir}: the vmm does not end") from e

    def goes_on(self, what):
        before = len(self.said)
        wait(f"the guest goes on {what}", lambda: len(self.said) > before + 2000)

    def quiet(self):
        """What it has said, once it says no more."""
        n = len(self.said)
        time.sleep(0.2)
        return n if len(self.said) == n else 0


class Lease:
    """The page that clusterd writes: until when VMs of this node may run, in ms of CLOCK_BOOTTIME."""

    def __init__(self, path):
        self.path = path
        with open(path, "wb") as f:
            f.write(b"HFLEASE1" + bytes(4088))

    def set(self, seconds, rtc=(0, 0), tsc=(0, 0)):
        now = int(time.clock_gettime(time.CLOCK_BOOTTIME) * 1000)
        with open(self.path, "r+b") as f:
            f.seek(8)
            f.write(struct.pack("<QQQQQQ", now + int(seconds * 1000) if seconds else 0, now, *rtc, *tsc))

    def short(self, seconds, enforced=True):
        now = int(time.clock_gettime(time.CLOCK_BOOTTIME) * 1000)
        with open(self.path, "r+b") as f:
            f.seek(64)
            f.write(struct.pack("<QQQ", enforced, 0, now + int(seconds * 1000)))


class Volume:
    """The volume "vol", served by a csvd of its own in the folder run; vmms that start within a `with` find it there."""

    SERVER = os.path.join(BUILD, "csv_seal_test")

    def __init__(self, run, **mib):  # the size of each NAME.img
        self.run, self.csvd = run, None
        os.makedirs(f"{run}/storage")
        os.mkdir(f"{run}/csvd", 0o700)
        os.chmod(run, 0o711)
        for name, size in mib.items():
            with open(self.file(f"{name}.img"), "wb") as f:
                f.truncate(size << 20)

    def __enter__(self):
        os.environ["HOLDFAST_RUN_DIR"] = self.run
        return self

    def __exit__(self, *_):
        del os.environ["HOLDFAST_RUN_DIR"]
        self.end()

    def file(self, path):
        return f"{self.run}/storage/{path}"

    def serve(self):
        self.csvd = subprocess.Popen([self.SERVER, "--serve", self.run], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)

    def end(self):
        if self.csvd:
            self.csvd.kill()
            self.csvd.wait()

    def away(self, seconds):
        self.end()
        threading.Timer(seconds, self.serve).start()

    def permit(self, vm, *paths):
        """What that VM may use, as clusterd has csvd do it."""
        path = next(f"{self.run}/csvd/{n}" for n in os.listdir(f"{self.run}/csvd") if n.endswith(f"-{vm.proc.pid}.seal"))
        with open(path, encoding="ascii") as f:
            seal = json.load(f)
        seal["disks"] = [{"volume": "vol", "path": p} for p in paths]
        with open(path + ".new", "w", encoding="ascii") as f:
            json.dump(seal, f)
        os.rename(path + ".new", path)
        self.csvd.send_signal(signal.SIGHUP)


def check_output(what, *parts):
    """The guest found no wrong page; counter and TSC rise, over all the vmms that it ran in."""
    n, counter, tsc = 0, 0, 0
    for part in parts:
        if b"!" in part:
            raise Failed(f"{what}: the guest found a page that is not what it wrote")
        for line in part.split(b"\n")[1:-1]:
            words = line.split()
            if len(words) != 2 or len(line) != 33:
                raise Failed(f"{what}: the serial line garbled {line!r}")
            c, t = int(words[0], 16), int(words[1], 16)
            # Lines between two listeners are lost, never repeated.
            if c <= counter or t <= tsc:
                raise Failed(f"{what}: counter {c:#x} after {counter:#x}, TSC {t:#x} after {tsc:#x}")
            n, counter, tsc = n + 1, c, t
    need(n > 50, f"{what}: memory right, counter and clock rise over {n} lines")


class Test:
    def __init__(self, top):
        self.top, self.n, self.port = top, 0, 7410
        self.vms = []

    def vm(self, role, **kw):
        self.n += 1
        v = Vm(self.top, f"{role}{self.n}", **kw)
        self.vms.append(v)
        return v

    def started(self, role, **kw):
        v = self.vm(role, **kw)
        if not v.control:
            raise Failed(f"{role}: the vmm does not start: {v.text().strip()}")
        return v

    def incoming(self, role, tls="n2", peer="n1", framed=True, tunnel=None, **kw):
        self.port += 1
        v = self.started(role, options=["--incoming"], **kw)
        wait("the destination waits", lambda: v.state() == "incoming")
        v.control.call("receive", log=v.log, at=f"127.0.0.1:{self.port}", peer=peer, tls=f"{self.top}/tls-{tls}", framed=framed, **tunnel or {})
        return v

    def dismiss(self, v):
        """Ends a destination. One whose peer closed the stream ends by itself, at any moment: before it is told, or while."""
        with contextlib.suppress(EOFError, BrokenPipeError, ConnectionResetError):
            v.control.call("quit")
        v.ended()

    def migrate(self, a, peer="n2", port=None, tls=None, **kw):
        a.control.events.clear()
        tls = tls or ("n2" if peer == "n1" else "n1")
        a.control.call("migrate", to=f"127.0.0.1:{port or self.port}", peer=peer, tls=f"{self.top}/tls-{tls}", **kw)

    def refused(self, code, what, call):
        try:
            call()
        except Refused as e:
            need(e.code == code, f"{what} refused: {e}")
            return
        raise Failed(f"{what} is not refused")

    def no_tunnel(self, a, pattern, what, **kw):
        """Nothing is handed in: the vmm hears of none of it."""
        try:
            self.migrate(a, **kw)
        except vmmctl.Refused as e:
            need(pattern in str(e), f"{what}: {e}")
            need(a.state() == "running", "and it runs on")
            return
        raise Failed(f"{what} is not refused")

    def fails(self, a, pattern, what, **kw):
        self.migrate(a, **kw)
        e = a.control.event("migration-failed", "migration-switched")
        need(e["event"] == "migration-failed" and pattern in e["error"] and e["state"] == "running",
             f"{what}: {e.get('error')}")
        need(a.state() == "running", "and it runs on")

    # --- the tests, in the order in which they are run; each gives the VM that runs -------------------------------

    def sandbox(self, a):
        with open(f"/proc/{a.proc.pid}/status", encoding="ascii") as f:
            status = dict(line.rstrip("\n").split(":\t", 1) for line in f if ":\t" in line)
        need(status["Uid"] == "\t".join([str(UID)] * 4) and status["Gid"] == "\t".join([str(UID)] * 4), "own user and group")
        need(all(int(status[c], 16) == 0 for c in ("CapEff", "CapPrm", "CapInh", "CapBnd", "CapAmb")), "no capability")
        need(status["NoNewPrivs"] == "1" and status["Seccomp"] == "2", "no new privileges, system calls filtered")
        need(os.getsid(a.proc.pid) == a.proc.pid, "a session of its own")
        for task in os.listdir(f"/proc/{a.proc.pid}/task"):
            with open(f"/proc/{a.proc.pid}/task/{task}/status", encoding="ascii") as f:
                if "Seccomp:\t2" not in f.read():
                    raise Failed(f"thread {task} has no filter")

    def second(self, a):
        """A run folder has one vmm: another with the same configuration ends before it touched anything."""
        run = f"{a.dir}/run"
        before = {n: os.lstat(f"{run}/{n}").st_ino for n in os.listdir(run)}
        size = os.stat(f"{run}/serial.log").st_size
        for options in ([], ["--restore", "/nonexist"]):
            r = subprocess.run([VMM, "--config", a.config, "--foreground", *options], capture_output=True, text=True,
                               timeout=WAIT, check=False)
            need(r.returncode == 1 and "in use by another vmm" in r.stderr, f"a second vmm is refused: {r.stderr.strip()}")
        need({n: os.lstat(f"{run}/{n}").st_ino for n in os.listdir(run)} == before and
             os.stat(f"{run}/serial.log").st_size >= size, "and the first has its files")
        with open(f"{run}/vmm.pid", encoding="ascii") as f:
            need(int(f.read()) == a.proc.pid, "its pid is the first's")
        a.goes_on("beside it")

    def live(self, a, tls, peer, generation, **kw):
        """a moves to a new vmm, as the cluster would have it: commit, then resume with the next generation."""
        b = self.incoming("in", tls=tls, peer=peer, generation=generation - 1, framed=kw.get("framed", True))
        self.migrate(a, peer=tls, **kw)
        e = a.control.event("migration-switched", "migration-failed")
        need(e["event"] == "migration-switched", f"switched: {e}")
        b.control.event("migration-ready")
        r = b.control.call("resume", generation=generation)
        a.control.call("migrate-finish", outcome="committed")
        source = e
        end = b.control.call("status")
        need(end["generation"] == generation and end["state"] == "running", f"it runs with generation {generation}")
        b.goes_on("at the destination")
        need(a.ended() == 0, "the source has ended")
        print(f"    sent {source['sent'] >> 10} KiB, {source['rounds']} passes, {source['total_ms']} ms; estimated "
              f"{source['est_downtime_ms']} ms, paused to sent {source['switch_us']} us, load "
              f"{end['migration']['load_us']} us, guest stopped {r['downtime_us']} us", flush=True)
        return b

    def must_fail(self, a):
        c = a.control
        self.refused("EOPNOTSUPP", "an unknown verb", lambda: c.call("fly"))
        self.refused("EINVAL", "migrate without arguments", lambda: c.call("migrate"))
        self.refused("EINVAL", "migrate throttled a little",
                     lambda: c.call("migrate", fd=socket.socketpair()[0].detach(), peer="n2", throttle=0.5))
        pair = socket.socketpair()
        with socket.create_server(("127.0.0.1", 7498)) as s, socket.create_connection(("127.0.0.1", 7498)) as tcp:
            for name, fd in (("TCP", tcp.fileno()), ("a listening TCP socket", s.fileno()),
                             ("a socket that is not connected", socket.socket(socket.AF_UNIX).detach()),
                             ("datagrams", socket.socketpair(socket.AF_UNIX, socket.SOCK_DGRAM)[0].detach()),
                             ("a file", os.open("/dev/null", os.O_RDWR))):
                self.refused("EINVAL", f"migrate over {name}", lambda fd=fd: c.call("migrate", fd=os.dup(fd), peer="n2"))
        self.refused("EINVAL", "save into a socket", lambda: c.call("save", fd=os.dup(pair[0].fileno())))
        self.refused("EINVAL", "save into a file that is not empty", lambda: c.call("save", fd=os.open(self.vms[0].config, os.O_RDWR)))
        self.refused("EINVAL", "receive of a running VM", lambda: c.call("receive", fd=os.dup(pair[0].fileno()), peer="n2"))
        self.refused("EINVAL", "migrate-finish of a running VM", lambda: c.call("migrate-finish", outcome="committed"))
        self.refused("ENOENT", "cancel of nothing", lambda: c.call("migrate-cancel"))
        need(c.call("migrate-finish", outcome="aborted") == {}, "migrate-finish aborted is harmless for a VM that runs")
        self.no_tunnel(a, "cannot connect", "nobody listens", port=7499)
        stranger = self.incoming("stranger", tls="bad")
        self.no_tunnel(a, "no certificate of this cluster", "a destination with another CA")
        wait("which still waits", lambda: stranger.state() == "incoming")
        self.dismiss(stranger)
        for tls, role in (("csvd", "csvd"), ("none", "")):
            wrong = self.incoming(f"role-{tls}", tls=tls)
            self.no_tunnel(a, f"has the role '{role}'; expected 'migration'", f"a destination with the role '{role}'")
            self.dismiss(wrong)
            wrong = self.incoming(f"from-{tls}")
            self.fails(a, "closed", f"a source with the role '{role}'", tls=tls)
            wait("the destination says so", lambda: f"has the role '{role}'; expected 'migration'" in wrong.text())
            self.dismiss(wrong)
        picky = self.incoming("picky", peer="n9")
        self.fails(a, "closed", "a destination that expects another node")
        wait("it says so", lambda: "the peer is node n1; expected node n9" in picky.text())
        self.no_tunnel(a, "the peer is node n2; expected node n7", "a destination that is not the one asked for", peer="n7")
        self.dismiss(picky)
        other = self.incoming("other", memory_mib=96)
        self.fails(a, "64 MiB of memory, but 96 are configured", "another machine")
        need(other.ended() == 1, "that destination ends with an error")
        newer = self.incoming("newer")
        self.fails(a, "closed", "a source that knows no frames", framed=False)
        need(newer.ended() == 1 and "greeting is malformed" in newer.text(), "that destination says so")
        noise = self.incoming("noise")
        with socket.create_connection(("127.0.0.1", self.port)) as s:
            s.sendall(b"GET / HTTP/1.0\r\n\r\n" * 100)
        wait("noise on the port is refused", lambda: "refused: TLS" in noise.text())
        self.dismiss(noise)
        a.goes_on("after all that")

    def strangers(self, a):
        """Who connects and says nothing, however many, does not keep the peer out or waiting for their time-out."""
        b = self.incoming("besieged")
        silent = [socket.create_connection(("127.0.0.1", self.port)) for _ in range(12)]
        self.migrate(a, streams=8)
        e = a.control.event("migration-switched", "migration-failed")
        need(e["event"] == "migration-switched" and "timed out" not in b.text(), "the peer came in past silent strangers")
        b.control.event("migration-ready")
        for s in silent:
            s.close()
        a.control.call("migrate-finish", outcome="aborted")
        self.dismiss(b)
        a.goes_on("after strangers")

    def cancel(self, a):
        b = self.incoming("cancelled")
        self.migrate(a, bandwidth_bps=200000, streams=4)
        need(a.state() == "migrating", "a slow migration is under way")
        a.control.call("migrate-cancel")
        e = a.control.event("migration-failed")
        need(e["error"] == "cancelled", "cancelled")
        wait("it runs on", lambda: a.state() == "running")
        need(b.ended() == 1, "the destination ends")
        a.goes_on("after a cancel")

    def killed(self, a):
        b = self.incoming("killed")
        self.migrate(a, bandwidth_bps=200000, streams=4)
        wait("memory is under way", lambda: a.control.call("status").get("migration", {}).get("sent", 0) > 500000 or
             b.control.call("status").get("migration", {}).get("received", 0) > 500000)
        b.proc.send_signal(signal.SIGKILL)
        e = a.control.event("migration-failed")
        need(e["state"] == "running", f"destination killed midway: {e['error']}")
        a.goes_on("after that")

    def stopped_peer(self, a):
        """A destination that hangs after END: the source waits, however long, until it is told."""
        b = self.incoming("hung")
        self.migrate(a)
        a.control.event("migration-switched")
        b.control.event("migration-ready")
        self.refused("EBUSY", "cancel after the switch-over", lambda: a.control.call("migrate-cancel"))
        self.refused("EINVAL", "resume of a switched source", lambda: a.control.call("resume"))
        self.refused("ESTALE", "resume without a generation", lambda: b.control.call("resume"))
        self.refused("ESTALE", "resume with an old generation", lambda: b.control.call("resume", generation=1))
        b.proc.send_signal(signal.SIGKILL)
        said = len(a.said)
        time.sleep(2)
        need(a.state() == "switched" and len(a.said) == said, "the destination died after READY: the source still waits")
        a.control.call("migrate-finish", outcome="aborted")
        need(a.state() == "running", "aborted: it runs on")
        a.goes_on("after an abort")

    def told_early(self, a):
        """END is out and the destination cannot answer: told to abort, the source does so at once."""
        b = self.incoming("silent")
        self.migrate(a, bandwidth_bps=20000000, throttle=False)
        b.proc.send_signal(signal.SIGSTOP)
        time.sleep(0.5)
        b.proc.send_signal(signal.SIGCONT)
        a.control.event("migration-switched")
        a.control.call("migrate-finish", outcome="aborted")
        need(a.state() == "running", "aborted right after the switch-over: it runs on")
        self.dismiss(b)
        a.goes_on("after an early abort")

    def save(self, a, generation):
        folder = os.path.join(self.top, "save")
        os.mkdir(folder)
        self.refused("EINVAL", "a save without a file", lambda: a.control.call("save"))
        with open("/dev/full", "wb") as f:
            self.refused("EINVAL", "a save into a device", lambda: a.control.call("save", fd=os.dup(f.fileno())))
        need(a.state() == "running" and not os.listdir(folder), "it runs on and nothing is left")
        r = a.control.call("save", path=f"{folder}/vm")
        need(a.state() == "saved" and os.listdir(folder) == ["vm"], f"saved, {r['bytes'] >> 10} KiB in {r['total_ms']} ms")
        self.refused("ESTALE", "resume of a saved VM with another generation", lambda: a.control.call("resume", generation=99))
        said = a.said
        a.control.call("quit")
        need(a.ended() == 0, "ended")
        with open(f"{folder}/vm", "rb") as f:
            data = bytearray(f.read())
        for what, bad in (("altered", data[:len(data) // 3] + bytes([data[len(data) // 3] ^ 1]) + data[len(data) // 3 + 1:]),
                          ("cut", data[:-9]), ("empty", b""), ("longer", data + b"x"), ("not a VM", b"\x7fELF" * 4096)):
            with open(f"{folder}/bad", "wb") as f:
                f.write(bad)
            v = self.vm("bad", options=["--restore", f"{folder}/bad"])
            need(v.ended() == 1, f"a file that is {what} is refused")
            lines = [x for x in v.text().splitlines() if " error: " in x]
            need(len(lines) == 1 and "corrupt at offset" in lines[0], lines[0].split(" error: ")[1] if lines else "no line")
        b = self.started("restored", options=["--restore", f"{folder}/vm"], generation=generation - 1)
        wait("restored", lambda: b.state() == "ready")
        held = [os.readlink(f"/proc/{b.proc.pid}/fd/{n}") for n in os.listdir(f"/proc/{b.proc.pid}/fd")]
        need(not any(folder in h for h in held), "the file is not kept open")
        time.sleep(0.3)
        need(not b.said, "it does not run yet")
        self.refused("ESTALE", "resume without a generation", lambda: b.control.call("resume"))
        b.control.call("resume", generation=generation)
        b.goes_on("restored")
        check_output("over save and restore", said, b.said)
        return b

    def on_demand(self):
        """A file with an outline: the guest runs while its memory is read, and never sees a page that is not what was saved."""
        def restored(path, generation):
            v = self.started("demand", options=["--restore", path], generation=generation - 1)
            wait("ready", lambda: v.state() == "ready")
            v.control.call("resume", generation=generation)
            return v

        def altered(at):
            with open(f"{self.top}/bad", "wb") as f:
                f.write(data[:at] + bytes([data[at] ^ 1]) + data[at + 1:])
            return self.vm("bad", options=["--restore", f"{self.top}/bad"])

        path, said = f"{self.top}/outlined", [self.started("first")]
        said[0].goes_on("at first")
        for generation in (2, 3):  # the second is saved at once, perhaps before all is read
            said[-1].control.call("save", path=path, outline=True)
            said[-1].control.call("quit")
            need(said[-1].ended() == 0, "saved")
            said.append(restored(path, generation))
        a = said[-1]
        a.goes_on("restored")
        wait("all is read", lambda: "unread" not in a.control.call("status"))
        held = [os.readlink(f"/proc/{a.proc.pid}/fd/{n}") for n in os.listdir(f"/proc/{a.proc.pid}/fd")]
        need(not any(path in h or "userfaultfd" in h for h in held), "neither the file nor the userfaultfd is kept")
        print("   ", "at once: this kernel has no userfaultfd" if "userfaultfd:" in a.text() else "on demand")
        said.append(self.live(a, "n2", "n1", 4, verify=True))
        check_output("over two restores and a move", *(v.said for v in said))
        said[-1].control.call("quit")
        with open(path, "rb") as f:
            data = f.read()
        v = altered(len(data) - 100)
        need(v.ended() == 1 and "the page index is damaged" in v.text(), "a damaged outline is refused")
        stream = len(data) - 24 - struct.unpack("<Q", data[-24:-16])[0]
        v = altered(data.rindex(b"SECT\x02\0", 0, stream) + 100)
        need(v.ended() == 1 and "section RAM: checksum mismatch" in v.text(), "a damaged page ends the vmm")

    def reboot(self, a, what):
        """Inside the same process: the guest counts from the beginning, in memory that is empty again."""
        # The newline before the first line may be the last byte that has been read.
        first, n = b"\n0000000000000400 ", len(a.said) - 1
        with socket.socket(socket.AF_UNIX) as s:
            s.connect(f"{a.path}/serial.sock")
            s.sendall(b"r")
            wait(f"the guest reboots {what}", lambda: first in a.said[n:])
        a.goes_on("after its reboot")
        need(a.proc.poll() is None and a.state() == "running", "in the same vmm")
        begin = a.said.rindex(first, n)
        check_output("since its reboot", a.said[begin:])

    def reboots(self):
        a = self.started("reboots")
        a.goes_on("at first")
        self.reboot(a, "where it started")
        self.reboot(a, "once more")
        b = self.live(a, "n2", "n1", 2)
        self.reboot(b, "where it has moved to")
        b.control.call("quit")
        need(b.ended() == 0, "and ends")

    def frozen(self, a, what):
        wait(f"frozen {what}", lambda: a.control.call("status")["frozen"])
        n = wait("what was written has been read", lambda: a.quiet())
        time.sleep(0.5)
        need(len(a.said) == n, f"the guest does not execute {what}")

    def board_clock(self, lease):
        """The real-time clock runs on while the node stands still: read by the guard and before frames and requests leave."""
        rtc = f"{self.top}/rtc"

        def says(seconds):
            with open(rtc + ".new", "w", encoding="ascii") as f:
                f.write(f"{seconds}\n".ljust(12))
            with open(rtc, "r+b") as f, open(rtc + ".new", "rb") as new:
                f.write(new.read())

        with open(rtc, "w", encoding="ascii") as f:
            f.write("5000\n".ljust(12))
        os.environ["HOLDFAST_RTC_FILE"] = rtc
        lease.set(3600, rtc=(5000, 5010))
        try:
            c = self.started("clocked", lease=lease.path)
        finally:
            del os.environ["HOLDFAST_RTC_FILE"]
        c.goes_on("while both clocks say so")
        says(5009)
        c.goes_on("in the lease's last second")
        says(5060)
        e = c.control.event("lease")
        need(e["frozen"] is True and "was paused" in e["reason"], f"a minute that BOOTTIME did not count: {e['reason']}")
        self.frozen(c, "after that minute")
        lease.set(3600, rtc=(5059, 5069))
        c.control.event("lease")
        c.goes_on("with a lease that began after it")
        lease.short(0)
        need("short lease" in c.control.event("lease")["reason"], "the short lease freezes the VM")
        self.frozen(c, "without a short lease")
        lease.short(3600)
        need(not c.control.event("lease")["frozen"], "its renewal thaws the VM")
        lease.set(0)
        need(c.control.event("lease")["frozen"], "the short lease does not extend the long one")
        lease.short(0, enforced=False)
        lease.set(3600)
        need(not c.control.event("lease")["frozen"], "a short lease that is not enforced is ignored")
        c.control.call("quit")
        need(c.ended() == 0, "it ends")

    def lease(self):
        """A VM runs only while its node's lease does, whatever else is being done with it."""
        lease, other = Lease(f"{self.top}/lease1"), Lease(f"{self.top}/lease2")
        other.set(3600)
        bad = self.vm("no-lease", lease=f"{self.top}/kernel")
        need(bad.ended() == 1 and "not a lease page" in bad.text(), "what is no lease page is refused")
        a = self.started("leased", lease=lease.path)
        wait("it has started", lambda: a.state() == "running")
        need(not a.said, "without a lease it does not run")
        lease.set(3600)
        a.goes_on("with a lease")
        e = a.control.event("lease")
        need(e["frozen"] is False, f"it says so: {e['reason']}")
        lease.set(0.3)
        e = a.control.event("lease")
        need(e["frozen"] is True and "no contact with the cluster for 0." in e["reason"], f"the lease ends: {e['reason']}")
        self.frozen(a, "by the lease's end")
        for what, clock in (("the TSC is beyond", {"tsc": (1, 2)}), ("the TSC went back", {"tsc": (2**63, 2**63 + 1)}),
                            ("the real-time clock is beyond", {"rtc": (1, 2)})):
            lease.set(3600)
            a.control.event("lease")
            lease.set(3600, **clock)
            e = a.control.event("lease")
            need(e["frozen"] is True and "clock" in e["reason"], f"{what}: {e['reason']}")
            self.frozen(a, "by another clock")
        lease.set(3600)
        a.control.event("lease")
        lease.set(0.3)
        a.control.event("lease")
        self.board_clock(Lease(f"{self.top}/lease3"))
        need(a.state() == "running", "its state is what it was")
        a.control.call("pause")
        a.control.call("resume")
        self.frozen(a, "after pause and resume")
        a.control.call("pause")
        lease.set(3600)
        wait("the lease goes on", lambda: not a.control.call("status")["frozen"])
        n = len(a.said)
        time.sleep(0.5)
        need(a.state() == "paused" and len(a.said) == n, "a paused VM is not resumed by it")
        a.control.call("resume")
        a.goes_on("with the lease, resumed")
        b = self.incoming("leased-in", lease=other.path)
        self.migrate(a, bandwidth_bps=2000000)
        lease.set(0)
        self.frozen(a, "in the middle of a migration")
        e = a.control.event("migration-switched", "migration-failed")
        need(e["event"] == "migration-switched", f"which goes on: {e}")
        b.control.event("migration-ready")
        b.control.call("resume", generation=2)
        a.control.call("migrate-finish", outcome="committed")
        b.goes_on("where there is a lease")
        need(a.ended() == 0, "the source has ended")
        check_output("over frosts and a move", a.said, b.said)
        folder = os.path.join(self.top, "save-frozen")
        os.mkdir(folder)
        other.set(0)
        self.frozen(b, "again")
        b.control.call("save", path=f"{folder}/vm")
        need(b.state() == "saved", "a frozen VM can be saved")
        b.control.call("quit")
        need(b.ended() == 0, "and ended")

    def disk_moves(self, a, volume):
        """b.img goes to c.img, and stays there only as long as it takes to come back."""
        def data(name):
            with open(volume.file(f"{name}.img"), "rb") as f:
                return f.read()

        def move(to, disk=1):
            a.control.call("disk-move", disk=disk, volume="vol", path=f"{to}.img")
            return wait(f"the copy to {to}.img ends", lambda: (m := a.control.call("status")["disk_move"])["state"] in ("same", "failed") and m)

        def end(to, committed):
            a.control.call("disk-move-end", volume="vol", path=f"{to}.img", committed=committed)

        with open(volume.file("b.img"), "r+b") as f:
            f.write(os.urandom(1 << 20))
        need(move("c")["state"] == "failed", "csvd gives it no file that is not its own")
        volume.permit(a, "a.img", "b.img", "c.img")
        wait("a file that is smaller than the disk is refused", lambda: "bytes, but the source disk has" in move("c", disk=0)["error"])
        need(move("c")["state"] == "same" and data("c") == data("b"), "both files are the same")
        a.goes_on("while its disk waits")
        self.refused("EBUSY", "a pause meanwhile", lambda: a.control.call("pause"))
        self.refused("ESTALE", "the word of another move", lambda: end("d", True))
        end("c", False)
        end("c", False)
        need(a.control.call("status")["disks"][1]["name"] == "vol/b.img", "it stays")
        need(move("c")["state"] == "same", "once more")
        for _ in range(2):
            end("c", True)
            need(a.control.call("status")["disks"][1]["name"] == "vol/c.img", "it has moved")
        need(move("b")["state"] == "same", "and back")
        end("b", True)
        volume.permit(a, "a.img", "b.img")

    @staticmethod
    def stream(vm, verb, **members):
        """The verb's stream, and its result."""
        ours, theirs = socket.socketpair()
        ours.settimeout(WAIT)
        with theirs:
            return ours, vm.control.call(verb, fd=os.dup(theirs.fileno()), **members)

    def backups(self, a, volume):
        """By the feed, with a change map in memory."""
        read, changes, cut = 2, 3, 4

        def ask(kind, disk=0, length=0):
            line.sendall(struct.pack("<IHHIIQQ", 0, kind, 0, disk, 0, 0, length))
            _, answered, _, _, size, offset, _ = struct.unpack("<IHHIIQQ", answers.read(32))
            need(answered == kind, f"the feed answers request {kind} with {answered}")
            return offset, answers.read(size)

        a.control.call("track", seq=1, keys=[1, 2])
        line, feed = self.stream(a, "feed", keys=[1, 2])
        need(feed["covered"] and not feed["stored"], "the map is in memory")
        with line, line.makefile("rb") as answers, open(volume.file("b.img"), "rb") as f:
            epoch, _ = ask(cut)
            need((ask(read, 2, 1 << 20)[1] or bytes(1 << 20)) == f.read(), "a full backup")
            need([ask(changes, key, epoch) for key in (1, 2)] == [(3 << 20, b""), (1 << 20, b"")], "nothing has changed since")
            line.sendall(struct.pack("<IHHIIQQ", 0, read, 0, 1, 0, 0, 1 << 20) * 16)
            with self.stream(a, "transfer", generation=1)[0]:
                self.refused("EBUSY", "a second transfer", lambda: self.stream(a, "transfer", generation=1))
                a.control.call("pause")
                need(a.state() == "paused", "a backup and a transfer whose readers read nothing give way")
                a.control.call("resume")

    def csvd_away(self):
        """csvd is started anew just when a VM needs it: nothing fails, the VM waits and says for what. Its disks grow meanwhile."""
        def sizes(vm):
            return [d["size"] for d in vm.control.call("status")["disks"]]

        disks = {"disks": [{"volume": "vol", "path": "a.img"}, {"volume": "vol", "path": "b.img"}]}
        with Volume(f"{self.top}/csv", a=1, b=1, c=1, d=1) as volume:
            volume.away(2)
            a = self.started("disked", **disks)
            a.goes_on("that was started without a csvd")
            self.refused("EINVAL", "a disk that it does not have", lambda: a.control.call("disk-grow", disk=2, size=3 << 20))
            self.refused("EAGAIN", "a size that its file does not have", lambda: a.control.call("disk-grow", disk=0, size=3 << 20))
            os.truncate(volume.file("a.img"), 3 << 20)
            for _ in range(2):
                a.control.call("disk-grow", disk=0, size=3 << 20)
                need(sizes(a) == [3 << 20, 1 << 20], f"its disk has grown: {sizes(a)}")
            self.disk_moves(a, volume)
            self.backups(a, volume)
            b = self.incoming("disked-in", generation=2, **disks)
            self.migrate(a)
            a.control.event("migration-switched")
            b.control.event("migration-ready")
            self.refused("EINVAL", "growth during a migration", lambda: a.control.call("disk-grow", disk=0, size=3 << 20))
            os.truncate(volume.file("b.img"), 2 << 20)
            volume.away(2)
            b.control.call("resume", generation=2)
            said = [e for e in b.control.events if e["event"] == "waits"]
            need([e["waits"] for e in said] == [True, False] and "csvd of this node does not answer" in said[0]["reason"],
                 f"committed without a csvd, it waited for the next: {said}")
            a.control.call("migrate-finish", outcome="committed")
            b.goes_on("with its disks")
            need(sizes(b) == [3 << 20, 2 << 20], f"as large as they are now: {sizes(b)}")
            line, feed = self.stream(b, "feed", keys=[1, 2])
            line.close()
            need(not feed["covered"], "a change map in memory does not migrate")
            need(a.ended() == 0, "the source has ended")
            b.control.call("quit")
            need(b.ended() == 0, "it ends")

    def bays(self):
        """A disk and a network come to a guest that runs, move with it, and leave."""
        def types(vm, key):  # the guest does that while the vmm is asked
            s = socket.socket(socket.AF_UNIX)
            s.connect(f"{vm.path}/serial.sock")
            threading.Timer(0.5, lambda: (s.sendall(key), s.close())).start()

        def taken(call):
            try:
                call()
            except Refused as e:
                if e.code != "EACCES":
                    raise
                return False
            return True

        def disks(vm):
            return [d["name"] for d in vm.control.call("status")["disks"]]

        def places(disk, mac, tap):
            return {"disks": [{"volume": "vol", "path": "a.img"}], "bays": [disk, {}], "net_bay": {"tap": tap, **mac}}

        new, mac = {"volume": "vol", "path": "b.img"}, {"mac": "52:54:00:00:00:09"}
        with Volume(f"{self.top}/bays", a=1, b=1, c=1) as volume:
            volume.serve()
            a = self.started("empty", **places({}, {}, "hfbay0"))
            a.goes_on("with empty bays")
            need(a.control.call("checkpoint", files=[None, None, None]) == {}, "a checkpoint goes by all places")
            self.refused("EACCES", "a disk that clusterd has not allowed", lambda: a.control.call("disk-plug", bay=1, **new))
            self.refused("EINVAL", "a bay that there is not", lambda: a.control.call("disk-plug", bay=3, **new))
            self.refused("EOPNOTSUPP", "an image with a format", lambda: a.control.call("disk-plug", bay=1, volume="vol", path="b.vhdx"))
            volume.permit(a, "a.img", "b.img")
            types(a, b"p")
            wait("it comes when csvd has heard of it", lambda: taken(lambda: a.control.call("disk-plug", bay=1, iops=50, **new)))
            need(disks(a) == ["vol/a.img", "vol/b.img"], "the disk is there when the guest uses it")
            need(a.control.call("status")["disks"][1]["iops"] == 50, "with its limit")
            a.control.call("disk-plug", bay=1, **new)
            self.refused("EBUSY", "another disk in that bay", lambda: a.control.call("disk-plug", bay=1, volume="vol", path="c.img"))
            types(a, b"n")
            a.control.call("net-plug", **mac)
            b = self.live_to(a, 2, **places(new, mac, "hfbay1"))
            b.control.call("disk-plug", bay=1, **new)
            types(b, b"e")
            b.control.call("disk-unplug", bay=1)
            b.control.call("disk-unplug", bay=1)
            types(b, b"f")
            b.control.call("net-unplug")
            need(disks(b) == ["vol/a.img"], "it is gone when the guest has let go")
            c = self.live_to(b, 3, **places({}, {}, "hfbay2"))
            check_output("over what came and went", a.said, b.said, c.said)
            c.control.call("quit")
            need(c.ended() == 0, "it ends")

    def checkpoints(self):
        """Twice a running VM gets a new file above its disk; then it moves, and starts with all of them."""
        layers = ["b.avhdx", "c.avhdx"]

        def is_image(layer):
            with open(volume.file(layer), "rb") as f:
                return f.read(8) == b"vhdxfile"

        with Volume(f"{self.top}/layers", a=4, b=24, c=24, d=24) as volume:
            for name in [*layers, "d.avhdx"]:  # this csvd goes by the first letter
                os.link(volume.file(f"{name[0]}.img"), volume.file(name))
            volume.serve()
            a = self.started("layered", disks=[{"volume": "vol", "path": "a.img", "spares": layers}])
            a.goes_on("with one file")
            self.refused("EACCES", "a file that it may not have", lambda: a.control.call("checkpoint", files=["d.img"]))
            a.goes_on("all the same")
            for layer in layers:
                for _ in range(2):
                    a.control.call("checkpoint", files=[layer])
                need(a.control.call("status")["disks"][0]["name"] == f"vol/{layer}", f"it has {layer}")
                need(is_image(layer), "with an image that the vmm has made")
                a.goes_on("with it")
            disks = [{"volume": "vol", "path": layers[1], "parents": [layers[0], "a.img"]}]
            b = self.live_to(a, 2, disks=disks)
            check_output("over two checkpoints and a move", a.said, b.said)
            b.control.call("quit")
            need(b.ended() == 0, "it ends")
            disks = [{"volume": "vol", "path": "d.avhdx", "parents": [*reversed(layers), "a.img"]}]
            with open(volume.file("d.avhdx"), "r+b") as f:  # a node died while it wrote this layer's headers
                f.seek(64 << 10)
                f.write(b"head")
            c = self.started("layered-anew", generation=3, disks=disks)
            c.goes_on("from all files, and one that no vmm has had")
            need(is_image("d.avhdx"), "which has an image now")
            need(c.control.call("status")["disks"][0]["size"] == 4 << 20, "with a disk of the same size")
            c.control.call("quit")
            need(c.ended() == 0, "it ends")

    def merges(self):
        """Layers go while the VM runs: one in the middle, then the topmost.  The last checkpoint has memory."""
        def merged(layer):
            wait(f"{layer} is merged", lambda: a.control.call("merge", disk=0, file=layer)["done"])
            a.goes_on("without it")

        with Volume(f"{self.top}/merges", a=4, b=24, c=24) as volume:
            for name in "bc":
                os.link(volume.file(f"{name}.img"), volume.file(f"{name}.avhdx"))
            volume.serve()
            a = self.started("merges", disks=[{"volume": "vol", "path": "a.img", "spares": ["b.avhdx", "c.avhdx"]}])
            a.goes_on("with one file")
            a.control.call("checkpoint", files=["b.avhdx"])
            memory = os.open(f"{self.top}/memory", os.O_WRONLY | os.O_CREAT)
            need(a.control.call("checkpoint", fd=memory, files=["c.avhdx"]) == {"memory": True}, "a checkpoint with memory")
            a.goes_on("after it")
            self.refused("EINVAL", "a disk that there is not", lambda: a.control.call("merge", disk=1, file="b.avhdx"))
            merged("b.avhdx")
            merged("c.avhdx")
            need(a.control.call("status")["disks"][0]["name"] == "vol/a.img", "it has one file again")
            a.control.call("quit")
            need(a.ended() == 0, "it ends")
            b = self.started("wakes", options=["--restore", f"{self.top}/memory"], generation=2,
                             disks=[{"volume": "vol", "path": "c.avhdx", "parents": ["a.img"]}])
            wait("another vmm has that memory", lambda: b.state() == "ready")
            b.control.call("resume", generation=2)
            b.goes_on("from the checkpoint, on a layer that was merged")
            check_output("since then", b.said)
            b.control.call("quit")
            need(b.ended() == 0, "it ends")

    def transfer_to_end(self, vm, generation):
        """The stream at its END, and what was sent of the disk and of memory."""
        line, theirs = socket.socketpair()
        line.settimeout(WAIT)
        with theirs:
            vm.control.call("transfer", fd=os.dup(theirs.fileno()), generation=generation)
        files = [bytearray(), bytearray()]
        with line.makefile("rb") as stream:
            while True:
                kind, disk, length, offset, _ = struct.unpack("<BBIQQ", stream.read(22))
                if kind > 2:
                    need(kind == 4, "all is sent")
                    wait("the guest is paused", vm.quiet)
                    return line, files
                files[disk].extend(bytes(max(0, offset + length - len(files[disk]))))
                files[disk][offset:offset + length] = stream.read(length) if kind == 1 else bytes(length)

    def transfers(self):
        """To another cluster: the guest goes on by itself only before the reader's COMMIT."""
        def promised(line):
            line.sendall(b"C")
            need(line.recv(22, socket.MSG_WAITALL)[0] == 3, "it promises not to go on")

        with open(f"{self.top}/leaves.img", "wb") as f:
            f.write(os.urandom(3 << 20))
        disks = [{"file": f.name}]
        a = self.started("leaves", disks=disks)
        a.goes_on("at home")
        self.refused("ESTALE", "another generation", lambda: self.transfer_to_end(a, 2))
        self.transfer_to_end(a, 1)[0].close()
        a.goes_on("when its reader has gone")
        line, _ = self.transfer_to_end(a, 1)
        with line:
            promised(line)
            self.refused("EBUSY", "a pause, and so a resume", lambda: a.control.call("pause"))
            line.sendall(b"A")
            a.goes_on("when the log has refused")
        line, (disk, memory) = self.transfer_to_end(a, 1)
        with line:
            promised(line)
            said = len(a.said)
        need(a.ended() == 1 and len(a.said) == said, "without a word after its promise it ends, and its guest has not run")
        with open(f.name, "rb") as original, open(f"{self.top}/leaves.saved", "wb") as saved:
            need(original.read() == disk, "its disk was sent")
            saved.write(memory)
        b = self.started("comes", options=["--restore", saved.name], generation=2, disks=disks)
        wait("another vmm has its memory", lambda: b.state() == "ready")
        b.control.call("resume", generation=2)
        b.goes_on("there")
        check_output("over the move", a.said, b.said)
        b.control.call("quit")
        need(b.ended() == 0, "it ends")

    def live_to(self, a, generation, **kw):
        b = self.incoming("bays", generation=generation, **kw)
        self.migrate(a)
        e = a.control.event("migration-switched", "migration-failed")
        need(e["event"] == "migration-switched", f"switched: {e}")
        b.control.event("migration-ready")
        b.control.call("resume", generation=generation)
        a.control.call("migrate-finish", outcome="committed")
        b.goes_on("with what is in its bays")
        need(a.ended() == 0, "the source has ended")
        return b

    def successor(self, a, role, relay=None, **kw):
        """A new vmm to which a is told to hand its VM over; and a's refusal, or None.  relay(a's end, b's end) stands between them."""
        def tell():
            try:
                a.control.call("hand-over", fd=old.detach())
            except Refused as e:
                refusal.append(e)

        old, new = socket.socketpair()
        if relay:
            near, (far, new) = new, socket.socketpair()
            threading.Thread(target=relay, args=(near, far), daemon=True).start()
        refusal, teller = [], threading.Thread(target=tell)
        teller.start()
        with new:
            b = self.vm(role, options=["--take-over", str(new.fileno())], fds=[new.fileno()], **kw)
        teller.join()
        return b, refusal[0] if refusal else None

    def updates(self):
        """The VM goes to a new vmm by its descriptors.  Whatever goes wrong before the commit, the old one has it still."""
        def relay(fds_of=lambda fds: fds, replies=2):
            def run(near, far):
                with near, far, contextlib.suppress(ConnectionError):
                    byte, fds, *_ = socket.recv_fds(near, 1, 32)
                    socket.send_fds(far, [byte], fds_of(fds))
                    left = replies
                    while True:
                        side = select.select([near, far], [], [])[0][0]
                        got = side.recv(1 << 20)
                        left -= side is far
                        if not got or left < 0:
                            return
                        (near if side is far else far).sendall(got)
            return run

        def stays(what, pattern, **kw):
            b, refusal = self.successor(a, "unfit", **{**machine, "generation": 9, **kw})
            need(refusal and b.ended() == 1 and pattern in b.text(), f"{what}: {refusal}")
            need(a.state() == "running" and not b.said, "the old vmm runs it")
            a.goes_on("there")

        machine = {"nets": [{"tap": "hfup0", "mac": "52:54:00:00:00:07", "queues": 2, "offload": True}],
                   "disks": [{"volume": "vol", "path": "a.img"}]}
        with Volume(f"{self.top}/update", a=1) as volume:
            volume.serve()
            a = self.started("old", **machine)
            a.goes_on("in its first vmm")
            stays("less memory", "but 32768 are configured", memory_mib=32)
            stays("other devices", "do not match the configured devices", agent=False)
            stays("a file instead of memory", "did not hand over the guest memory", relay=relay(lambda fds: [os.open(a.config, os.O_RDONLY), *fds[1:]]))
            stays("a queue too few", "tap hfup0", relay=relay(lambda fds: fds[:2]))
            stays("READY is lost", "keeps the VM", relay=relay(replies=1))
            said = [a]
            for generation in (2, 3):
                b, refusal = self.successor(a, "new", generation=generation, **machine)
                need(not refusal and a.ended() == 0 and "exiting (replaced)" in a.text(), f"the old vmm has ended: {refusal}")
                b.goes_on("in the new one")
                status = b.control.call("status")
                need(status["generation"] == generation, f"paused for {status['migration']['downtime_us']} us")
                said.append(a := b)
            check_output("over two updates", *(v.said for v in said))
            self.reboot(a, "in its third vmm")
            a.control.call("quit")
            need(a.ended() == 0, "it ends")

    def announces(self):
        """The network hears of the VM's new place at its resume, and not before."""
        mac, rarp = "52:54:00:00:00:08", 0x8035
        a, delays_ms = self.started("heard", nets=[{"tap": "hfan0", "mac": mac}]), []
        for n in range(1, 6):
            b = self.incoming("heard-in", generation=n, nets=[{"tap": f"hfan{n}", "mac": mac}])
            with socket.socket(socket.AF_PACKET, socket.SOCK_RAW) as wire:
                wire.bind((f"hfan{n}", rarp))
                wire.settimeout(WAIT)
                self.migrate(a)
                a.control.event("migration-switched")
                b.control.event("migration-ready")
                need(not select.select([wire], [], [], 0)[0], "a target that waits says nothing")
                begin = time.monotonic()
                b.control.call("resume", generation=n + 1)
                frame = wire.recv(100)
                delays_ms.append((time.monotonic() - begin) * 1000)
            need(frame[6:12].hex(":") == mac, "its RARP has the VM's address")
            a.control.call("migrate-finish", outcome="committed")
            a.ended()
            a = b
        print(f"  heard {sorted(delays_ms)[2]:.1f} ms after the request to resume (median of 5)")
        self.dismiss(a)

    def processors(self):
        """Two nodes of three processors that are given less than the host has: they move where that is, and nowhere else."""
        offer = subprocess.run([VMM, "--processor"], capture_output=True, text=True, timeout=WAIT, check=True).stdout.split()

        def without(*bits):  # of CPUID's leaf 1, ECX
            return {"cpus": 6, "numa": 2, "processor": " ".join([offer[0], f"{int(offer[1], 16) & ~sum(1 << b for b in bits):08x}", *offer[2:]])}

        a = self.started("six", **without(24))  # the timer's deadline
        a.goes_on("with six processors")
        b = self.incoming("poorer", **without(24, 13))
        self.migrate(a)
        a.control.event("migration-switched")
        need(b.ended() == 1 and "the guest uses CPU features that this node lacks: cx16" in b.text(), "a node that has less refuses it")
        a.control.call("migrate-finish", outcome="aborted")
        b = self.incoming("equal", **without(24))
        self.migrate(a)
        e = a.control.event("migration-switched", "migration-failed")
        need(e["event"] == "migration-switched", f"switched: {e}")
        b.control.event("migration-ready")
        b.control.call("resume", generation=2)
        a.control.call("migrate-finish", outcome="committed")
        b.goes_on("where the same is")
        check_output("with six processors", a.said, b.said)
        b.control.call("quit")
        need(a.ended() == 0 and b.ended() == 0, "both end")
        v = self.vm("foreign", processor=" ".join([offer[0], "ffffffff", *offer[2:]]))
        need(v.ended() == 1 and "processor: this host lacks " in v.text(), f"more than the host has: {v.text().strip()[-120:]}")

    def vectors(self):
        """Machine version 3 with a guest that has live AVX state: power-on values, two migrations, a save and a reboot."""
        offer = subprocess.run([VMM, "--processor"], capture_output=True, text=True, timeout=WAIT, check=True).stdout.split()
        with open("/proc/cpuinfo", encoding="ascii") as f:
            if not int(offer[9], 16) & 4 or "avx2" not in f.read().split():
                print("  left out: this machine has no AVX2, or its KVM keeps no AVX state")
                return
        machine = {"machine": "direct-3", "kernel": f"{self.top}/vectors"}

        def boots(v):
            """MISC_ENABLE's bit 0, MTRR_DEF_TYPE, cores and generation of each boot."""
            with open(f"{v.path}/serial.log", "rb") as f:
                lines = [x.split(b"boot")[1].split() for x in f.read().split(b"\n")[:-1] if b"boot" in x]
            return [(int(x[0], 16) & 1, *(int(n, 16) for n in x[1:])) for x in lines]

        vms = [self.started("vectors", **machine)]
        vms[0].goes_on("with AVX")
        need(boots(vms[0]) == [(1, 0, 2, 1)], f"fast strings, two cores, generation 1: {boots(vms[0])}")
        for generation in (2, 3):
            a, b = vms[-1], self.incoming("vectors", generation=generation - 1, **machine)
            self.migrate(a)
            b.control.event("migration-ready")
            b.control.call("resume", generation=generation)
            a.control.call("migrate-finish", outcome="committed")
            b.goes_on("with AVX after a migration")
            vms.append(b)
        b.control.call("save", path=f"{self.top}/vectors.saved")
        b.control.call("quit")
        c = self.started("vectors", options=["--restore", f"{self.top}/vectors.saved"], generation=3, **machine)
        wait("restored", lambda: c.state() == "ready")
        c.control.call("resume", generation=4)
        c.goes_on("with AVX after a restore")
        check_output("all YMM registers and MXCSR", *(v.said.split(b"\n", 1)[1] for v in (*vms, c)))
        with socket.socket(socket.AF_UNIX) as s:
            s.connect(f"{c.path}/serial.sock")
            s.sendall(b"r")
            wait("it reboots", lambda: boots(c))
        need(boots(c) == [(1, 0, 2, 4)], f"a reboot resets the MTRRs and keeps fast strings: {boots(c)}")
        c.control.call("quit")
        need([v.ended() for v in (*vms, c)] == [0] * 4, "all end")

    def first(self):
        a = self.started("a")
        try:
            wait("the guest runs on this KVM", lambda: len(a.said) > 2000, 60)
        except Failed:
            skip(f"the guest does not run on this machine's KVM: {a.text().strip()[-200:]}")
        return a

    def run(self):
        if os.environ.get("VMM_MOVES_ONLY"):  # one of them, by hand
            getattr(self, os.environ["VMM_MOVES_ONLY"])()
            return
        a = self.first()
        self.sandbox(a)
        self.second(a)
        b = self.live(a, "n2", "n1", 2, verify=True, streams=8)
        c = self.live(b, "n1", "n2", 3, verify=True, streams=3, compress=True)
        d = self.live(c, "n2", "n1", 4, framed=False)
        e = self.live(d, "n1", "n2", 5, pages=False, streams=3, compress=True)
        check_output("over four moves", a.said, b.said, c.said, d.said, e.said)
        self.must_fail(e)
        self.strangers(e)
        self.cancel(e)
        self.killed(e)
        self.stopped_peer(e)
        self.told_early(e)
        check_output("over all failures", a.said, b.said, c.said, d.said, e.said)
        f = self.save(e, 6)
        e.control = None
        f.control.call("pause")
        n = len(f.said)
        time.sleep(0.3)
        need(f.state() == "paused" and len(f.said) <= n + 4096, "paused")
        f.control.call("resume")
        f.goes_on("after a pause")
        b = self.incoming("quitted", generation=6)
        self.migrate(f, bandwidth_bps=200000)
        f.control.call("quit")
        need(f.ended() == 0, "quit in the middle of a migration")
        need(b.ended() == 1, "its destination ends")
        b = self.incoming("unwanted")
        b.proc.send_signal(signal.SIGTERM)
        need(b.ended() == 0, "a destination that nobody came to ends when told")
        self.reboots()
        self.on_demand()
        self.transfers()
        if os.path.exists(Volume.SERVER):
            self.csvd_away()
            self.bays()
            self.checkpoints()
            self.merges()
            self.updates()
        else:
            print(f"  left out: {os.path.basename(Volume.SERVER)}, which serves a volume, is not built")
        self.announces()
        self.processors()
        self.vectors()
        self.lease()


def usable_kvm():
    try:
        os.close(os.open("/dev/kvm", os.O_RDWR))
    except OSError as e:
        skip(f"/dev/kvm: {e.strerror}")


def main(suite=Test):
    if os.geteuid() != 0:
        skip("needs root")
    for tool in ("openssl", "unshare", "ip", "objcopy"):
        if not shutil.which(tool):
            skip(f"{tool} is missing")
    usable_kvm()
    if os.environ.get("VMM_MOVES_INSIDE") != "1":
        os.environ["VMM_MOVES_INSIDE"] = "1"
        os.execvp("unshare", ["unshare", "-n", sys.executable, *sys.argv])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    top = tempfile.mkdtemp(prefix="vmm-moves.")
    os.chmod(top, 0o711)
    test = suite(top)
    try:
        cc = os.environ.get("CC", "cc").split()
        for source, kernel in (("counter", "kernel"), ("vectors", "vectors")):
            subprocess.run([*cc, "-c", "-o", f"{top}/{source}.o", f"{TOP}/tests/contract/vmm/{source}.S"], check=True)
            subprocess.run(["objcopy", "-O", "binary", "-j", ".text", f"{top}/{source}.o", f"{top}/{kernel}"], check=True)
        certificates(top)
        test.run()
    except (Failed, EOFError, Refused, vmmctl.Refused, OSError) as e:
        print(f"FAILED: {e!r}")
        for v in test.vms[-3:]:
            print(f"--- {v.dir}\n{v.text()[-1500:]}")
        return 1
    finally:
        for v in test.vms:
            if v.proc.poll() is None:
                v.proc.kill()
                v.proc.wait()
        shutil.rmtree(top, ignore_errors=True)
    print("all of it held")
    return 0


if __name__ == "__main__":
    sys.exit(main())
