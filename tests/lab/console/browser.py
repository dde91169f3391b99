#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The web console in a real headless Chromium, as an operator uses it. Each function is a part of the story; the last lines run
those that the command line names, in order, in one browser.

    browser.py --url https://n1:7403 --map n1=10.77.0.11 --spki HASH --shots DIR PART..."""
import argparse
import os
import subprocess
import sys
import tempfile
import time

from selenium import webdriver
from selenium.common.exceptions import StaleElementReferenceException, WebDriverException
from selenium.webdriver.chrome.options import Options
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

import browser_access
import browser_drill
import browser_import
import browser_manage
import browser_outage
import browser_protect
import browser_storage
import browser_tour

SLOW = float(os.environ.get("HF_SLOW", "1"))
EVIL = "<img src=x onerror=document.title='owned'>"


class Failed(Exception):
    pass


class Page:
    def __init__(self, o):
        self.o = o
        self.data = tempfile.TemporaryDirectory()
        options = Options()
        for a in ("--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update",
                  "--disable-sync", "--disable-dev-shm-usage", f"--user-data-dir={self.data.name}", "--window-size=1280,900",
                  f"--ignore-certificate-errors-spki-list={o.spki}"):
            options.add_argument(a)
        if os.geteuid() == 0:
            options.add_argument("--no-sandbox")
        if o.map:
            name, address = o.map.split("=")
            options.add_argument(f"--host-resolver-rules=MAP {name} {address}")
        options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
        options.binary_location = "/usr/bin/chromium"
        self.d = webdriver.Chrome(service=Service("/usr/bin/chromedriver"), options=options)
        self.d.set_script_timeout(30)

    def text(self):
        return self.d.find_element(By.TAG_NAME, "body").text

    def texts(self, selector):
        return self.d.execute_script("return [...document.querySelectorAll(arguments[0])].map((e) => e.textContent)", selector)

    def api(self, verb, **members):
        return self.d.execute_async_script("const [verb, members, done] = arguments; import('/api.js').then((api) => api.ask(verb, members))"
                                           ".then(done, (e) => done({ error: e.message }));", verb, members)

    def click(self, selector):
        self.until(f"{selector} is clicked", lambda: self.d.find_element(By.CSS_SELECTOR, selector).click() or True)

    def until(self, what, test, seconds=60):
        end = time.time() + seconds * SLOW
        while True:
            try:
                if seen := test():
                    print(f"       ok: {what}", flush=True)
                    return seen
            except (StaleElementReferenceException, WebDriverException):
                pass
            if time.time() > end:
                self.shot("failed")
                raise Failed(f"{what}; the page says:\n{self.text()}")
            time.sleep(0.2)

    def says(self, words, seconds=60):
        return self.until(f"the page says '{words}'", lambda: words in self.text(), seconds)

    def go(self, where):
        self.d.get(f"{self.o.url}/#/{where}")

    def press(self, label, inside="body"):
        self.until(f"'{label}' is pressed", lambda: self.d.execute_script(
            "const b = [...document.querySelectorAll(arguments[0] + ' button, ' + arguments[0] + ' a.button')].find((b) => b.textContent === arguments[1] && !b.disabled && !b.hasAttribute('aria-disabled'));"
            "if (b) b.click(); return Boolean(b);", inside, label), 90)

    def write(self, name, value):
        """Types into a field, chooses from its list, or ticks its checkboxes: all with True, or those of a list."""
        def attempt():
            within = (self.d.find_elements(By.TAG_NAME, "dialog") or [self.d])[-1]
            fields = within.find_elements(By.CSS_SELECTOR, f"[name='{name}'], [name$='-{name}-choice']")
            if not fields:
                return False
            self.d.execute_script("arguments[0].closest('details')?.setAttribute('open', ''); arguments[0].scrollIntoView({ block: 'center' })", fields[0])
            if fields[0].tag_name == "select":
                return self.d.execute_script("const [s, value] = arguments; if (![...s.options].some((o) => o.value === value && !o.disabled)) return false;"
                                             "s.value = value; return s.dispatchEvent(new Event('change'));", fields[0], value)
            if fields[0].get_attribute("type") in ("checkbox", "radio"):
                wanted = [value is True or each.get_attribute("value") in ([value] if isinstance(value, str) else value or []) for each in fields]
                for each, on in zip(fields, wanted):
                    if each.is_selected() != on and (on or each.get_attribute("type") == "checkbox"):
                        each.click()
                return any(wanted) or not value
            fields[0].send_keys(Keys.CONTROL, "a")
            fields[0].send_keys(value or Keys.DELETE)
            return True
        self.until(f"the field {name} is filled in", attempt)

    def progress(self, act):
        """The page shows the progress of what act() begins, however short that is. Where guests have no memory, --quick takes the events for it."""
        self.d.execute_script("window.seen = false; new MutationObserver(() => { window.seen ||= Boolean(document.querySelector('.progress progress')); })"
                              ".observe(document.body, { childList: true, subtree: true });")
        act()
        self.until("the page shows the progress", lambda: self.d.execute_script("return window.seen")
                   or (self.o.quick and "-migrating ->" in self.d.find_element(By.CSS_SELECTOR, ".events").text))

    def shot(self, name, width=1280, height=900, dark=False, whole=False):
        """Also says whether anything is wider than the screen. whole: the screen grows until nothing needs scrolling."""
        os.makedirs(self.o.shots, exist_ok=True)
        screen = {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": width < 500}
        self.d.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", screen)
        needed = whole and self.d.execute_script("const dialog = [...document.querySelectorAll('dialog')].pop();"
                                                 "return dialog ? dialog.scrollHeight + 60 : document.documentElement.scrollHeight")
        if needed > height:
            self.d.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", screen | {"height": min(needed, 4000)})
        self.d.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [{"name": "prefers-color-scheme", "value": "dark" if dark else "light"}]})
        self.d.execute_async_script("requestAnimationFrame(() => requestAnimationFrame(arguments[0]))")
        self.d.save_screenshot(os.path.join(self.o.shots, f"{name}.png"))
        wide = self.d.execute_script("return Math.max(...[document.documentElement, ...document.querySelectorAll('dialog')].map((e) => e.scrollWidth - e.clientWidth))")
        self.d.execute_cdp_cmd("Emulation.clearDeviceMetricsOverride", {})
        self.d.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": []})
        if wide > 0:
            print(f"       {name}: {wide} pixels are beside the screen", flush=True)
        return wide <= 0

    def shots(self, name):
        self.d.execute_script("document.getElementById('notices').replaceChildren()")
        good = [self.shot(name), self.shot(f"{name}-dark", dark=True), self.shot(f"{name}-390", 390, 844)]
        if not all(good):
            raise Failed(f"{name} is wider than the screen")

    def labelled(self, name):
        """What a screen reader gets: each control has a name."""
        controls = [node for node in self.d.execute_cdp_cmd("Accessibility.getFullAXTree", {})["nodes"] if not node["ignored"] and
                    node["role"]["value"] in ("button", "link", "textbox", "combobox", "checkbox", "meter", "progressbar", "img", "image")]
        nameless = [node["role"]["value"] for node in controls if not node.get("name", {}).get("value", "").strip()]
        if nameless or not controls:
            raise Failed(f"{name}: {len(controls)} controls, without a name for a screen reader: {nameless}")

    def clean(self):
        """Nothing was refused by the content security policy, and no script has failed."""
        bad = [e["message"] for e in self.d.get_log("browser") if e["level"] == "SEVERE" and "Failed to load resource" not in e["message"]
               and "/api/v1/" not in e["message"]]
        if bad:
            raise Failed("the browser complains: " + "; ".join(bad))

    def login(self, user, password):
        self.until("the login is there", lambda: self.d.find_element(By.NAME, "user"))
        self.write("user", user)
        self.write("password", password)
        self.press("Log in")


