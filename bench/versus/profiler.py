# SPDX-License-Identifier: GPL-2.0-or-later
"""bench/vmm --profile: where the node's processors spend their time during one measurement.

The node borrows this machine's perf (package linux-perf): both are the same Debian.
"""
import collections
import contextlib
import os
import re
import shutil
import sys

from benchlab import StoryError
from story.tools import run

SHOWN = 7


class Profile:
    def __init__(self, bench):
        perf = shutil.which("perf")
        if not perf:
            raise StoryError("--profile needs perf on this machine (package linux-perf)")
        self.bench, self.dir = bench, f"{bench.dir}/perf"
        self.perf = f"LD_LIBRARY_PATH={self.dir} {self.dir}/perf"
        bench.sh(f"mkdir {self.dir}")
        for path in [perf, *re.findall(r"=> (\S+)", run(["ldd", perf]).out)]:
            if not bench.ok(f"test -e {path}"):
                bench.put(path, f"perf/{os.path.basename(path)}")

    def samples(self):
        """(count, thread, file, function); perf's plain report would drop the samples in guests."""
        text = self.bench.sh(f"{self.perf} kvm --host --guest -i {self.dir}/data report -q --stdio -t '|' -F sample,comm,dso,sym 2> /dev/null")
        for count, thread, file, function in ([word.strip() for word in line.split("|")] for line in text.splitlines() if "|" in line):
            if function[:3] in ("[g]", "[u]"):
                yield int(count), "guests", "guests", "guests"
            else:
                yield int(count), re.sub(r"-\d+$", "", thread), file, file if function[4:6] == "0x" else function[4:]

    @contextlib.contextmanager
    def of(self, title):
        """Prints to stderr; a sample stands for 10 ms."""
        self.bench.sh(f"cd {self.dir} && rm -f data log && {{ {self.perf} record -a -B -F 100 -e cpu-clock -o data < /dev/null > log 2>&1 & echo $! > pid; }} &&"
                      " until [ -s data ]; do kill -0 $(cat pid) || { cat log >&2; exit 1; }; sleep 0.1; done")
        try:
            yield
        finally:
            self.bench.sh(f"cd {self.dir} && kill -INT $(cat pid) && until grep -q Captured log; do sleep 0.1; done")
        samples = list(self.samples())
        total = sum(sample[0] for sample in samples)
        print(f"{title}: {total} samples", file=sys.stderr)
        for column, name in enumerate(("threads", "files", "functions"), 1):
            counts = collections.Counter()
            for sample in samples:
                counts[sample[column]] += sample[0]
            print(f"  {name}:", ", ".join(f"{what} {count / total:.0%}" for what, count in counts.most_common(SHOWN)), file=sys.stderr, flush=True)
