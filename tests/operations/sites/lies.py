# SPDX-License-Identifier: GPL-2.0-or-later
"""A paired site that sends what Holdfast never would. The replica must outlast each lie."""
import json

from sites.relay import Relay
from sites.replicas import replicated
from sites.world import DR, MAIN, Guest


def changed(**fields):
    return lambda record, to: to.send(record._replace(**fields))


def saying(**members):
    return lambda record, to: to.send(record.with_members(**members))


def truncated(record, to):
    to.send(bytes(record._replace(payload=b"x" * record.length))[:-100])
    raise ConnectionError


def with_disks(**members):
    return lambda record, to: to.send(record.with_members(
        disks=[{**disk, **members} for disk in json.loads(record.payload)["disks"]]))


def lies_of(relay):
    """The step, the lie, and the words of its refusal."""
    old = dict(relay.last)
    return [
        ("hello", saying(lineage=1), "older lineage"),
        ("hello", saying(version=99), "protocol version"),
        ("hello", saying(name="native"), "has another VM or replica named native"),
        ("hello", saying(name="../vol1"), "a VM's name"),
        ("hello", saying(uuid="11111111-1111-4111-8111-111111111111"), "has another VM or replica"),
        ("start", lambda _, to: to.send(old["start"]), "replayed an earlier connection"),
        ("manifest", with_disks(size=1 << 60), "disks is not valid"),
        ("manifest", lambda _, to: to.send(old["start"].with_members(do="claim")),
         "unexpected message"),
        ("write", changed(offset=1 << 40), "outside disk"),
        ("write", changed(disk=77), "outside disk 77"),
        ("write", changed(kind=99), "damaged record"),
        ("write", lambda _, to: to.tls.sendall(b"\xff" * 100), "damaged data"),
        ("ack", changed(offset=1000), "unexpected record"),
        ("write", truncated, "has ended"),
        ("commit", lambda record, to: to.send(b"".join(map(bytes, (record, old["write"], record)))),
         "replayed or skipped a cut"),
        ("hash reply", changed(offset=1 << 40), "unexpected record"),
    ]


def lying_peer(c):
    with Relay(c) as relay:
        g, native = replicated(c, "liar", "raw,size=8M vhdx,size=8M,thin"), Guest(c, "native")
        c.do(MAIN, "replica failover liar")
        g.site, kept = DR, native.write(10)
        g.replicated()
        for step, lie, words in lies_of(relay):
            safe = g.acknowledged()
            g.replicated()
            with relay.one_connection(step, lie):
                text = c.until(lambda: "" if relay.rules else c.replica(DR, g.name)["text"],
                               lambda text, words=words: words in text)
                print(f"   {step}: {text}")
                assert g.tested(MAIN) >= safe
        assert native.holds() == kept
    g.remove()
    native.remove()
