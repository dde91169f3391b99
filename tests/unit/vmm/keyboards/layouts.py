#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Types every key of three keyboards in Chromium, through noVNC, vmm-display and the PS/2 keyboard.

libxkbcommon plays both the user's desktop and the guest, which must see the same symbols.
Run it in the build directory, as root. HF_NOVNC names noVNC's directory.
"""
import contextlib
import ctypes
import functools
import http.server
import os
import select
import socket
import subprocess
import sys
import tempfile
import threading

from selenium import webdriver
from selenium.webdriver.chrome.service import Service
from wsproto import ConnectionType, WSConnection, events

NOVNC = os.environ.get("HF_NOVNC", "/usr/share/novnc")
PATIENCE_S = 120
# Linux's key codes, and the DOM's names of the same physical keys
ROWS = {2: "1 2 3 4 5 6 7 8 9 0 Minus Equal", 16: "Q W E R T Y U I O P BracketLeft BracketRight",
        30: "A S D F G H J K L Semicolon Quote Backquote",
        43: "Backslash Z X C V B N M Comma Period Slash", 86: "IntlBackslash"}
KEYS = {first + i: name if name[1:] else ("Digit" if name.isdigit() else "Key") + name
        for first, row in ROWS.items() for i, name in enumerate(row.split())}
ENTER, SHIFT, ALTGR = 28, 42, 100
MODIFIERS = {SHIFT: ("ShiftLeft", "Shift", 1), ALTGR: ("AltRight", "AltGraph", 2)}
DEAD_KEYS = range(0xfe50, 0xfe90)
CONNECT = """const [port, done] = arguments;
import('/core/rfb.js').then(({ default: RFB }) => {
  window.rfb = new RFB(document.body.appendChild(document.createElement('div')),
                       `ws://127.0.0.1:${port}`);
  rfb.addEventListener('connect', () => { rfb.focus(); setTimeout(done, 2000); });
});"""

xkb = ctypes.CDLL("libxkbcommon.so.0")
for function in xkb.xkb_context_new, xkb.xkb_keymap_new_from_names, xkb.xkb_state_new:
    function.restype = ctypes.c_void_p


class Layout:
    def __init__(self, name):
        names = (ctypes.c_char_p * 5)(b"evdev", b"pc105", name.encode(), b"", b"")
        keymap = xkb.xkb_keymap_new_from_names(ctypes.c_void_p(xkb.xkb_context_new(0)), names, 0)
        self.state = ctypes.c_void_p(xkb.xkb_state_new(ctypes.c_void_p(keymap)))

    def key(self, code, down):
        """Returns the key's symbol."""
        symbol = xkb.xkb_state_key_get_one_sym(self.state, code + 8)
        xkb.xkb_state_update_key(self.state, code + 8, down)
        return symbol


def display_start(path, stack):
    """Returns the pipe with the bytes that a guest reads from port 0x60."""
    listeners = [socket.create_server(path + end, family=socket.AF_UNIX) for end in ("", "-png")]
    memory = os.memfd_create("display")
    os.ftruncate(memory, 64 << 20)
    ours, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    fds = [*(s.fileno() for s in listeners), memory, theirs.fileno()]  # vmm/display/input.h
    moves = [(os.POSIX_SPAWN_DUP2, fd, 100 + i) for i, fd in enumerate(fds)]
    moves += [(os.POSIX_SPAWN_DUP2, 100 + i, 3 + i) for i in range(len(fds))]
    os.posix_spawn("vmm/vmm-display", ["vmm-display", "--uid", "64078"], {}, file_actions=moves)
    probe = subprocess.Popen(["./ps2_probe"], stdin=ours, stdout=subprocess.PIPE, bufsize=0)
    stack.callback(probe.kill)  # vmm-display ends with its input socket
    return probe.stdout


