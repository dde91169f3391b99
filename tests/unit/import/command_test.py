#!/usr/bin/python3 -B
# SPDX-License-Identifier: GPL-2.0-or-later
"""The order of an import's steps, and the spellings and encodings that clusterctl accepts."""
import gzip
import json
import os
import re
import shutil

from harness import BUILD, ImportCase, content, main, write

A = content(1)


class Steps(ImportCase):
    def setUp(self):
        super().setUp()
        write("a.raw", A)

    def replace_copier(self, script):
        os.mkdir("bin")
        os.symlink(BUILD / "clusterd/import/vm-describe", "bin/vm-describe")
        os.chmod(write("bin/vm-disk-copy", f"#!/bin/sh\n{script}\n"), 0o755)
        self.env["HOLDFAST_LIBEXEC_DIR"] = os.path.abspath("bin")

    def during_the_copy(self, action):
        """A wrapper that runs a shell command once the copier has written; $$ is clusterctl."""
        return ("sh", "-c", f'(until [ -s {self.volume}/a.img.import-?????? ]; do kill -0 $$ || '
                f'exit; sleep 0.02; done; {action}) & exec "$@"', "sh")

    def test_options_are_checked_before_the_copy(self):
        self.replace_copier("echo copied >&2")
        for pattern, *options in (("mac", "--net", "br0,mac=x"), ("memory", "--memory", "1M"),
                                  ("cpus", "--cpus", "0"), ("priority", "--priority", "top"),
                                  ("firmware", "--firmware", "efi"), ("name", "--name", "a b"),
                                  ("No such file", "--cloud-init", "missing"),
                                  ("requires --cloud-init", "--network-config", "a.raw"),
                                  ("scratch", "--scratch", "missing")):
            self.refuses(pattern, "a.raw", *options)
            self.assertNotIn("copied", self.said)
            self.refuses(pattern, "a.raw", *options, "--plan")
        self.answer("vm-check", ok=False, code="ENODEV", error="there is no bridge")
        self.refuses("no bridge", "a.raw")
        self.assertNotIn("copied", self.said)
        self.volume_blocks(0, mounted=False)
        self.refuses("not available", "a.raw")
        self.assertNotIn("copied", self.said)
        self.answer("status", quorate=False)
        self.refuses("no quorum", "a.raw")
        self.assertNotIn("copied", self.said)

    def test_plan_writes_nothing_and_needs_no_daemon(self):
        del self.env["MOCK_CLUSTERD"]
        self.assertEqual(self.attempt(write("a.raw.gz", gzip.compress(A)), "--plan", "--json"), 0)
        self.assertEqual(json.loads(self.said)["disks"][0]["target"], "v/a.img")
        self.assertEqual(os.listdir(self.volume), [])

    def test_older_daemon(self):
        self.answer("vm-check", ok=False, code="ENOSYS", error="unknown verb")
        self.imports("a.raw", disks=[A])

    def test_interruption_leaves_nothing(self):
        self.replace_copier('echo data > "$2"; exec sleep 60')
        self.assertEqual(self.attempt(write("a.raw.gz", gzip.compress(A)),
                                      wrapper=self.during_the_copy("kill -TERM $$")), 1)
        self.assertIn("interrupted", self.said)
        self.assertNotIn("vm-create", self.requests)
        self.assertEqual(os.listdir(self.volume), [])

    def test_refused_vm_leaves_nothing(self):
        self.answer("vm-create", ok=False, code="EEXIST", error="exists")
        self.assertEqual(self.attempt("a.raw", "--cloud-init", write("user-data", "#x\n")), 1)
        self.assertEqual(os.listdir(self.volume), [])

    def test_file_that_appears_meanwhile_is_kept(self):
        target = self.volume / "a.img"
        self.replace_copier(f'echo data > "$2"; until [ -s {target} ]; do sleep 0.02; done; '
                            'printf "{}"')
        self.assertEqual(
            self.attempt("a.raw", wrapper=self.during_the_copy(f"echo theirs > {target}")), 1)
        self.assertEqual([f.read_text() for f in self.volume.iterdir()], ["theirs\n"])

    def test_sync_precedes_the_request(self):
        if not shutil.which("strace"):
            self.skipTest("strace is missing")
        self.env["ASAN_OPTIONS"] = "detect_leaks=0"  # LeakSanitizer does not run under ptrace
        strace = ("strace", "-fy", "-o", "trace", "-e", "trace=fsync,renameat2,write")
        self.assertEqual(self.attempt("a.raw", wrapper=strace), 0, self.said)
        with open("trace") as trace:
            self.assertRegex(trace.read(), r"(?s)fsync\(\d+<[^>]*a\.img\.import-.*renameat2"
                                           r".*fsync\(\d+<[^>]*/v>.*vm-create")

    def test_cloud_init_becomes_utf8(self):
        for encoding in "utf-16", "utf-8-sig", "utf-16-be":
            write("user-data", "#cloud-config\r\nfqdn: büro\r\n", encoding)
            self.imports("a.raw", "--cloud-init", "user-data")
            self.assertIn("\0#cloud-config\nfqdn: büro\n\0".encode(),
                          (self.volume / "a-seed.img").read_bytes())
        packed = gzip.compress(b"#cloud-config\r\n")
        self.imports("a.raw", "--cloud-init", write("user-data", packed))
        self.assertIn(packed, (self.volume / "a-seed.img").read_bytes())


