# SPDX-License-Identifier: GPL-2.0-or-later
include clusterd/core/Makefile.inc
include clusterd/Makefile-daemon.inc
include clusterd/access/Makefile.inc
include clusterd/files/Makefile.inc
include clusterd/tasks/Makefile.inc
include clusterd/worker/Makefile.inc
include clusterd/import/Makefile.inc
include clusterd/ctl/import/Makefile.inc
include clusterd/history/Makefile.inc
include clusterd/network/Makefile.inc
include clusterd/protect/Makefile.inc
include clusterd/pulse/Makefile.inc
include clusterd/failover/Makefile.inc
include clusterd/health/Makefile.inc
include clusterd/connections/Makefile.inc
include clusterd/cpu/Makefile.inc
include clusterd/drill/Makefile.inc
