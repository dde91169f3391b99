# SPDX-License-Identifier: GPL-2.0-or-later
"""Reduces a failing script. No I/O: fails(steps) returns the steps up to the failure, or None."""

OPTIONAL = ("fault", "busy", "memory", "hold")


def related(steps):
    """The steps of the last step's VM and of its ancestors, and the steps that name no VM."""
    wanted, kept = {steps[-1].vm, steps[-1].new, steps[-1].archive}, []
    for step in reversed(steps):
        named = {step.new or step.vm, step.name} - {None}
        if named & wanted or not named:
            wanted |= {step.vm, step.archive}
            kept.insert(0, step)
    return kept


def shrink(steps, fails):
    """Tries the cheap guesses first, then removes ever smaller chunks, then single arguments."""
    tried = {tuple(map(str, steps))}

    def improved(candidate):
        nonlocal steps
        key = tuple(map(str, candidate))
        shorter = key not in tried and candidate and fails(candidate)
        tried.add(key)
        steps = shorter or steps
        return shorter

    improved(related(steps))
    for key in ("fault", "busy"):
        improved([step.without(key) for step in steps])
    for verb in dict.fromkeys(step.verb for step in steps if not step.new):
        improved([step for step in steps[:-1] if step.verb != verb] + steps[-1:])
    size = len(steps)
    while size > 1:
        size = (size + 1) // 2
        at = len(steps) - 1
        while at > 1:  # the first step creates a VM, and the last step fails
            improved(steps[:max(1, at - size)] + steps[at:])
            at = min(at - size, len(steps) - 1)
    for key in OPTIONAL:
        for at in reversed(range(len(steps))):
            improved([step.without(key) if i == at else step for i, step in enumerate(steps)])
    return steps