def wrong_password(p):
    p.go("")
    p.login("alice", "guess")
    p.says("incorrect user name or password")
    p.shots("login")


def ask(p, verb, members):
    """Why the API refuses that."""
    return p.d.execute_async_script("const [verb, members, done] = arguments; import('/api.js').then((api) => api.ask(verb, members))"
                                    ".then(() => done('it was done'), (e) => done(e.message));", verb, members)


def log_in(p):
    p.go("")
    p.login("alice", p.o.password)
    p.says("Virtual machines")
    p.says("Data protection")
    for members, word in (({"name": 7}, "name"), ({"name": "web1", "colour": "red"}, "colour")):
        answer = ask(p, "vm-stop", members)
        if word not in answer:
            raise Failed(f"clusterd does not say what is wrong with {members}: {answer}")


def ways_known(p):
    """A busy node may miss the question's time limit. The page says so, and a person would ask again."""
    if "timed out" in p.text() or "not responded recently" in p.text():
        p.press("Refresh")
        time.sleep(5)
    return p.text().count("direct I/O to the LUN") == 3


def look(p):
    for where, name in (("", "overview"), ("node/n1", "node"), (f"vm/{p.o.vm}", "vm"), (f"volume/{p.o.volume}", "volume"), (f"vm/{p.o.vm}/checkpoints", "checkpoints"),
                        *((page, page.split("/")[-1]) for page in ("vms", "nodes", "storage", "events", "cluster", "cluster/witness", "cluster/fencing"))):
        p.go(where)
        p.until(f"{name} is drawn", lambda: p.d.find_element(By.TAG_NAME, "h1").text and "Connecting" not in p.text() and "Loading…" not in p.text())
        if name == "volume":
            p.until("each node says how it reaches it", lambda: ways_known(p), 180)
        p.shots(name)
        p.labelled(name)


