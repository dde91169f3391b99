#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The console's VM list with 8,000 stopped VMs on a real clusterd, in Chromium.

usage: bench/console      in the build directory, as root, after `make cluster-console`

Prints the time from navigation to the first painted rows, and the CPU time that an open page
costs the node. Exits with 1 if the median first paint takes more than 1 s.
"""
import json
import os
import statistics
import sys
import time
from types import SimpleNamespace

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lab/console"))

import access  # noqa: E402
import browser  # noqa: E402
import cluster  # noqa: E402
import console  # noqa: E402
import oracle  # noqa: E402
import schedule  # noqa: E402
import world as worlds  # noqa: E402

VMS, BATCH, RUNS, IDLE_S, LIMIT_MS = 8000, 1000, 5, 5, 1000
PAINTED = """window.painted = new Promise((done) => new MutationObserver(() => {
  if (document.querySelector('.pager')?.textContent.includes('of %d'))
    requestAnimationFrame(() => setTimeout(() => done(performance.now())));
}).observe(document, { childList: true, subtree: true }));"""
STREAM_BYTES = """import('/live.js').then(({ live }) =>
  arguments[0](JSON.stringify(live.status).length))"""


def define(world: worlds.World, first: int) -> None:
    vms = [{"name": f"vm{i * 7919 % VMS}", "memory_mib": 128, "cpus": 1, "kernel": "/shared/kernel"}
           for i in range(first, first + BATCH)]
    with open(f"{world.shared}/vms.json", "w", encoding="ascii") as file:
        json.dump({"format": "holdfast-config", "version": 1, "vms": vms}, file)
    schedule.must(world.nodes[0], "config", "import", "/shared/vms.json")


def cpu_ms(pids: list[int]) -> float:
    ticks = 0
    for pid in pids:
        with open(f"/proc/{pid}/stat", encoding="ascii") as file:
            ticks += sum(map(int, file.read().split()[13:15]))
    return 1000 * ticks / os.sysconf("SC_CLK_TCK")


def measure(page: browser.Page, pids: list[int]) -> float:
    page.d.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": PAINTED % VMS})
    page.go("vms")
    page.login("alice", "ecila")
    login = page.d.execute_async_script(
        "painted.then((at) => arguments[0](at - performance.getEntriesByType('resource')"
        ".find((e) => e.name.endsWith('/v1/login')).responseEnd))")
    times = []
    for _ in range(RUNS):
        page.d.refresh()
        times.append(page.d.execute_async_script("painted.then(arguments[0])"))
    before = cpu_ms(pids)
    time.sleep(IDLE_S)
    idle = (cpu_ms(pids) - before) / IDLE_S
    print(f"{VMS} VMs: first paint {statistics.median(times):.0f} ms (median of {RUNS} page loads, "
          f"{min(times):.0f} to {max(times):.0f}); {login:.0f} ms after the first login")
    print(f"one update: {page.d.execute_async_script(STREAM_BYTES) / 1e6:.2f} MB; "
          f"clusterd and the console with an open page: {idle:.0f} ms of CPU per second")
    return float(statistics.median(times))


def story(world: worlds.World) -> None:
    node = world.nodes[0]
    node.boot()
    schedule.must(node, "cluster", "create", "bench", "--address", "10.99.0.1")
    for first in range(0, VMS, BATCH):
        define(world, first)
    console.console_start(world, node)
    worlds.sh("ip", "addr", "add", "10.99.0.200/24", "dev", "br0")
    page = browser.Page(SimpleNamespace(
        url="https://n1:7403", map="n1=10.99.0.1", shots="console-shots",
        spki=console.spki(node.run("cat", "/run/keys/console.pem")[1])))
    try:
        if measure(page, node.pids("clusterd") + node.pids("holdfast-consol")) > LIMIT_MS:
            raise oracle.Violation(f"the first paint takes more than {LIMIT_MS} ms")
        if len(page.api("status").get("vms", ())) != VMS:
            raise oracle.Violation("the API's status does not list all VMs")
    finally:
        page.d.quit()


if __name__ == "__main__":
    sys.exit(cluster.one_story(__file__, story, nodes=1, prepare=access.link_programs))