def relay(listener, path):
    """One WebSocket to display.sock, as the web console relays it."""
    browser, websocket = listener.accept()[0], WSConnection(ConnectionType.SERVER)
    display, sources = socket.socket(socket.AF_UNIX), [browser]
    while True:
        source = select.select(sources, [], [])[0][0]
        if not (data := source.recv(65536)):
            return
        if source is display:
            browser.sendall(websocket.send(events.BytesMessage(data)))
            continue
        websocket.receive_data(data)
        for event in websocket.events():
            if isinstance(event, events.Request):
                display.connect(path)
                sources.append(display)
                browser.sendall(websocket.send(events.AcceptConnection()))
            elif isinstance(event, events.BytesMessage):
                display.sendall(event.data)


def type_all(driver, name):
    """Presses each key alone, with Shift and with AltGr, then Enter. Returns the symbols."""
    def send(down, code, key, location=0):
        driver.execute_cdp_cmd("Input.dispatchKeyEvent", {
            "type": "keyDown" if down else "keyUp", "code": code, "key": key, "location": location})

    desktop, typed = Layout(name), []
    for held in [], [SHIFT], [ALTGR]:
        for modifier in held:
            desktop.key(modifier, True)
            send(True, *MODIFIERS[modifier])
        for code, dom_code in KEYS.items():
            typed.append(symbol := desktop.key(code, True))
            desktop.key(code, False)
            key = "Dead" if symbol in DEAD_KEYS else chr(xkb.xkb_keysym_to_utf32(symbol))
            send(True, dom_code, key)
            send(False, dom_code, key)
        for modifier in held:
            desktop.key(modifier, False)
            send(False, *MODIFIERS[modifier])
    send(True, "Enter", "Enter")
    send(False, "Enter", "Enter")
    return typed


def guest_read(port, name):
    """The symbols that a guest with this layout sees, up to Enter."""
    guest, seen, prefixed = Layout(name), [], False
    while select.select([port], [], [], PATIENCE_S)[0]:
        byte = port.read(1)[0]
        if byte == ENTER | 0x80:
            return seen
        if byte != 0xe0:
            code = {0x38: ALTGR}[byte & 0x7f] if prefixed else byte & 0x7f
            symbol = guest.key(code, byte < 0x80)
            if byte < 0x80 and code in KEYS:
                seen.append(symbol)
        prefixed = byte == 0xe0
    sys.exit(f"FAIL: no Enter after {len(seen)} keys")


def compare(what, expected, seen):
    if seen != expected or not expected:
        sys.exit(f"FAIL: {what}\ntyped {expected}\nseen  {seen}")
    print(f"ok: {what}: {len(seen)} keys")


def browser_start(directory, stack):
    options = webdriver.ChromeOptions()
    for option in ("--headless", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage",
                   "--disable-background-networking", "--disable-component-update",
                   "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
                   f"--user-data-dir={directory}/browser"):
        options.add_argument(option)
    driver = webdriver.Chrome(service=Service("/usr/bin/chromedriver"), options=options)
    stack.callback(driver.quit)
    driver.set_script_timeout(PATIENCE_S)
    return driver


class Files(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *arguments):
        pass


def main(stack):
    directory = stack.enter_context(tempfile.TemporaryDirectory())
    port = display_start(f"{directory}/display", stack)
    listener = socket.create_server(("127.0.0.1", 0))
    files = http.server.ThreadingHTTPServer(("127.0.0.1", 0),
                                            functools.partial(Files, directory=NOVNC))
    for job in files.serve_forever, functools.partial(relay, listener, f"{directory}/display"):
        threading.Thread(target=job, daemon=True).start()
    driver = browser_start(directory, stack)
    driver.get(f"http://127.0.0.1:{files.server_port}/core/")
    driver.execute_async_script(CONNECT, listener.getsockname()[1])
    for name in "de", "fr", "ch":
        compare(f"{name}, scan codes", type_all(driver, name), guest_read(port, name))
    driver.execute_script("rfb._qemuExtKeyEventSupported = false")
    for name in "de", "fr", "ch":
        compare(f"{name}, characters for a US guest",
                [symbol for symbol in type_all(driver, name) if 0x20 < symbol < 0x7f],
                guest_read(port, "us"))


if __name__ == "__main__":
    with contextlib.ExitStack() as cleanup:
        main(cleanup)
