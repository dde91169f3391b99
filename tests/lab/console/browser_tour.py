# SPDX-License-Identifier: GPL-2.0-or-later
"""Parts of browser.py that visit every page and open every dialog, without changing anything.

Each view gets a screenshot, must fit a laptop and a phone, must pass axe-core, and must not ask for
the name of an existing object in a text field. tests/operations/console_tour.py prepares the data.
"""
import os
import re
from pathlib import Path

from selenium.webdriver.common.keys import Keys

from by_label import Person

AXE = Path(os.environ.get("HF_AXE", "axe/node_modules/axe-core/axe.min.js"))
AXE_RUN = """const done = arguments[0];
axe.run(document, { resultTypes: ["violations"] }).then((result) => done(result.violations.map(
  (v) => `${v.id}: ${v.nodes.slice(0, 3).map((n) => n.html.slice(0, 120)).join(" | ")}`)));"""
# The labels of the visible or folded text fields that offer no list.
TEXT_FIELDS = """const top = [...document.querySelectorAll("dialog")].pop() || document.body;
return [...top.querySelectorAll(".field input")]
  .filter((e) => e.type === "text" && !e.list && !e.inputMode)
  .map((e) => e.labels[0].textContent);"""
OBJECT = re.compile(r"\b(VMs?|nodes?|volumes?|targets?|networks?|switch|bridge|LUNs?|ACL|pools?|"
                    r"peer|job|tags?|group|path|disk|image|ISO|agent|template|uplinks?|"
                    r"resources?)\b", re.I)
# New names, addresses, and a fence agent's own parameters.
TYPED = re.compile(r"^(New |Name |Address |Plug of |Directory on every node|Asset tag)|^[a-z_]+$")
# The buttons that open a dialog. In a table, the first row stands for all.
OPENERS = """const seen = new Set();
return [...document.querySelectorAll("main button")].filter((b) => {
  const key = `${b.closest("section")?.dataset.key} ${b.textContent}`;
  return b.textContent.endsWith("…") && b.textContent !== "Upload…"
    && !b.hasAttribute("aria-disabled") && !seen.has(key) && seen.add(key);
});"""
WAITING = re.compile("Loading…|Connecting to|Calculating the plan|Next runs: …|Reading the backup")
OPTION = re.compile(r"[ (]--[a-z]")

PAGES = ["", "vms", "new-vm", "import", "nodes", "node/n1", "node/n1/usage", "storage",
         "storage/connections",
         *(f"networks/{tab}" for tab in ("", "nics", "acls", "hosts", "pci")),
         *(f"backups/{tab}" for tab in ("", "targets", "checks", "report", "exports")), "replicas",
         "resources", "tasks", "events", "events/audit", "drill", "account",
         *(f"cluster/{tab}" for tab in ("", "witness", "fencing", "notifications", "validation",
                                        "certificate")),
         *(f"access/{tab}" for tab in ("", "roles", "factors", "directory", "tokens")),
         *(f"setup/{step}" for step in ("nodes", "storage", "network", "witness", "fencing",
                                        "backups", "notifications", "drill"))]
VM_TABS = ("", "console", "devices", "settings", "checkpoints", "backups", "replica", "usage",
           "history")
OBJECT_PAGES = [*(f"vm/erp/{tab}" for tab in VM_TABS),
                *(f"vm/dc1/{tab}" for tab in ("", "console", "devices", "backups")),
                *(f"volume/vol1/{tab}" for tab in ("", "files", "files/iso", "locks")),
                "vm/web/console", "volume/vol2", "backups/targets/nas"]


def settled(p):
    p.until("the view has loaded", lambda: p.texts("h1") and not WAITING.search(p.text()), 120)


def bare_names(p):
    return [label for label in p.d.execute_script(TEXT_FIELDS)
            if OBJECT.search(label) and not TYPED.search(label)]


def violations(p):
    if not p.d.execute_script("return 'axe' in window"):
        p.d.execute_script(AXE.read_text("utf-8"))
    return p.d.execute_async_script(AXE_RUN)


