#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Which units needrestart may restart, decided as needrestart does. A new unit is deferred unless it is named here.
set -u
conf=${top_srcdir:-../../..}/conf
ours=$(for unit in "$conf"/*.service "$conf"/*.service.in; do basename "$unit" .in; done | sed 's/@/@x/')
# shellcheck disable=SC2016,SC2086 # Perl's variables; a list
allowed=$(perl -e '
	my %nrconf = (override_rc => { qr(^dbus) => 0 });
	eval do { local (@ARGV, $/) = shift; <> };
	die $@ if $@;
	for my $unit (sort @ARGV) {
		print "$unit " unless grep { $unit =~ /$_/ && !$nrconf{override_rc}{$_} } keys %{$nrconf{override_rc}};
	}' "$conf/needrestart/holdfast.conf" $ours corosync corosync.service corosync-qnetd.service dbus.service iscsid.service \
	open-iscsi.service pacemaker.service sanlock.service wdmd.service) || exit 1
[ "$allowed" = "clusterd.service corosync-qnetd.service holdfast-console-keys.service holdfast-console.service \
holdfast-metrics@x.service iscsid.service " ] && exit
echo "needrestart may restart: $allowed"
exit 1
