# SPDX-License-Identifier: GPL-2.0-or-later
# The Debian package: built, installed, upgraded, removed.
EXTRA_DIST += %D%/package.sh $(wildcard $(srcdir)/debian/*) debian/source/format
.PHONY: package-check
package-check: all
	$(srcdir)/tests/package/package.sh --packed