def problems(p, name):
    """Of the view that is on the screen."""
    settled(p)
    found = [f"a text field for an object: {label}" for label in bare_names(p)]
    found += [f"a command's option: {text}" for text in p.texts("dialog .error, dialog label")
              if OPTION.search(text)]
    found += [f"wider than {device}" for device, fits in (
        ("a laptop", p.shot(name, 1366, 768, whole=True)),
        ("a phone", p.shot(f"{name}-390", 390, 844, whole=True))) if not fits]
    return [f"{name}: {text}" for text in found + (violations(p) if AXE.exists() else [])]


def slug(text):
    return re.sub(r"\W+", "-", text).strip("-").lower()


def dialog_problems(p, page, seen):
    found = []
    for index in range(len(p.d.execute_script(OPENERS))):
        buttons = p.d.execute_script(OPENERS)
        if index >= len(buttons):
            break
        p.d.execute_script("arguments[0].click()", buttons[index])
        title = p.until("a dialog is open", lambda: p.texts("dialog h2"))[0]
        if title not in seen:
            seen.add(title)
            found += problems(p, f"{page}--{slug(title)}")
            # Only the plan can tell whether the array has enlarged a LUN.
            found += [f"{page}: '{title}' is offered, but: {text}"
                      for text in p.texts("dialog .preview .error") if "fills its LUN" not in text]
            if p.d.execute_script("const more = document.querySelector('dialog .more');"
                                  "return more && (more.open = true)"):
                found += problems(p, f"{page}--{slug(title)}-more")
        p.d.switch_to.active_element.send_keys(Keys.ESCAPE)
        p.until("Escape closes the dialog", lambda: not p.texts("dialog"))
    return found


def wizard_problems(p, prefix, system, source):
    """Each step of a new VM, unchanged, up to the review."""
    person, found = Person(p), []
    p.go("vms")
    person.click("New VM")
    person.choose("Create from", source)
    if system:
        person.choose("Guest OS", system)
    for step in range(len(p.texts(".wizard li"))):
        p.until("the next step is shown", lambda: len(p.texts(".wizard .done")) == step)
        found += problems(p, f"{prefix}new-vm-{slug(system or source)}-{step}")
        if p.texts("#wizard .primary") == ["Next"]:
            person.click("Next")
    p.d.refresh()
    return found


def checks_can_fail(p):
    """A field for a node's name, without a list and without contrast."""
    p.go("tasks")
    settled(p)
    p.d.execute_script("""import("/form.js").then(({ formDialog }) => {
      formDialog({ title: "Planted", fields: [{ key: "x", label: "Node" }] })
        .style.color = "#eee"; });""")
    p.until("the dialog is open", lambda: p.texts("dialog"))
    assert bare_names(p) == ["Node"]
    assert not AXE.exists() or any("color-contrast" in text for text in violations(p))
    p.d.switch_to.active_element.send_keys(Keys.ESCAPE)


def tour(p, prefix, pages, wizards=()):
    found, seen, only = [], set(), os.environ.get("HF_TOUR", "")
    if not AXE.exists():
        print(f"       skipped: the accessibility checks, which need {AXE}")
    checks_can_fail(p)
    for page in (page for page in pages if re.search(only, page)):
        name = prefix + (slug(page) or "overview")
        p.go(page)
        found += problems(p, name) + dialog_problems(p, name, seen)
    for system, source in wizards if re.search(only, "wizard") else ():
        found += wizard_problems(p, prefix, system, source)
    print(f"       {len(pages)} pages and {len(seen)} dialogs")
    assert not found, "\n".join(["", *found])


def tour_empty(p):
    tour(p, "empty-", PAGES)


def tour_full(p):
    tour(p, "full-", OBJECT_PAGES + PAGES, [
        ("Windows Server 2025", "An installation ISO"), ("Linux", "A cloud image"),
        ("BSD", "A disk image"), ("", "A template"), ("", "A VM or disk from")])


