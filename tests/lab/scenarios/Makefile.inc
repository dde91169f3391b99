# SPDX-License-Identifier: GPL-2.0-or-later
EXTRA_DIST += %D%/survive %D%/upgrade %D%/upgrade-debian %D%/upgrade-first %D%/upgrade-second %D%/upgrade-third %D%/README.md \
	%D%/story/__init__.py %D%/story/cluster.py %D%/story/follow.py %D%/story/link.py %D%/story/follow_client.py \
	%D%/story/steps_bench.py %D%/story/steps_double.py %D%/story/steps_faults.py \
	%D%/story/steps_moves.py %D%/story/steps_setup.py %D%/story/story.py %D%/story/tools.py \
	%D%/story/firmware_guests.py %D%/story/play.py %D%/story/short.py %D%/story/verify.py
