# SPDX-License-Identifier: GPL-2.0-or-later
"""restic and borg for bench/backup: encrypted, and otherwise with their default settings."""
import os
import subprocess
import time
from pathlib import Path


class Peer:
    """A new repository in the directory. borg gets the hash that is faster on this CPU."""

    def __init__(self, name: str, directory: Path) -> None:
        self.name, self.directory, self.archives = name, directory, 0
        directory.mkdir()
        self.environment = os.environ | {
            "RESTIC_REPOSITORY": f"{directory}/repository", "RESTIC_PASSWORD": "bench",
            "RESTIC_CACHE_DIR": f"{directory}/cache", "TMPDIR": str(directory),
            "BORG_REPO": f"{directory}/repository", "BORG_PASSPHRASE": "bench",
            "BORG_BASE_DIR": f"{directory}/cache"}
        sha = "sha_ni" in Path("/proc/cpuinfo").read_text("ascii")
        self.run(directory, restic="init", borg=f"init -e repokey{'' if sha else '-blake2'}")

    def run(self, directory: Path, **lines: str) -> None:
        done = subprocess.run([self.name, *lines[self.name].split()], cwd=directory, text=True,
                              env=self.environment, capture_output=True, check=False)
        if done.returncode:
            raise RuntimeError(f"{self.name} {lines[self.name]}: {done.stderr}")

    def backup(self, image: Path) -> float:
        """A guest's writes need not change the image's time, so the peer must not go by that."""
        self.archives += 1
        since = time.monotonic()
        self.run(image.parent, restic=f"backup --quiet --force {image.name}",
                 borg=f"create --files-cache disabled ::{self.archives} {image.name}")
        return time.monotonic() - since

    def restore(self, image: Path) -> float:
        """Until the image is durable."""
        since = time.monotonic()
        self.run(image.parent, restic="restore latest --target .",
                 borg=f"extract --noflags --noacls --noxattrs ::{self.archives}")
        with image.open("rb") as file:
            os.fsync(file)
        return time.monotonic() - since
