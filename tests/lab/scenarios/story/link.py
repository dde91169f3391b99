# SPDX-License-Identifier: GPL-2.0-or-later
"""Sizes the guests' load by what TLS carries between two nodes of this lab.

A live migration converges only if the guest dirties memory much more slowly than the link carries
it. Emulated nodes encrypt in software, and slow down further once guests run beside them.
"""
from .tools import claim, together

SECONDS = 4
PORT = 7399
SHARE = 50  # a guest dirties at most this fraction of what the idle link carries
SWAP_BYTES = 2 * 4096
TLS = "/var/lib/holdfast/tls/migration"


def load_for(bytes_per_second):
    """(page swaps per stamp, milliseconds between stamps)"""
    swaps_per_second = bytes_per_second / SHARE / SWAP_BYTES
    swaps = min(4, max(1, int(swaps_per_second / 10)))
    return swaps, min(400, max(100, round(1000 * swaps / swaps_per_second)))


def measure(story, row):
    sender, receiver = story.node_names[:2]
    address = next(m["addresses"]["cluster"] for m in story.lab.status()["machines"]
                   if m["name"] == receiver)
    receive = (f"timeout 60 socat -u OPENSSL-LISTEN:{PORT},reuseaddr,cert={TLS}.pem,key={TLS}.key,"
               f"verify=0 SYSTEM:'timeout {SECONDS} cat | wc -c > /run/link-bytes';"
               " until [ -s /run/link-bytes ]; do sleep 0.2; done; cat /run/link-bytes")
    send = (f"timeout 60 socat -u /dev/zero OPENSSL:{address}:{PORT},verify=0,retry=50,"
            "interval=0.5")
    got, _ = together(lambda: story.lab.shell(receiver, receive, check=False),
                      lambda: story.lab.shell(sender, send, check=False))
    claim(got.out.strip().isdigit() and int(got.out) > 0, f"the link carried nothing: {got.said()}")
    rate = int(got.out) / SECONDS
    story.swaps, story.stamp_ms = load_for(rate)
    row["measured"]["TLS between two nodes"] = f"{rate / 1e6:.1f} MB/s"
    row["verified"].append(f"each guest dirties {2 * story.swaps} pages every {story.stamp_ms} ms")