def efforts(p):
    """The clicks and typed values of everyday tasks, each from the overview."""
    def count(what, act, clicks=None):
        person = Person(p)
        p.go("")
        act(person)
        print(f"       {what}: {person.clicks} clicks, {len(person.typed)} values typed")
        assert not person.typed and person.clicks <= (clicks or person.clicks), what

    def job(person):
        before = {j["name"] for j in p.api("backup-job-list")["jobs"]}
        person.open("Backups")
        person.click("Add job…")
        p.says("Next runs (")
        p.says("reaching back")
        person.submit("Add job")
        new, = (j for j in p.api("backup-job-list")["jobs"] if j["name"] not in before)
        assert new["settings"].items() >= {"vms": "*", "schedule": "22:00"}.items(), new

    def backups(person):
        person.open("erp")
        person.tab("Backups")

    def restore(person):
        backups(person)
        person.click("Restore…")
        person.submit("Restore")
        p.says("VM erp-restored is restored", 300)

    def display(person):
        person.open("web")
        person.tab("Display")
        p.says("Connected to web")

    def files(person):
        backups(person)
        person.click("Browse files")
        p.says("Files of erp")

    count("a nightly job for all VMs", job)
    count("restoring a VM as a copy", restore)
    count("a VM's display", display, 2)
    count("the files of its newest backup", files, 4)


def keyboard_only(p):
    """Finds a VM and creates a checkpoint, without a mouse."""
    def keys(*pressed):
        p.d.switch_to.active_element.send_keys(*pressed)

    def tab_to(text):
        for _ in range(80):
            keys(Keys.TAB)
            if p.d.switch_to.active_element.text == text:
                return
        raise AssertionError(f"Tab does not reach '{text}'")

    p.go("")
    p.says("Data protection")
    keys("/")
    keys("buchhaltung")
    p.says("1 found")
    keys(Keys.ENTER)
    p.says("Reason for the current state")
    assert p.texts("h1") == ["VM erp"]
    tab_to("Checkpoints")
    keys(Keys.ENTER)
    p.says("Create checkpoint…")
    tab_to("Create checkpoint…")
    keys(Keys.ENTER)
    p.until("the name has the focus", lambda: p.d.switch_to.active_element.get_attribute("name"))
    keys(Keys.CONTROL, "a")
    keys("by keyboard", Keys.ENTER)
    p.until("the error is at the name", lambda: p.texts("[data-key=field-checkpoint] .error"))
    keys(Keys.CONTROL, "a")
    keys("by-keyboard", Keys.TAB)
    keys("<b>Vor dem</b>\nUpdate", Keys.SHIFT, Keys.TAB)
    keys(Keys.ENTER)
    p.until("the description is listed",
            lambda: "<b>Vor dem</b>\nUpdate" in p.texts(".checkpoint p"))


def running_clone(p):
    person = Person(p)
    p.go("vm/erp")
    person.click("More", "Clone…")
    person.submit("Clone")
    p.until("the clone is complete, and the source runs", lambda: {
        ("erp", "running"), ("erp-clone", "stopped")} <= {
        (vm["name"], vm["state"]) for vm in p.api("status")["vms"]}, 300)


def blocked_action(p):
    p.go("vm/erp")
    Person(p).click("More")
    p.shot("full-vm-menu")
    p.d.execute_script("[...document.querySelectorAll('.menu button')]"
                       ".find((b) => b.textContent === 'Rename…').click()")
    p.says("Rename is not available. The VM is running")
    assert not p.texts("dialog")


def task_everywhere(p):
    """A slow disk move shows its progress on other pages, and is cancelled there."""
    disk = p.api("vm-show", name="files")["vm"]["disks"][0]
    task = p.api("vm-move-disk", name="files", disk=f"{disk['volume']}/{disk['path']}",
                 volume="vol2", path="slow.img", mbps=1)["job"]
    for page in "nodes", "backups":
        p.go(page)
        p.until("the progress is shown", lambda: any(
            re.search(r"files: \d+ %", text) for text in p.texts("#running .task")))
    p.shot("full-running-task")
    p.press("Cancel…", "#running")
    Person(p).submit("Stop the task")
    p.until("the task is cancelled", lambda: p.api("job", id=task)["job"]["cancelled"])
    p.until("no task is shown", lambda: not p.texts("#running .task"))


PARTS = [tour_empty, tour_full, efforts, keyboard_only, running_clone, blocked_action,
         task_everywhere]
