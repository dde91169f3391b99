# SPDX-License-Identifier: GPL-2.0-or-later
"""Long tests and other projects' programs, which run on the host against the native nodes."""
import re
import subprocess


ENTRIES = 100000
# Those of stress-ng's file system class that work in the given directory.
STRESSORS = """access chdir chmod chown copy-file dentry dir dirdeep dirmany fallocate fcntl
    filename flock fpunch hdd link locka lockf lockofd mknod rename seek symlink sync-file touch
    utime xattr""".split()


def from_host(d, index):
    return f"/proc/{d.cluster.backend.running[d.nodes[index]][1]}/root{d.path}"


def large_directory(d):
    a, b = d.start(0, 1)
    a.do("mkdir('d')")
    for first in range(0, ENTRIES, 10000):
        a.do(f"[mknod(f'd/{{i}}') for i in range({first}, {first} + 10000)]")
    b.do("rename('d', 'e')")
    b.gives(f"sorted(map(int, listdir('e'))) == list(range({ENTRIES}))", True)
    b.gives("all(entry.inode() == entry.stat().st_ino for entry in scandir('e'))", True)


def ping_pong_run(d, indexes, *options):
    """With coherent locks and data, each process sees the counter rise by the number of all."""
    runs = [subprocess.Popen(["timeout", "15", "ping_pong", "-rw", *options,
                              f"{from_host(d, i)}/file{''.join(options)}", str(len(indexes) + 1)],
                             stdout=subprocess.PIPE, text=True) for i in indexes]
    for run in runs:
        out = run.communicate()[0]
        rates = list(re.finditer(r"(\d+) locks/sec", out))
        assert run.returncode == 124 and len(rates) > 6 and "fail" not in out, out
        before, steady = out[:rates[3].end()], out[rates[3].end():rates[-3].end()]
        assert re.findall(r"increment = (\d+)", before)[-1] == str(len(indexes)), out
        assert "increment" not in steady, out


def ping_pong(d):
    ping_pong_run(d, (0, 1, 2))
    d.start(1)[0].do("setxattr('.', 'user.holdfast.cached', b'')")
    ping_pong_run(d, (1, 1), "-m")


def stress_ng(d):
    failed = [name for name in STRESSORS if subprocess.call(
        ["stress-ng", f"--{name}", "2", "--verify", "--timeout", "3", "--quiet", "--hdd-bytes=8M",
         "--fallocate-bytes=8M", "--sync-file-bytes=8M", "--copy-file-bytes=128M",
         "--chdir-dirs=64", "--temp-path", from_host(d, 1)])]
    assert not failed, failed


TESTS = ping_pong, stress_ng, large_directory
