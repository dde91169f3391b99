# SPDX-License-Identifier: GPL-2.0-or-later
"""From the start of the process to the guest's init, and what the VM's processes need beside the guest's memory then."""

TITLE = "A guest of 256 MiB that is given its kernel; the default machine type, and QEMU as q35"
# Of all mappings but the guest's memory, in the process and its children.  A page that they share counts once.
PRIVATE = ("for p in $(cat pid) $(cat /proc/$(cat pid)/task/*/children); do cat /proc/$p/smaps; done |"
           " awk '/^[0-9a-f]+-/ { name = $6 } /^Size:/ { own = $2 < 262144 && name !~ /guest-memory/ }"
           " /^Pss_Dirty:/ && own { sum += $2 } END { print sum / 1024 }'")


def boot(bench, which, **machine):
    """Milliseconds until init; MiB."""
    guest = bench.guest(which, net=False, **machine)
    guest.as_created = True
    said = bench.sh(f"a=$(date +%s%N); {guest.launch()} && {{ tail --pid $(cat pid) -n +1 -F run/serial.log 2> /dev/null & }} |"
                    f" grep -aqm 1 'guest: init' || {{ cat out >&2; exit 1; }}; echo $((($(date +%s%N) - a) / 1000000)); sleep 2; {PRIVATE}",
                    seconds=900)
    guest.stop()
    return said.split()


def measure(bench):
    return bench.rows(lambda which: boot(bench, which), ("start to init", "ms", False, 0.35), ("private memory", "MiB", False, 0.15))
