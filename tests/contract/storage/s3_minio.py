# SPDX-License-Identifier: GPL-2.0-or-later
"""A real S3 server for a test, with its data in a temporary directory."""
import os
import shutil
import socket
import subprocess
import tempfile
import time

from s3_client import ACCESS_KEY, SECRET_KEY, Bucket

NEEDS = ("needs MinIO's `minio` and `mc` in PATH, which Debian lacks: "
         "micromamba create -p DIR -c conda-forge minio-server minio-client")


def is_installed():
    """Another `mc` is the Midnight Commander."""
    server, client = shutil.which("minio"), shutil.which("mc")
    return bool(server and client) and os.path.dirname(server) == os.path.dirname(client)


class Minio:
    region, page_size = "eu-test-1", 1000

    def __init__(self, address=("127.0.0.1", 0)):
        with socket.create_server(address) as probe:
            self.host = "%s:%d" % probe.getsockname()
        self.directory = tempfile.mkdtemp(prefix="minio-")
        self.process = subprocess.Popen(
            ["minio", "server", "--quiet", "--address", self.host, f"{self.directory}/data"],
            env={"PATH": os.environ["PATH"], "HOME": self.directory, "MINIO_UPDATE": "off",
                 "MINIO_BROWSER": "off", "MINIO_SITE_REGION": self.region,
                 "MINIO_DOMAIN": "localhost", "MINIO_ROOT_USER": ACCESS_KEY,
                 "MINIO_ROOT_PASSWORD": SECRET_KEY})
        while not self.is_ready():
            assert self.process.poll() is None, "minio has ended"
            time.sleep(0.2)

    def is_ready(self):
        try:
            return Bucket(self, "absent").ask("GET")[0] == 404
        except ConnectionError:
            return False

    def reset(self):
        """A real server has no injected faults."""

    def now(self):
        return time.time()

    def wait_until(self, moment):
        time.sleep(max(0, moment - time.time()))

    def close(self):
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.directory)
