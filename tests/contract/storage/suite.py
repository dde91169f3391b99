#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""protect/storage on a directory and the S3 mock, or with --minio on a real server."""
import contextlib
import sys
import unittest

import s3_minio
from contract import Case, Driver
from on_directory import Directory
from on_s3 import ObjectLock, Plain, S3Case, Versioned
from s3_faults import Faults, Offline
from s3_mock import Mock

MUTANTS = {
    760: Directory("test_power_cut"),  # a file is named before it is synced
    761: Directory("test_power_cut"),  # its directory is not synced
    762: ObjectLock("test_junk_never_replaces_a_removed_object"),  # the current version is read
    763: ObjectLock("test_junk_never_replaces_a_removed_object"),  # the original is deleted first
    764: ObjectLock("test_repair_keeps_the_only_good_version"),  # a repair checks no hash
}


def is_caught(mutant, case):
    case.mutant = mutant
    caught = bool(case.run().failures)
    print(f"planted bug {mutant}: {'caught' if caught else 'NOT CAUGHT'}")
    return caught


def main():
    real = sys.argv[1:] == ["--minio"]
    if real and not s3_minio.is_installed():
        print(f"skipped: {s3_minio.NEEDS}")
        return 77
    cases = [Plain, Versioned, ObjectLock] + ([] if real else [Directory, Faults, Offline])
    suite = unittest.TestSuite(map(unittest.defaultTestLoader.loadTestsFromTestCase, cases))
    with (contextlib.closing(s3_minio.Minio() if real else Mock()) as S3Case.server,
          contextlib.closing(Driver()) as Case.driver):
        passed = unittest.TextTestRunner(verbosity=2).run(suite).wasSuccessful()
        return int(not (passed and all(is_caught(*row) for row in MUTANTS.items())))


if __name__ == "__main__":
    sys.exit(main())
