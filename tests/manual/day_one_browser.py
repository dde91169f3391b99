#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Day one on three fresh lab nodes, with only a browser after `apt install` (README.md).

Runs in the build directory. browser_day.py has the steps.
"""
import argparse
import os
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from types import SimpleNamespace
from typing import NamedTuple

import day_one  # extends the path
import pages

from cluster import wait_until
from lab import Lab, lab
from native.layered import config
from vmware import fixture, machine

sys.path.append(str(pages.ROOT / "tests/lab/console"))
import browser  # noqa: E402
import browser_day  # noqa: E402
from by_label import Person  # noqa: E402

USER, PASSWORD = "alice", "ecila"
# What Debian's installer leaves. Only n1 runs apt, so the installation's output is about n1.
INSTALLER = f"hostname n1; usermod -aG sudo {USER}; echo {USER}:{PASSWORD} | chpasswd"
# The repository as on day one, and the packages as in the console's guide.
INSTALLATION = (day_one.PAGE, day_one.INSTALLATION), ("docs/guide/console.md", "Install")
PACKAGES, STAGE = Path("day-one-packages").absolute(), Path("day-one-stage").absolute()


class Site(NamedTuple):
    values: dict  # the words in capitals of the guide's page
    source: machine.Machine  # the VM crm on ESXi
    servers: day_one.Servers  # for checks only
    hosts: dict  # for each node, the address at which the browser reaches the node
    fingerprint: str  # of n1's console, as the installation has printed it
    user: str = USER
    password: str = PASSWORD
    esxi_user: str = fixture.USER
    esxi_password: str = fixture.PASSWORD


def kept(name):
    """A file that lasts as long as the lab."""
    return Path(config.Lab().path(name))


def install(servers, packages):
    if not packages:
        subprocess.run([pages.ROOT / "tests/package/package.sh", "--pack", PACKAGES], check=True)
        packages = PACKAGES
    suite = re.search("VERSION_CODENAME=(.*)", Path("/etc/os-release").read_text("utf-8"))[1]
    commands = [c for page, section in INSTALLATION for c in pages.commands(page, pages.read(page))
                if c.section == section
                and (page != day_one.PAGE or not c.text.startswith("apt install"))]
    assert all("apt" in c.text for c in commands), commands
    output = day_one.install(servers, commands, packages, suite, INSTALLER)
    assert "https://n1:7403/" in output, "the installation prints no URL"
    kept("fingerprint").write_text(re.search(browser_day.FINGERPRINT, output)[0], "ascii")
    kept("pushed").touch()
    built = min(deb.stat().st_mtime for deb in Path(packages).glob("*.deb"))
    os.utime(kept("pushed"), (built, built))


def push(servers, what):
    """Replaces the pages, or each installed file that is newer than the nodes' copy."""
    units = "holdfast-console"
    if what == "pages":
        target, files = "/usr/share/holdfast/console", ["-C", pages.ROOT / "console/pages", "."]
    else:
        subprocess.run(["make", "-s", "-j2", "install", f"DESTDIR={STAGE}", "INSTALL=install -p"],
                       check=True, stdout=subprocess.DEVNULL)
        names = [str(path.relative_to(STAGE)) for path in STAGE.rglob("*")
                 if path.is_file() and path.stat().st_mtime > kept("pushed").stat().st_mtime]
        print("changed:", *names)
        target, files = "/", ["-C", STAGE, "-T", os.devnull, *names]
        units += " clusterd" * ("usr/sbin/clusterd" in names)
    archive = subprocess.check_output(["tar", "-c", *files])
    for node in servers.nodes:
        subprocess.run([*Lab.command(node), "sh", "-ec",
                        f"tar -x --no-overwrite-dir --no-same-owner -C {target}; "
                        + "systemctl daemon-reload; " * (what == "all")
                        + f"systemctl restart {units}"], input=archive, check=True)
    for node in servers.nodes:
        wait_until(servers.setup_s, "stuck", lambda node=node: "" if servers.shell(
            node, "ss -Hltn sport 7403") else f"the console of {node} does not listen")
    if what == "all":
        kept("pushed").touch()


def page_open(hosts, shots):
    """A browser that trusts none of the certificates."""
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        del os.environ[name]
    rules = ", MAP ".join(f"{node} {address}" for node, address in hosts.items())
    return browser.Page(SimpleNamespace(url="https://n1:7403", map=rules.replace(" ", "=", 1),
                                        spki="", shots=shots, quick=False, password=PASSWORD))


def data_disk():
    """An ext4 file system with the file that the story restores."""
    with tempfile.TemporaryDirectory() as work:
        Path(work, "tree").mkdir()
        Path(work, "tree", browser_day.LETTER).write_bytes(browser_day.LETTER_TEXT)
        subprocess.run(["mke2fs", "-q", "-t", "ext4", "-d", f"{work}/tree", f"{work}/disk", "8M"],
                       check=True)
        return machine.Disk(Path(work, "disk").read_bytes())


def play(servers, steps, shots):
    hosts = {node: config.address(node, "mgmt") for node in servers.nodes}
    with day_one.source_serve(data_disk(), busy=False) as (values, source):
        values |= {f"ADDRESS{node[1:]}": Lab.address(node) for node in servers.nodes}
        site = Site(values, source, servers, hosts, kept("fingerprint").read_text("ascii"))
        page = page_open(hosts, shots)
        person = Person(page)
        try:
            if steps[0] is not browser_day.STEPS[0]:
                browser_day.log_in(person, site, "n1")
            for step in steps:
                began = time.monotonic()
                step(person, site)
                page.clean()
                print(f"ok: {step.__name__} ({time.monotonic() - began:.0f} s)")
            browser_day.typed_check(person, site)
        finally:
            page.d.quit()


def main():
    names = [step.__name__ for step in browser_day.STEPS]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--packages", metavar="DIR",
                        help="for this machine's release; default: pack the build directory")
    parser.add_argument("--keep", action="store_true", help="leave the lab up")
    parser.add_argument("--from-step", choices=names,
                        help="continue on a lab that is up, and leave the lab up")
    parser.add_argument("--to-step", choices=names, default=names[-1], help="the last step to run")
    parser.add_argument("--push", choices=("pages", "all"),
                        help="update a lab that is up; steps run only with --from-step")
    parser.add_argument("--shots", metavar="DIR", default="console-shots/day-one")
    options = parser.parse_args()
    steps = browser_day.STEPS[names.index(options.from_step or names[0]):
                              names.index(options.to_step) + 1]
    if not steps:
        parser.error(f"step {options.to_step} comes before step {options.from_step}")
    sys.stdout.reconfigure(line_buffering=True)
    servers, fresh = day_one.Servers(), not (options.from_step or options.push)
    try:
        if fresh:
            install(servers, options.packages)
        if options.push:
            push(servers, options.push)
        if fresh or options.from_step:
            play(servers, steps, options.shots)
    finally:
        if fresh and not options.keep:
            lab("down")


if __name__ == "__main__":
    main()
