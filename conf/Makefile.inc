# SPDX-License-Identifier: GPL-2.0-or-later
bashcompletiondir = $(datadir)/bash-completion/completions
dist_bashcompletion_DATA = %D%/completion/hfimg %D%/completion/scsi3pr %D%/completion/clusterctl

systemdsystemunit_DATA = $(units_made) $(units_plain)
units_made = %D%/clusterd.service %D%/clusterd-drain.service %D%/clusterd-resume.service %D%/holdfast-csvd.service %D%/holdfast-vms.service \
	%D%/holdfast-appliance.service %D%/holdfast-devices.service %D%/holdfast-probes@.service \
	%D%/holdfast-ups-shutdown.service %D%/holdfast-ups-start.service \
	%D%/holdfast-resource@.service %D%/holdfast-metrics@.service %D%/holdfast-console.service %D%/holdfast-console-keys.service
units_plain = %D%/holdfast.slice %D%/holdfast-probes.socket %D%/holdfast-metrics.socket %D%/holdfast-console-keys.path \
	%D%/holdfast-console-admin@.service
EXTRA_DIST += $(units_plain) $(units_made:=.in) %D%/holdfast.tmpfiles %D%/clusterd.init
wdmddir = $(sysconfdir)/wdmd.d
wdmd_SCRIPTS = %D%/wdmd/holdfast
EXTRA_DIST += $(wdmd_SCRIPTS:=.in)
CLEANFILES += $(units_made) $(wdmd_SCRIPTS)
$(units_made) $(wdmd_SCRIPTS): %: %.in Makefile
	$(AM_V_GEN)$(MKDIR_P) $(@D) && sed 's|@sbindir[@]|$(sbindir)|g; s|@pkglibexecdir[@]|$(pkglibexecdir)|g' $(srcdir)/$@.in >$@

# Settings that keep the host's services away from VMs' disks (holdfast-host(8)).
dist_sbin_SCRIPTS = %D%/holdfast-host
dist_pkglibexec_SCRIPTS = %D%/build-appliance %D%/certbot-deploy %D%/drain-node %D%/share-mount %D%/support-report %D%/ups-hook %D%/vms-cgroup
dist_pkglibexec_SCRIPTS += %D%/console-keys clusterd/import/vm-adapt
udevrulesdir = $(prefix)/lib/udev/rules.d
dist_udevrules_DATA = %D%/udev/11-holdfast.rules %D%/udev/61-holdfast.rules
networkddir = $(systemdsystemunitdir:/system=)/network
dist_networkd_DATA = %D%/network/05-holdfast.network
networkmanagerdir = $(prefix)/lib/NetworkManager/conf.d
dist_networkmanager_DATA = %D%/network/holdfast.conf
multipathconfdir = $(sysconfdir)/multipath/conf.d
dist_multipathconf_DATA = %D%/multipath/holdfast.conf
corosyncunitdir = $(systemdsystemunitdir)/corosync.service.d
dist_corosyncunit_DATA = %D%/systemd/holdfast.conf
storageunitdir = $(systemdsystemunitdir)/clusterstorage-.mount.d
dist_storageunit_DATA = %D%/systemd/clusterstorage.conf
sanlockunitdir = $(systemdsystemunitdir)/sanlock.service.d
dist_sanlockunit_DATA = %D%/systemd/sanlock.conf
wdmdunitdir = $(systemdsystemunitdir)/wdmd.service.d
dist_wdmdunit_DATA = %D%/systemd/wdmd.conf
iscsiunitdir = $(systemdsystemunitdir)/open-iscsi.service.d
dist_iscsiunit_DATA = %D%/systemd/open-iscsi.conf
needrestartdir = $(sysconfdir)/needrestart/conf.d
dist_needrestart_DATA = %D%/needrestart/holdfast.conf
pacemakerunitdir = $(systemdsystemunitdir)/pacemaker.service.d
dist_pacemakerunit_DATA = %D%/systemd/pacemaker.conf

# systemd-tmpfiles reads this directory; the init script is an example for machines without systemd.
tmpfilesdir = $(prefix)/lib/tmpfiles.d
examplesdir = $(docdir)/examples
examples_DATA = %D%/clusterd.init
install-data-hook:
	$(MKDIR_P) '$(DESTDIR)$(tmpfilesdir)'
	$(INSTALL_DATA) $(srcdir)/conf/holdfast.tmpfiles '$(DESTDIR)$(tmpfilesdir)/holdfast.conf'
uninstall-hook:
	rm -f '$(DESTDIR)$(tmpfilesdir)/holdfast.conf'