def keyboard(p):
    """Everything can be reached by Tab, and what has the focus is marked."""
    p.go("")
    p.says("Virtual machines")
    seen = []
    for _ in range(12):
        p.d.switch_to.active_element.send_keys(Keys.TAB)
        # after the last element the focus leaves the page: then nothing in it has it
        step = p.d.execute_script("const e = document.activeElement, s = getComputedStyle(e); return e === document.body ? null : [e.textContent || e.ariaLabel, s.outlineStyle, s.outlineWidth]")
        seen += [step] if step else []
    if len({s[0] for s in seen}) < 8 or any(s[1] == "none" for s in seen):
        raise Failed(f"by keyboard: {seen}")
    print("       ok: 12 steps by keyboard", flush=True)


def create(p):
    p.go("new-vm")
    p.write("name", "<script>alert(1)</script>")
    p.press("Next")
    p.says("Name: 1 to 63 letters")
    p.write("name", p.o.vm)
    p.write("source", "kernel")
    p.press("Next")
    p.write("kernel", p.o.kernel)
    p.write("initrd", p.o.initrd)
    p.write("append", f"console=ttyS0 quiet {p.o.append} {EVIL}")
    p.press("Next")
    p.write("memory_mib", "128M")
    p.write("cpus", "1")
    p.write("size", "1M")
    p.write("bridge", p.o.network)
    p.shots("create")
    p.press("Next")
    p.says("Start the VM after")
    p.press("Create the VM")
    p.says(f"VM {p.o.vm}")
    p.until("the VM runs", lambda: p.d.find_element(By.CSS_SELECTOR, ".title .state").text == "running", 300)
    p.says(EVIL)
    if p.d.title == "owned":
        raise Failed("a VM's text was run as a script")


def place(p):
    p.go(f"vm/{p.o.vm}")
    return p.until("the VM has a node", lambda: p.d.find_element(By.CSS_SELECTOR, ".facts dd a[href^='#/node/']").text)


def migrate(p):
    was = place(p)
    to = next(n for n in ("n1", "n2", "n3") if n != was)
    p.press("Migrate…")
    p.write("to", to)
    p.says(f"{was} → {to}")
    p.shot("migrate-plan")
    p.progress(lambda: p.press("Migrate", "dialog"))
    if p.o.quick:  # copies take their time there, though there is no memory
        p.until("the page shows what is left, and the estimate",
                lambda: "MiB left, " in (text := p.text()) and "downtime now 450 ms, throttled by 30 %" in text)
    p.shots("migrate")
    p.until(f"the VM is on {to}", lambda: p.d.find_element(By.CSS_SELECTOR, ".facts dd a[href^='#/node/']").text == to
            and p.d.find_element(By.CSS_SELECTOR, ".title .state").text == "running", 300)


def drain(p):
    node = place(p)
    p.go(f"node/{node}")
    p.press("Simulate failure…")
    p.says("start" if p.o.url.startswith("https://localhost") else "restarts on another node")
    p.press("Close", "dialog")
    p.press("Drain…")
    p.says("Estimated duration")
    p.shots("drain-plan")
    p.progress(lambda: p.press("Drain the node", "dialog"))
    p.shot("drain")
    p.until(f"{node} is paused", lambda: p.d.find_element(By.CSS_SELECTOR, ".title .state").text == "paused", 600)
    p.says("No VMs run on this node.")
    p.press("Resume")
    p.until(f"{node} is up", lambda: p.d.find_element(By.CSS_SELECTOR, ".title .state").text == "up", 120)


def serial(p):
    p.go(f"vm/{p.o.vm}/console")
    p.press("Open the console")
    p.says(f"Connected to {p.o.vm}")
    p.d.switch_to.active_element.send_keys("holdfast", Keys.ENTER)
    # the answer to what was typed, or what a guest that reads nothing has said
    p.until(f"the VM says '{p.o.says}'", lambda: p.o.says in p.d.find_element(By.CSS_SELECTOR, ".xterm-accessibility-tree").get_attribute("textContent"), 30)
    # xterm.js 3 draws on a canvas; version 5 needs style sheets that the content security policy must not block
    p.until("the terminal has its font", lambda: p.d.find_elements(By.CSS_SELECTOR, ".xterm-text-layer")
            or p.d.find_element(By.CSS_SELECTOR, ".xterm-rows").value_of_css_property("font-family") == "monospace")
    p.d.switch_to.active_element.send_keys(Keys.CONTROL, "]")
    p.until("the keyboard has left the terminal", lambda: p.d.switch_to.active_element.text == "Open the console")
    p.shots("serial")


