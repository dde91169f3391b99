# SPDX-License-Identifier: GPL-2.0-or-later
"""The steps of day_one_browser.py. Each begins and ends logged in at n1, except the first.

A step acts only through the page, and finds controls by their visible labels.
"""
import hashlib
import re
import ssl

from selenium.webdriver.support.select import Select

FINGERPRINT = r"(?:[0-9A-F]{2}:){31}[0-9A-F]{2}"


def control(page, label):
    return page.until(f"there is a field '{label}'", lambda: page.d.execute_script(
        "return [...document.querySelectorAll('label')]"
        ".find((l) => l.textContent === arguments[0] && l.offsetParent)?.control", label))


def enter(page, label, text):
    control(page, label).send_keys(text)


def choose(page, label, beginning):
    choices = Select(control(page, label))
    text, = (option.text for option in choices.options if option.text.startswith(beginning))
    choices.select_by_visible_text(text)


def served(site, node):
    """The fingerprint that a browser shows for the node's certificate, or None."""
    try:
        pem = ssl.get_server_certificate((site.hosts[node], 7403), timeout=60)
    except OSError:
        return None
    return hashlib.sha256(ssl.PEM_cert_to_DER_cert(pem)).digest().hex(":").upper()


def warning_accept(page):
    """Chromium's page about a certificate that the browser does not trust."""
    page.click("#details-button")
    page.click("#proceed-link")


def credentials_enter(page, site):
    enter(page, "User name", site.user)
    enter(page, "Password", site.password)
    page.press("Log in")
    page.says("Log out")


def visit(page, node, where=""):
    page.o.url = f"https://{node}:7403"
    page.go(where)


def log_in(page, site, node):
    """At a node that this browser has not visited yet."""
    page.until(f"the console of {node} listens", lambda: served(site, node), 300)
    visit(page, node)
    warning_accept(page)
    credentials_enter(page, site)


def reload_once(page, site, node):
    """After a create or join, the dialog names the certificate that the browser warns of."""
    page.says(f"Your account {site.user} is now in the group holdfast-admin", 300)
    shown = re.search(FINGERPRINT, page.text())[0]
    page.shot(f"{node}-member")
    page.until("the console has that certificate", lambda: served(site, node) == shown)
    page.press("Reload", "dialog")
    warning_accept(page)


def node_join(page, site, node):
    visit(page, "n1", "nodes")
    page.press("Add node…")
    enter(page, "Host name", node)
    page.press("Create join information", "dialog")
    information, = page.until("the join information is shown", lambda: page.texts("code.copy"))
    page.shot("add-node")
    page.press("Close", "dialog")

    log_in(page, site, node)
    assert served(site, node) != site.fingerprint, f"{node} has the key of n1"
    page.press("Join cluster…")
    enter(page, "Join information", information)
    choose(page, "Address of this node", f"{site.values[f'ADDRESS{node[1:]}']} (")
    page.shot("join")
    page.press("Join cluster", "dialog")
    reload_once(page, site, node)
    page.until(f"{node} is up", lambda: {"name": node, "state": "up"}.items() <= next(
        (n for n in site.servers.status(node).get("nodes", ()) if n["name"] == node), {}).items())
    credentials_enter(page, site)
    page.until(f"{node} shows the cluster", lambda: page.texts(".brand") == ["shop"])
    assert page.api("cluster-token").get("ok"), f"{site.user} is no administrator on {node}"


def cluster(page, site):
    log_in(page, site, "n1")
    assert served(site, "n1") == site.fingerprint, "the installation printed another fingerprint"
    page.says("n1 is not in a cluster")
    page.shots("first-run")
    page.labelled("first-run")
    page.press("Create cluster…")
    enter(page, "Cluster name", "shop")
    choose(page, "Address of this node", f"{site.values['ADDRESS1']} (")
    page.press("Create cluster", "dialog")
    reload_once(page, site, "n1")
    page.until("the session has survived", lambda: page.texts(".brand") == ["shop"])
    for node in "n2", "n3":
        node_join(page, site, node)
    visit(page, "n1", "nodes")
    page.until("three nodes are up", lambda: page.texts("main table .state") == ["up"] * 3, 300)
    page.shot("nodes")


STEPS = [cluster]