class Spellings(ImportCase):
    def sends(self, *argv):
        self.assertEqual(self.ctl(*argv), 0, self.said)
        return [r for r in self.requests.values() if r["do"] != "status"][-1]

    def options(self, verb):
        """{option: syntax} of the verb's usage line."""
        self.ctl("vm", verb, "--usage")
        return dict(re.findall(r"[\[|](--[a-z-]+) ?([^\]\[]*)", self.said.splitlines()[2]))

    def test_import_takes_every_option_of_set(self):
        about_an_existing_vm = {"--revert", "--if-unchanged"}
        options = self.options("set")
        self.assertGreater(len(options), 50)
        for option in options.keys() - about_an_existing_vm:
            self.ctl("vm", "import", option, *(["x"] if options[option][:1] not in "|" else []))
            self.assertIn("an argument is missing", self.said, option)

    def test_import_sends_what_set_sends(self):
        write("a.raw", A)
        argv = ("--os", "linux", "--tpm", "on", "--secure-boot", "off", "--clock", "utc", "--cpus",
                "4", "--sockets", "2", "--threads", "2", "--serial-number", "S", "--nested", "on",
                "--boot-order", "cd1", "--cpus-limit", "8", "--memory-limit", "4G", "--tags", "a")
        expected = {**self.sends("vm", "set", "a", *argv), "do": None}
        for request in (self.imports("a.raw", *argv),
                        self.sends("vm", "import", "v/a.raw", "--volume", "v", "--name", "a",
                                   "--background", *argv)):
            self.assertEqual({key: request[key] for key in expected} | {"do": None}, expected)
        r = self.sends("vm", "import", "a.raw", "--volume", "v", "--name", "b", "--os", "linux",
                       "--cdrom", "v/a.iso", "--drive", "2")
        self.assertEqual(r["disks"][1]["slot"], 2)

    def test_values(self):
        r = self.sends("vm", "set", "a", "--memory", "4gb", "--display", "--timeout", "5m",
                       "--heartbeat", "1m30s", "--memory-min", "0.5Gi")
        self.assertEqual((r["memory_mib"], r["display"], r["policy"]),
                         (4096, True, {"heartbeat_s": 90, "memory_min_mib": 512}))
        r = self.sends("vm", "disk", "limit", "a", "v/a.img", "--iops", "100K", "--mbps", "1Gbit/s")
        self.assertEqual((r["iops"], r["mbps"]), (100000, 125))
        r = self.sends("cluster", "set", "--takeover-ms", "30s", "--balance-busy", "20%")
        self.assertEqual(r["sets"], {"takeover-ms": 30000, "balance-busy": 20})

    def test_text_files(self):
        vm = {"name": "a", "memory_mib": "1.5G", "cpus": 1, "kernel": "/k",
              "nets": [{"switch": "br0", "mac": "00155D010203"}],
              "policy": {"restart_wait_s": "2m"}}
        config = json.dumps({"format": "holdfast-config", "version": 1, "cluster": {"name": "c"},
                             "vms": [vm]}, indent=1).replace("\n", "\r\n")
        for encoding in "utf-8", "utf-8-sig", "utf-16":
            write("secret", "password=pä ss\r\n\r\n", encoding)
            r = self.sends("fence", "device", "add", "b", "--agent", "fence_x", "--node", "n",
                           "--secret-file", "secret")
            self.assertEqual(r["secrets"], {"password": "pä ss"})
            self.assertEqual(self.ctl("config", "check", write("c.json", config, encoding)), 0,
                             self.said)

    def test_doubtful_secret_gets_a_warning(self) -> None:
        for value, warning in (("planted secret ", "ends with white space"),
                               ('"planted secret"', "is in quotes"),
                               ("planted secret # old", "has a comment"), ("planted 's#1'", "")):
            write("word", value + "\r\n")
            write("pairs", f"# a 'comment' \npassword={value}\n")
            for place, *argv in (
                    ("pairs:2", "fence", "device", "add", "b", "--agent", "fence_x", "--node", "n",
                     "--secret-file", "pairs"),
                    ("word:1", "share", "add", "a", "--source", "//nas/a", "--user", "u",
                     "--password-file", "word"),
                    ("word:1", "backup", "out", "--passphrase-file", "word")):
                self.ctl(*argv)
                self.assertEqual(re.findall("warning: (.*), which", self.said),
                                 [f"{place} {warning}"] if warning else [], argv)
                self.assertNotIn("planted", self.said)
                if argv[0] != "backup":
                    self.assertIn(json.dumps(value), json.dumps(self.requests))

    def test_recipient_from_standard_input(self) -> None:
        write("to", "mail:ops@example.org \t\r\n", "utf-8-sig")
        self.ctl("notify", "add", "-", wrapper=("sh", "-c", 'exec "$@" < to', "sh"))
        self.assertEqual(self.requests["notify-add"]["to"], "mail:ops@example.org")

    def test_request_that_is_not_utf8(self) -> None:
        write("to", "mail:ops@example.org\r\n", "utf-16")
        for to in "-", b"mail:b\xfcro@example.org":
            status = self.ctl("notify", "add", to, wrapper=("sh", "-c", 'exec "$@" < to', "sh"))
            self.assertEqual((status, self.requests), (2, {}), self.said)
            self.assertIn("not UTF-8", self.said)


main()
