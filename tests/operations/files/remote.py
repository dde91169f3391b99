# SPDX-License-Identifier: GPL-2.0-or-later
"""A program on a node: evaluates one line of Python at a time, and answers with repr()."""
import errno
import fcntl
import mmap
import os
import re
import signal
import sqlite3
import struct
import sys
import threading
import time

KINDS = {"r": fcntl.F_RDLCK, "w": fcntl.F_WRLCK, "u": fcntl.F_UNLCK}
FLOCK = "hhqqi4x"


def rw(path):
    return os.open(path, os.O_RDWR | os.O_CREAT)


def fill(fd, offset, count, byte, skew=16):
    """From a buffer that begins `skew` bytes into a page."""
    pages = mmap.mmap(-1, skew + count)
    pages[skew:] = byte * count
    assert os.pwrite(fd, memoryview(pages)[skew:], offset) == count


def runs(fd):
    """The file as (byte, count) pairs."""
    data, found, at = os.pread(fd, 64 << 20, 0), [], 0
    while byte := data[at:at + 1]:
        found.append((byte, re.compile(re.escape(byte) + b"+").match(data, at).end() - at))
        at += found[-1][1]
    return found


def attributes(path):
    """All but the device, which differs between nodes."""
    if not os.path.lexists(path):
        return None
    st = os.lstat(path)
    return *st[:2], *st[3:7], st.st_mtime_ns, st.st_ctime_ns


def lock(fd, kind, start=0, length=0, command=fcntl.F_SETLK):
    fcntl.fcntl(fd, command, struct.pack(FLOCK, KINDS[kind], 0, start, length, 0))


def wait(fd, kind, start=0, length=0):
    lock(fd, kind, start, length, fcntl.F_SETLKW)


def wait_or_yield(fd, byte):
    try:
        wait(fd, "w", byte, 1)
    except OSError as error:
        lock(fd, "u")
        return "EDEADLK" if error.errno == errno.EDEADLK else str(error)
    return "granted"


def conflict(fd, kind, start=0, length=0):
    found = struct.unpack(FLOCK, fcntl.fcntl(fd, fcntl.F_GETLK,
                                             struct.pack(FLOCK, KINDS[kind], 0, start, length, 0)))
    return None if found[0] == fcntl.F_UNLCK else ("rw"[found[0]], *found[2:])


def increment(path, how):
    """Adds 1 to the counter in the first block; only the close releases the lock."""
    fd = rw(path)
    if how == "flock":
        fcntl.flock(fd, fcntl.LOCK_EX)
    else:
        wait(fd, "w")
    os.pwrite(fd, b"%4096d" % (int(os.pread(fd, 4096, 0) or 0) + 1), 0)
    os.close(fd)


def sql(path, *statements):
    database = sqlite3.connect(path, timeout=600, isolation_level=None)
    try:
        rows = [database.execute(statement).fetchall() for statement in statements]
    except sqlite3.Error as error:
        error.add_note(error.sqlite_errorname)
        raise
    database.close()
    return rows[-1]


def repeat(step):
    """Until the file "stop" exists. Returns the number of steps, at least 1."""
    count = 0
    while not count or not os.path.exists("stop"):
        step()
        count += 1
        time.sleep(0.01)
    return count


def in_threads(count, step):
    threads = [threading.Thread(target=step, args=(i,)) for i in range(count)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()


def alarm(*_):
    raise OSError(errno.ETIME, "alarm")


def main():
    signal.signal(signal.SIGALRM, alarm)
    os.umask(0)
    os.chdir(sys.argv[1])
    scope = {**vars(os), **vars(fcntl), **globals(), "mmap": mmap.mmap}
    for line in sys.stdin:
        try:
            answer = eval(line, scope)
        except OSError as error:
            answer = errno.errorcode[error.errno]
        print(repr(answer), flush=True)


if __name__ == "__main__":
    main()
