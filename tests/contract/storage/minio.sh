#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# The storage contract on a real S3 server.
exec "$(dirname "$0")/suite.py" --minio
