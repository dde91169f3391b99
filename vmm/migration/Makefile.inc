# SPDX-License-Identifier: GPL-2.0-or-later
# libvmm_migration.a is pure; libvmm_migration_io.a moves the bytes and knows nothing of KVM.
noinst_LIBRARIES += libvmm_migration.a libvmm_migration_io.a
pure_archives += libvmm_migration.a
libvmm_migration_a_SOURCES = \
	%D%/stream.c %D%/stream.h \
	%D%/page_list.c %D%/page_list.h \
	%D%/precopy.c %D%/precopy.h \
	%D%/mig_machine.c %D%/mig_machine.h
libvmm_migration_io_a_SOURCES = \
	%D%/link.c %D%/file.c %D%/link.h \
	%D%/loan.c %D%/loan.h \
	%D%/send.c %D%/send.h \
	%D%/send_pages.c %D%/send_pages.h \
	%D%/recv.c %D%/recv.h \
	%D%/memfd.c %D%/memfd.h \
	%D%/outline.c %D%/outline.h \
	%D%/demand.c %D%/demand.h \
	%D%/throttle.c %D%/throttle.h \
	%D%/explain.c %D%/explain.h
VMM_MIGRATION_LIBS = libvmm_migration_io.a libvmm_migration.a

# Needs KVM, libseccomp and the rest of the vmm.
noinst_LIBRARIES += libvmm_control.a
libvmm_control_a_SOURCES = \
	vmm/cpu/vcpu_state_kvm.c vmm/cpu/vcpu_load_kvm.c vmm/cpu/vcpu_state_kvm.h vmm/cpu/vcpu_state_int_kvm.h \
	vmm/sandbox/sandbox.c vmm/sandbox/sandbox_seccomp.c vmm/sandbox/sandbox.h vmm/sandbox/thread.h \
	vmm/migration/migrant_kvm.c vmm/migration/migrant_kvm.h \
	vmm/control/control.c vmm/control/control_verbs.c vmm/control/control_status.c \
	vmm/control/reboot.c vmm/control/reboot.h \
	vmm/control/agent.c vmm/control/agent.h vmm/control/agent_talk.c vmm/control/agent_talk.h \
	vmm/control/agent_facts.c vmm/control/agent_facts.h \
	vmm/control/control_outbound.c vmm/control/control_outbound.h vmm/control/control_close.c vmm/control/control_transfer.c vmm/control/control_precopy.c vmm/control/control_precopy.h vmm/control/control_track.c vmm/control/control_handover.c vmm/control/control_disk.c vmm/control/control_disk_verbs.c vmm/control/control_worker.c vmm/control/control_jobs.c vmm/control/control_layers.c vmm/control/control_merge.c vmm/control/control_hotplug.c vmm/control/control_keys.c vmm/control/control_sharing.c vmm/control/control_progress.c vmm/control/control_restore.c vmm/control/control.h vmm/control/control_int.h
libvmm_control_a_CFLAGS = $(AM_CFLAGS) $(JANSSON_CFLAGS) $(SECCOMP_CFLAGS)
VMM_CONTROL_LIBS = libvmm_control.a $(VMM_MIGRATION_LIBS) $(SECCOMP_LIBS)
libvmm_control_a_SOURCES += vmm/control/control_instant.c
