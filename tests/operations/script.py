# SPDX-License-Identifier: GPL-2.0-or-later
"""Scripts: one step per line, "VERB KEY=VALUE...". Lines that start with # are comments."""


class Step:
    """Arguments read as attributes; an absent argument is None."""

    def __init__(self, verb, **arguments):
        self.verb, self.arguments = verb, arguments

    def __getattr__(self, key):
        return self.arguments.get(key)

    def __str__(self):
        return " ".join([self.verb, *(f"{k}={v}" for k, v in self.arguments.items())])

    def without(self, key):
        return Step(self.verb, **{k: v for k, v in self.arguments.items() if k != key})


def parse(text):
    steps = []
    for words in (line.split() for line in text.splitlines()):
        if words and not words[0].startswith("#"):
            pairs = (word.split("=", 1) for word in words[1:])
            steps.append(Step(words[0], **{k: int(v) if v.isdigit() else v for k, v in pairs}))
    return steps


def render(steps, comment):
    return "".join(f"{line}\n" for line in (*(f"# {c}" for c in comment.splitlines()), *steps))