def cut(p):
    """The power of the VM's node is cut, but never that of the one that serves the page."""
    node = place(p)
    if node == "n1":
        p.press("Migrate…")
        p.write("to", "n2")
        p.says("n1 → n2")
        p.press("Migrate", "dialog")
        node = p.until("it is on n2", lambda: p.d.find_element(By.CSS_SELECTOR, ".facts dd a[href^='#/node/']").text == "n2" and "n2", 300)
        p.until("it runs there", lambda: p.d.find_element(By.CSS_SELECTOR, ".title .state").text == "running", 300)
    p.go("")
    subprocess.run([*p.o.cut.split(), node], check=True)
    p.until("the overview says what is wrong", lambda: node in p.d.find_element(By.CSS_SELECTOR, ".concerns").text, 300)
    p.shots("power-cut")
    p.go(f"vm/{p.o.vm}")
    p.until("the VM runs on another node", lambda: p.d.find_element(By.CSS_SELECTOR, ".title .state").text == "running"
            and p.d.find_element(By.CSS_SELECTOR, ".facts dd a[href^='#/node/']").text != node, 600)
    p.until("it says why", lambda: node in p.d.find_element(By.CSS_SELECTOR, ".reason").text + p.d.find_element(By.CSS_SELECTOR, ".events").text)
    p.shots("power-cut-why")


def showcase(p):
    """For the pictures in docs/: replaces the test's VMs by those of a small office."""
    def done(verb, **members):
        reply = p.api(verb, **members)
        if "error" in reply:
            raise Failed(f"{verb}: {reply['error']}")
        p.until(verb, lambda: not reply["job"] or p.api("job", id=reply["job"])["job"]["state"] == "done")

    for vm in p.api("status")["vms"]:
        done("vm-stop", name=vm["name"], force=True)
        done("vm-delete", name=vm["name"])
    for name, gib in ("dc1", 4), ("dc2", 4), ("erp", 8), ("files", 4), ("mail", 6), (p.o.vm, 2):
        done("vm-create", name=name, memory_mib=gib << 10, cpus=2, kernel=p.o.kernel,
             disks=[{"volume": p.o.volume, "path": f"{name}.img", "size": 1 << 20}])
        done("vm-start", name=name)
    p.go("")
    p.says("6 VMs of 6 running")
    p.shots("overview")


def viewer(p):
    p.press("Log out")
    p.login("victor", p.o.password)
    p.says("(read-only)")
    p.go(f"vm/{p.o.vm}")
    p.until("the VM is there", lambda: p.d.find_element(By.CSS_SELECTOR, ".title .state").text)
    if p.texts("main button, main select"):
        raise Failed("a viewer is offered changes")
    answer = ask(p, "vm-stop", {"name": p.o.vm})
    if "read-only" not in answer:
        raise Failed(f"a viewer's change: {answer}")
    print(f"       ok: a viewer's change is refused: {answer}", flush=True)


def stale(p):
    subprocess.run(p.o.restart, shell=True, check=True)
    p.says("The session has expired. Log in again.", 60)


PARTS = [wrong_password, log_in, look, keyboard, create, migrate, drain, serial, cut, showcase, viewer, stale, *browser_manage.PARTS, *browser_storage.PARTS, *browser_protect.PARTS,
         *browser_access.PARTS, *browser_import.PARTS, *browser_outage.PARTS, *browser_drill.PARTS, *browser_tour.PARTS]


def play(p, part):
    """With HF_KEEP_GOING set, the following parts run after a failure."""
    print(f"       -- {part}", flush=True)
    try:
        next(f for f in PARTS if f.__name__ == part)(p)
        return True
    except (Failed, AssertionError) as e:
        if not os.environ.get("HF_KEEP_GOING"):
            raise
        print(f"FAIL: {e}", flush=True)
        p.d.refresh()
        return False


def main():
    a = argparse.ArgumentParser()
    for name, default in (("url", ""), ("map", ""), ("spki", ""), ("shots", "console-shots"), ("password", "ecila"), ("vm", "web1"), ("volume", "vol1"),
                          ("kernel", "/boot/vmlinuz"), ("initrd", ""), ("append", ""), ("network", "vmbr0"), ("cut", ""), ("image", ""), ("restart", "true")):
        a.add_argument(f"--{name}", default=default)
    a.add_argument("--quick", action="store_true")
    a.add_argument("--says", default="holdfast")
    a.add_argument("parts", nargs="+", choices=[f.__name__ for f in PARTS])
    o = a.parse_args()
    p = Page(o)
    try:
        failed = [part for part in o.parts if not play(p, part)]
        p.clean()
        if failed:
            raise Failed(", ".join(failed))
    except Failed as e:
        print(f"FAIL: {e}", flush=True)
        return 1
    finally:
        p.d.quit()
    return 0


if __name__ == "__main__":
    sys.exit(main())
