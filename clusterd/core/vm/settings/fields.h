/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The settings of a VM, its disks and its NICs, one row each. See field.h for the attributes.
 *
 *   X(tag, member, type, key, option, syntax, group, label, help, attributes...)
 *   PART(tag, member, type, key, group, label, help, attributes...)   has no option of its own
 *
 * Tags rise within a list. A tag and its default are part of the stored format: never change or
 * reuse them. Rows with the same `bit` are set together.
 */
#ifndef CLUSTERD_CORE_VM_SETTINGS_FIELDS_H
#define CLUSTERD_CORE_VM_SETTINGS_FIELDS_H

/* clang-format off */

#define CORE_WINDOWS_VERSIONS "windows-10|windows-11|windows-server-2016|windows-server-2019|" \
  "windows-server-2022|windows-server-2025"
#define CORE_OS_CHOICES "none|linux|windows|bsd|other|" CORE_WINDOWS_VERSIONS
#define CORE_OS_SYNTAX "windows|" CORE_WINDOWS_VERSIONS "|linux|bsd|other|none"

/* struct core_vm_policy */
#define CORE_POLICY_FIELDS(X, PART) \
X(1, priority, CHOICE, "priority", "priority", "high|medium|low|none", "Availability", "Priority", \
  "Restart order after a failure; none: no automatic restart", \
  .bit = CORE_SET_PRIORITY, .choices = "none|low|medium|high", .value = CORE_PRIORITY_MEDIUM, \
  .common = true) \
X(2, preferred, NODE_LIST, "preferred", "preferred", "N1,N2|none", "Placement", "Preferred nodes", \
  "Nodes to start the VM on, best first", .bit = CORE_SET_PREFERRED, .unset = "none", \
  .control = "node-order", .common = true) \
X(3, possible, NODE_SET, "possible", "possible", "N1,N2|any", "Placement", "Possible nodes", \
  "The only nodes that may run the VM", .bit = CORE_SET_POSSIBLE, .unset = "any", .common = true) \
X(4, apart, NAME, "anti_affinity", "anti-affinity", "GROUP[,hard]|none", "Placement", \
  "Anti-affinity group", "Keep the VMs of this group on different nodes", \
  .bit = CORE_SET_APART, .unset = "none", .nullable = true, \
  .control = "anti-affinity-group", .common = true) \
PART(5, apart_hard, BOOL, "anti_affinity_hard", "Placement", "Hard anti-affinity", \
  "Leave the VM stopped rather than share a node with its group", .bit = CORE_SET_APART, \
  .common = true) \
X(6, failover_limit, NUMBER, "failover_limit", "failover-limit", "N|auto[/PERIOD]", \
  "Availability", "Failover limit", "Failures within the period before restarts end", \
  .bit = CORE_SET_LIMIT, .max = CORE_LIMIT_MAX, .value = CORE_LIMIT_AUTO, .unset = "auto", \
  .nullable = true) \
PART(7, failover_period_s, NUMBER, "failover_period_s", "Availability", "Failover period", \
  "Period in which failures are counted", \
  .bit = CORE_SET_LIMIT, .unit = "s", .min = 1, .max = CORE_PERIOD_MAX_S, .value = CORE_PERIOD_S) \
X(8, failback, FAILBACK, "failback", "failback", "never|immediate|HH-HH", "Availability", \
  "Failback", "When the VM returns to its node: never, immediate or UTC hours (22-05)", \
  .bit = CORE_SET_FAILBACK, .control = "failback", .common = true) \
X(9, restart_wait_s, NUMBER, "restart_wait_s", "restart-wait", "TIME", "Availability", \
  "Restart wait", "How long VMs of lower priority wait for this VM", \
  .bit = CORE_SET_RESTART_WAIT, .unit = "s", .max = CORE_RESTART_WAIT_MAX_S, \
  .value = CORE_RESTART_WAIT_S) \
X(10, drain, CHOICE, "drain", "drain", "live|quick|shutdown", "Migration", "Last drain step", \
  "The most disruptive method that a drain may use", \
  .bit = CORE_SET_DRAIN, .choices = "live|||quick|shutdown", .value = CORE_RUNG_QUICK) \
X(11, max_pause_ms, NUMBER, "max_pause_ms", "max-pause", "TIME", "Migration", "Maximum downtime", \
  "Longest pause of a live migration during a drain", \
  .bit = CORE_SET_MAX_PAUSE, .unit = "ms", .max = CORE_MAX_PAUSE_MAX_MS, \
  .value = CORE_MAX_PAUSE_MS) \
X(12, isolation_s, NUMBER, "isolation_s", "isolation", "TIME", "Availability", "Isolation time", \
  "How long the VM stays on an isolated node while clients reach it", \
  .bit = CORE_SET_ISOLATION, .level = CORE_LEVEL_R2, .unit = "s", .max = CORE_ISOLATION_MAX_S, \
  .value = CORE_ISOLATION_S) \
X(13, manager, CHOICE, "managed_by", "managed-by", "cluster|pacemaker", "Availability", \
  "Managed by", "What places and restarts the VM", \
  .bit = CORE_SET_MANAGER, .level = CORE_LEVEL_R2, .choices = "cluster|pacemaker") \
X(14, together, NAME, "affinity", "affinity", "GROUP|none", "Placement", "Affinity group", \
  "Prefer one node for the VMs of this group", \
  .bit = CORE_SET_TOGETHER, .level = CORE_LEVEL_R2, .unset = "none", .nullable = true, \
  .control = "affinity-group", .common = true) \
X(15, agent, BOOL, "guest_agent", "guest-agent", "on|off", "Guest", "Guest agent", \
  "Provide a port for the QEMU guest agent", \
  .bit = CORE_SET_AGENT, .level = CORE_LEVEL_R2, .applies = CORE_AT_RESTART, .common = true) \
X(16, cpu, CHOICE, "cpu", "cpu", "cluster|x86-64-v2|x86-64-v3|host", "Hardware", "CPU model", \
  "CPU features that the guest sees", .bit = CORE_SET_CPU, .level = CORE_LEVEL_R2, \
  .choices = "cluster|x86-64-v2|x86-64-v3|host", .applies = CORE_AT_RESTART) \
X(17, memory_min_mib, NUMBER, "memory_min_mib", "memory-min", "SIZE|none", "Dynamic memory", \
  "Minimum memory", "Lower limit of dynamic memory", \
  .bit = CORE_SET_MEMORY_MIN, .level = CORE_LEVEL_R2, .unit = "MiB", \
  .min = CORE_MEMORY_MIB_MIN, .max = CORE_MEMORY_MIB_MAX, .unset = "none", .nullable = true, \
  .common = true) \
X(18, memory_max_mib, NUMBER, "memory_max_mib", "memory-max", "SIZE|none", "Dynamic memory", \
  "Maximum memory", "Upper limit of dynamic memory", \
  .bit = CORE_SET_MEMORY_MAX, .level = CORE_LEVEL_R2, .unit = "MiB", \
  .min = CORE_MEMORY_MIB_MIN, .max = CORE_MEMORY_MIB_MAX, .unset = "none", .nullable = true, \
  .applies = CORE_AT_RESTART, .common = true) \
X(19, memory_buffer, NUMBER, "memory_buffer", "memory-buffer", "N%", "Dynamic memory", \
  "Memory buffer", "Extra memory granted above the guest's demand", \
  .bit = CORE_SET_MEMORY_BUFFER, .level = CORE_LEVEL_R2, .unit = "%", \
  .max = CORE_MEMORY_BUFFER_MAX, .value = CORE_MEMORY_BUFFER) \
X(20, memory_weight, NUMBER, "memory_weight", "memory-weight", "N", "Dynamic memory", \
  "Memory weight", "VMs with a higher weight get scarce memory first", \
  .bit = CORE_SET_MEMORY_WEIGHT, .level = CORE_LEVEL_R2, .max = CORE_MEMORY_WEIGHT_MAX, \
  .value = CORE_MEMORY_WEIGHT) \
X(21, on_panic, CHOICE, "on_panic", "on-panic", "restart|stop|pause", "Guest", "On panic", \
  "Action after a kernel panic in the guest", \
  .bit = CORE_SET_PANIC, .level = CORE_LEVEL_R2, .choices = "restart|stop|pause", .common = true) \
X(22, heartbeat_s, NUMBER, "heartbeat_s", "heartbeat", "off|TIME", "Guest", "Heartbeat timeout", \
  "Restart the VM after this long without an agent reply or I/O", \
  .bit = CORE_SET_HEARTBEAT, .level = CORE_LEVEL_R2, .unit = "s", \
  .min = CORE_HEARTBEAT_MIN_S, .max = CORE_HEARTBEAT_MAX_S, .unset = "off") \
X(23, numa, NUMBER, "numa", "numa", "N|auto", "Hardware", "NUMA nodes", \
  "NUMA nodes that the guest sees", .bit = CORE_SET_NUMA, .level = CORE_LEVEL_R2, \
  .min = 1, .max = CORE_NUMA_MAX, .unset = "auto", .nullable = true, .applies = CORE_AT_RESTART) \
X(24, hyperv, CHOICE, "enlightenments", "enlightenments", "hyperv|none", "Hardware", \
  "Enlightenments", "Offer the Hyper-V interface, for Windows guests", .bit = CORE_SET_HYPERV, \
  .level = CORE_LEVEL_R2, .choices = "none|hyperv", .applies = CORE_AT_RESTART) \
X(25, template, BOOL, "template", "template", "on|off", "General", "Template", \
  "A template can be cloned but not started", \
  .bit = CORE_SET_TEMPLATE, .level = CORE_LEVEL_R2, .common = true) \
X(26, netboot, BOOL, "netboot", "netboot", "on|off", "Boot", "Network boot", \
  "Try PXE on the first NIC before the disks", \
  .bit = CORE_SET_NETBOOT, .level = CORE_LEVEL_R2, .applies = CORE_AT_RESTART, .common = true) \
X(27, check, UNIT, "service_check", "service-check", "UNIT|none", "Guest", "Service check", \
  "Restart the VM when this systemd unit fails in the guest", \
  .bit = CORE_SET_CHECK, .level = CORE_LEVEL_R2, .unset = "none", .nullable = true) \
X(28, scsi, CHOICE, "disk_bus", "disk-bus", "virtio|scsi|sata|nvme", "Hardware", "Disk bus", \
  "Attach the disks by virtio-blk, virtio-scsi, SATA or NVMe", .bit = CORE_SET_SCSI, \
  .level = CORE_LEVEL_R2, .choices = "virtio|scsi|sata|nvme", .applies = CORE_AT_RESTART, \
  .common = true) \
X(29, description, PROSE, "description", "description", "TEXT", "General", "Description", \
  "Notes on the VM", .bit = 1ull << 26, .level = CORE_LEVEL_R3, .nullable = true, .common = true) \
X(30, tags, TAGS, "tags", "tags", "T1,T2|none", "General", "Tags", \
  "Labels for selecting VMs", .bit = 1ull << 27, .level = CORE_LEVEL_R3, .unset = "none", \
  .control = "tags", .common = true) \
X(31, display_name, LINE, "display_name", "display-name", "TEXT", "General", "Display name", \
  "A name for people, in any script", .bit = 1ull << 28, .level = CORE_LEVEL_R3, .nullable = true, \
  .common = true) \
X(32, tolerance, CHOICE, "fault_tolerance", "fault-tolerance", "on|best-effort|off", "Availability", \
  "Fault tolerance", "Keep a standby on another node; best-effort gives it up rather than slow the guest", \
  .bit = CORE_SET_TOLERANCE, .level = CORE_LEVEL_R4, .choices = "off|on|best-effort", \
  .common = true) \
X(40, cpu_weight, NUMBER, "cpu_weight", "cpu-weight", "N", "CPU resources", "CPU weight", \
  "Each vCPU's share of busy host CPUs, relative to other VMs", .bit = CORE_SET_CPU_WEIGHT, \
  .level = CORE_LEVEL_R5, .min = 1, .max = CORE_CPU_WEIGHT_MAX, .value = CORE_CPU_WEIGHT) \
X(41, cpu_reservation, NUMBER, "cpu_reservation", "cpu-reservation", "N%|none", "CPU resources", \
  "CPU reservation", "CPU time reserved for the VM; 100% is one host CPU", \
  .bit = CORE_SET_CPU_RESERVATION, .level = CORE_LEVEL_R5, .unit = "%", .min = 1, \
  .max = CORE_CPU_PERCENT_MAX, .unset = "none", .nullable = true) \
X(42, cpu_limit, NUMBER, "cpu_limit", "cpu-limit", "N%|none", "CPU resources", "CPU limit", \
  "Maximum CPU time of all vCPUs together; 100% is one host CPU", .bit = CORE_SET_CPU_LIMIT, \
  .level = CORE_LEVEL_R5, .unit = "%", .min = CORE_CPU_LIMIT_MIN, .max = CORE_CPU_PERCENT_MAX, \
  .unset = "none", .nullable = true) \
X(43, numa_unbound, CHOICE, "numa_binding", "numa-binding", "auto|off", "CPU resources", \
  "NUMA binding", "Bind the guest's NUMA nodes to those of the host", \
  .bit = CORE_SET_NUMA_BINDING, .level = CORE_LEVEL_R5, .choices = "auto|off") \

/* struct core_vm_config */
#define CORE_VM_FIELDS(X, PART) \
X(1, memory_mib, NUMBER, "memory_mib", "memory", "SIZE", "Hardware", "Memory", \
  "Memory at startup", .required = true, \
  .bit = CORE_SET_MEMORY, .unit = "MiB", .min = CORE_MEMORY_MIB_MIN, \
  .max = CORE_MEMORY_MIB_MAX, .stored_max = 1ull << 24, .value = 256, .applies = CORE_AT_RESTART) \
X(2, cpus, NUMBER, "cpus", "cpus", "N", "Hardware", "vCPUs", "Number of virtual CPUs", .required = true, \
  .bit = CORE_SET_CPUS, .min = 1, .max = CL_VM_CPUS_MAX, .value = 1, .applies = CORE_AT_RESTART) \
X(3, kernel, PATH, "kernel", "kernel", "K|none", "Boot", "Kernel", \
  "Boot this Linux kernel directly, without firmware", \
  .bit = CORE_SET_KERNEL, .unset = "none", .applies = CORE_AT_RESTART) \
X(4, initrd, PATH, "initrd", "initrd", "I|none", "Boot", "Initrd", "Initrd for direct boot", \
  .bit = CORE_SET_INITRD, .unset = "none", .applies = CORE_AT_RESTART) \
X(5, append, TEXT, "append", "append", "S|none", "Boot", "Kernel arguments", \
  "Kernel command line for direct boot", \
  .bit = CORE_SET_APPEND, .unset = "none", .applies = CORE_AT_RESTART) \
X(6, options, BOOL, "display", "display", "", "Hardware", "Display", \
  "Provide a graphical display, keyboard and mouse", \
  .bit = CORE_SET_OPTIONS, .level = CORE_LEVEL_R2, .applies = CORE_AT_RESTART, .common = true) \
X(7, os, CHOICE, "os", "os", CORE_OS_SYNTAX, "Hardware", "Guest OS", \
  "Selects the defaults for this system", .bit = CORE_SET_OS, \
  .choices = CORE_OS_CHOICES, \
  .choice_levels = { [3] = CORE_LEVEL_R4, CORE_LEVEL_R4, CORE_LEVEL_R5, CORE_LEVEL_R5, \
		     CORE_LEVEL_R5, CORE_LEVEL_R5, CORE_LEVEL_R5, CORE_LEVEL_R5 }, \
  .level = CORE_LEVEL_R3, .applies = CORE_AT_RESTART, .common = true) \
X(8, sockets, NUMBER, "sockets", "sockets", "N|auto", "Hardware", "Sockets", \
  "CPU sockets; by default one for each NUMA node", .bit = 1u << 8, \
  .min = 1, .max = CL_VM_CPUS_MAX, .unset = "auto", \
  .level = CORE_LEVEL_R3, .applies = CORE_AT_RESTART) \
X(9, threads, NUMBER, "threads", "threads", "N|auto", "Hardware", "Threads per core", \
  "1, the default, or 2", .bit = 1u << 9, \
  .min = 1, .max = 2, .unset = "auto", \
  .level = CORE_LEVEL_R3, .applies = CORE_AT_RESTART) \
X(10, clock, CHOICE, "clock", "clock", "auto|utc|local", "Hardware", "Clock", \
  "Initial time of the real-time clock; auto is local for Windows", .bit = 1u << 10, \
  .choices = "auto|utc|local", \
  .level = CORE_LEVEL_R3, .applies = CORE_AT_RESTART) \
X(11, bios_uuid, LINE, "bios_uuid", "bios-uuid", "UUID", "Guest", "BIOS UUID", \
  "SMBIOS UUID; by default the VM's", .bit = 1u << 11, \
  .level = CORE_LEVEL_R3, .applies = CORE_AT_RESTART) \
X(12, serial_number, LINE, "serial_number", "serial-number", "TEXT", "Guest", "Serial number", \
  "SMBIOS serial number; by default the UUID", .bit = 1u << 12, \
  .level = CORE_LEVEL_R3, .applies = CORE_AT_RESTART) \
X(13, asset_tag, LINE, "asset_tag", "asset-tag", "TEXT", "Guest", "Asset tag", \
  "SMBIOS asset tag", .bit = 1u << 13, \
  .level = CORE_LEVEL_R3, .applies = CORE_AT_RESTART) \
X(14, manufacturer, LINE, "manufacturer", "manufacturer", "TEXT", "Guest", "Manufacturer", \
  "SMBIOS system manufacturer", .bit = 1u << 14, \
  .level = CORE_LEVEL_R3, .applies = CORE_AT_RESTART) \
X(15, product, LINE, "product", "product", "TEXT", "Guest", "Product name", \
  "SMBIOS product name", .bit = 1u << 15, \
  .level = CORE_LEVEL_R3, .applies = CORE_AT_RESTART) \
X(16, cd_drives, NUMBER, "cd_drives", "cd-drives", "N|auto", "Hardware", "CD drives", \
  "Number of CD drives; by default 2", .bit = 1u << 16, \
  .min = 1, .max = CORE_DRIVES_MAX, .unset = "auto", \
  .level = CORE_LEVEL_R3, .applies = CORE_AT_RESTART) \
X(17, boot_order, LINE, "boot_order", "boot-order", "LIST|auto", "Boot", "Boot order", \
  "Devices to try first, by slot, such as cd1,disk2,net", .bit = 1u << 17, .unset = "auto", \
  .level = CORE_LEVEL_R3, .applies = CORE_AT_RESTART, .control = "boot-order", .common = true) \
X(18, cpus_limit, NUMBER, "cpus_limit", "cpus-limit", "N|none", "Hardware", "vCPU hot-add limit", \
  "vCPUs can be added to the running VM up to this number", .bit = 1u << 18, \
  .min = 1, .max = CL_VM_CPUS_MAX, .unset = "none", \
  .level = CORE_LEVEL_R3, .applies = CORE_AT_RESTART) \
X(19, memory_limit_mib, NUMBER, "memory_limit_mib", "memory-limit", "SIZE|none", "Hardware", \
  "Memory hot-add limit", "Memory can be added to the running VM up to this size", \
  .bit = CORE_SET_MEMORY_LIMIT, .unit = "MiB", .min = CORE_MEMORY_MIB_MIN, \
  .max = CORE_MEMORY_MIB_MAX, .unset = "none", \
  .level = CORE_LEVEL_R3, .applies = CORE_AT_RESTART) \
PART(20, added_mib, NUMBER, NULL, "Hardware", "Added memory", "Hot-added part of the memory", \
  .bit = CORE_SET_MEMORY, .max = CORE_MEMORY_MIB_MAX, \
  .level = CORE_LEVEL_R3, .applies = CORE_AT_RESTART) \
X(21, tpm, SWITCH, "tpm", "tpm", "on|off", "Boot", "TPM", \
  "Provide a TPM 2.0; needs UEFI", .bit = 1u << 20, \
  .level = CORE_LEVEL_R3, .applies = CORE_AT_RESTART, .common = true) \
PART(22, tpm_id, NUMBER, NULL, "Boot", "TPM id", "Tells a clone's TPM from its source's", \
  .max = INT64_MAX, .level = CORE_LEVEL_R3, .applies = CORE_AT_CREATE) \
X(23, secure_boot, SWITCH, "secure_boot", "secure-boot", "on|off", "Boot", "Secure Boot", \
  "Start only signed boot loaders; needs UEFI", .bit = 1u << 21, \
  .level = CORE_LEVEL_R3, .applies = CORE_AT_RESTART, .common = true) \
X(24, nested, SWITCH, "nested", "nested", "on|off", "Hardware", "Nested virtualization", \
  "Let the guest run a hypervisor", .bit = 1u << 22, \
  .level = CORE_LEVEL_R3, .applies = CORE_AT_RESTART) \
X(25, pci, LINE, "pci", "pci", "POOLS|none", "Hardware", "PCI devices", \
  "A device from each of these pools, joined by +", .bit = CORE_SET_PCI, .unset = "none", \
  .level = CORE_LEVEL_R3, .applies = CORE_AT_RESTART, .control = "pci-pools") \
X(26, machine_type, CHOICE, "machine_type", "machine-type", "v6|v5|legacy", "Hardware", "Machine type", \
  "The virtual hardware; a new VM gets the newest", .bit = CORE_SET_MACHINE_TYPE, \
  .choices = "legacy|||||v5|v6", .choice_levels = { [6] = CORE_LEVEL_R5 }, \
  .level = CORE_LEVEL_R4, .applies = CORE_AT_RESTART) \

/* struct core_disk. The role is written as the JSON members nvram, cdrom and first. */
#define CORE_DISK_FIELDS(X, PART) \
PART(1, path, TEXT, "path", "Disks", "Path", "Image file, relative to its volume", \
  .applies = CORE_AT_CREATE) \
X(2, size_bytes, NUMBER, "size", "size", "SIZE", "Disks", "Size", \
  "Create the image with this size; 0: the image exists", \
  .unit = "bytes", .max = 1ull << 46, .stored_max = (1ull << 59) - 1, .applies = CORE_AT_CREATE) \
X(3, readonly, BOOL, "readonly", "readonly", "", "Disks", "Read-only", "Refuse guest writes", \
  .level = CORE_LEVEL_R2, .applies = CORE_AT_CREATE) \
X(4, iops, NUMBER, "iops", "iops", "N", "Disks", "IOPS limit", "Requests a second; 0: no limit", \
  .level = CORE_LEVEL_R2, .unit = "IOPS", .max = CORE_IOPS_MAX) \
X(5, mbps, NUMBER, "mbps", "mbps", "N", "Disks", "Bandwidth limit", "MB a second; 0: no limit", \
  .level = CORE_LEVEL_R2, .unit = "MB/s", .max = CORE_MBPS_MAX) \
PART(6, role, NUMBER, NULL, "Disks", "Role", "Disk, UEFI variables or CD", \
  .level = CORE_LEVEL_R2, .max = CORE_DISK_ROLES - 1, .applies = CORE_AT_CREATE) \
PART(7, id, NUMBER, NULL, "Disks", "Id", "Part of the disk's serial number", \
  .level = CORE_LEVEL_R3, .max = UINT32_MAX, .applies = CORE_AT_CREATE) \
X(8, thin, BOOL, "thin", "thin", "", "Disks", "Thin", \
  "Allocate space as the guest writes; the path must end in .vhdx", \
  .level = CORE_LEVEL_R3, .applies = CORE_AT_CREATE) \
PART(9, sealed, BOOL, "sealed", "Disks", "Sealed", "The file is the base of linked clones", \
  .level = CORE_LEVEL_R3, .applies = CORE_AT_CREATE) \
X(10, bus, CHOICE, "bus", "bus", "BUS", "Disks", "Bus", "By default the VM's disk bus", \
  .choices = "auto|virtio|scsi|sata|nvme", .level = CORE_LEVEL_R3, .applies = CORE_AT_CREATE) \
X(11, slot, NUMBER, "slot", "slot", "N", "Disks", "Slot", \
  "Position in the VM, or CD drive; by default the next", \
  .min = 1, .max = CORE_DISK_SLOTS, .level = CORE_LEVEL_R3, .applies = CORE_AT_CREATE) \
PART(12, tracked, BOOL, "tracked", "Disks", "Tracked", "Checkpoints include these UEFI variables", \
  .level = CORE_LEVEL_R3, .applies = CORE_AT_CREATE) \
X(13, sectors_512, BOOL, "sectors_512", "512e", "", "Disks", "512-byte sectors", \
  "Emulate 512-byte sectors on a volume with larger ones", \
  .level = CORE_LEVEL_R3, .applies = CORE_AT_CREATE) \
X(14, shared, BOOL, "shared", "shared", "", "Disks", "Shared", \
  "For a guest cluster: several VMs write the disk, with SCSI-3 reservations", \
  .level = CORE_LEVEL_R3, .applies = CORE_AT_CREATE) \
PART(15, virtual_bytes, NUMBER, NULL, "Disks", "Virtual size", "As measured, of an existing image", \
  .level = CORE_LEVEL_R4, .unit = "bytes", .max = 1ull << 46, .applies = CORE_AT_CREATE) \

/* struct core_net */
#define CORE_NIC_FIELDS(X, PART) \
PART(1, network, NAME, "switch", "NICs", "Network", "A network, a switch, or a bridge of the nodes", \
  .required = true, .control = "network") \
X(2, mac, MAC, "mac", "mac", "M", "NICs", "MAC address", "Generated if left out", \
  .applies = CORE_AT_RESTART) \
X(3, mtu, NUMBER, "mtu", "mtu", "N", "NICs", "MTU", "MTU announced to the guest", \
  .level = CORE_LEVEL_R2, .min = CL_MTU_MIN, .max = CL_MTU_MAX, .applies = CORE_AT_RESTART) \
X(4, queues, NUMBER, "queues", "queues", "N", "NICs", "Queues", \
  "Queue pairs; by default one for each vCPU, up to the maximum", \
  .level = CORE_LEVEL_R2, .min = 1, .max = CL_NET_QUEUES_MAX, .applies = CORE_AT_RESTART) \
X(5, model, CHOICE, "model", "model", "MODEL", "NICs", "Model", "auto is e1000e for Windows", \
  .choices = "auto|virtio|e1000e", .level = CORE_LEVEL_R3, .applies = CORE_AT_RESTART) \
X(6, slot, NUMBER, "slot", "slot", "N", "NICs", "Slot", \
  "Position in the VM; by default the next", \
  .min = 1, .max = CORE_NETS_MAX, .level = CORE_LEVEL_R3, .applies = CORE_AT_RESTART) \
X(7, vlan, NUMBER, "vlan", "vlan", "N", "NICs", "VLAN", "On a switch: the VLAN of untagged frames", \
  .min = 1, .max = CORE_VLAN_MAX, .nullable = true, .level = CORE_LEVEL_R3, .common = true) \
X(8, trunk, LINE, "trunk", "trunk", "1-4094+...", "NICs", "Trunk", \
  "On a switch: VLANs that the guest tags itself, as 10-20+30", \
  .valid = core_trunk_valid, .level = CORE_LEVEL_R3) \
X(9, link_down, CHOICE, "link", "link", "up|down", "NICs", "Link", "down unplugs the cable", \
  .choices = "up|down", .level = CORE_LEVEL_R3, .common = true) \
X(10, unprotected, CHOICE, "protected", "protected", "on|off", "NICs", "Protected", \
  "Run the VM on a node where this network works", .choices = "on|off", .level = CORE_LEVEL_R3) \
X(11, guards, LINE, "guards", "guards", "all|mac+arp+nd+dhcp+router", "NICs", "Guards", \
  "Against spoofing: all, or some of mac+arp+nd+dhcp+router", \
  .valid = core_guards_valid, .level = CORE_LEVEL_R3, .control = "flags") \
X(12, addresses, LINE, "ip", "ip", "ADDRESS/BITS+...", "NICs", "Allowed addresses", \
  "The source addresses that the arp and nd guards allow, joined by +", \
  .valid = core_prefixes_valid, .level = CORE_LEVEL_R3) \
X(13, acl, NAME, "acl", "acl", "ACL", "NICs", "ACL", "The name of an access control list", \
  .nullable = true, .level = CORE_LEVEL_R3, .control = "acl") \
X(14, max_mbit, NUMBER, "max_mbit", "max-mbit", "N", "NICs", "Maximum (Mbit/s)", \
  "Bandwidth limit in each direction", .max = CORE_MBIT_MAX, .level = CORE_LEVEL_R3) \
X(15, min_mbit, NUMBER, "min_mbit", "min-mbit", "N", "NICs", "Minimum (Mbit/s)", \
  "Outgoing bandwidth reserved on the uplink", .max = CORE_MBIT_MAX, .level = CORE_LEVEL_R3) \
X(16, mirror, CHOICE, "mirror", "mirror", "none|source|destination", "NICs", "Mirroring", \
  "A destination gets the frames of the sources on its switch and node", \
  .choices = "none|source|destination", .level = CORE_LEVEL_R3) \
X(17, vf, NAME, "vf", "vf", "POOL", "NICs", "SR-IOV pool", \
  "Pair the NIC with a virtual function from this PCI pool", \
  .nullable = true, .level = CORE_LEVEL_R3, .applies = CORE_AT_RESTART, .control = "pci-pool") \
X(18, macs, LINE, "macs", "macs", "MAC/BITS+...", "NICs", "Further MAC addresses", \
  "Addresses that the mac and arp guards also allow, as for VRRP, CARP or NLB, joined by +", \
  .valid = core_macs_valid, .level = CORE_LEVEL_R4)

/* clang-format on */

#define CORE_FIELD_SKIP(...)
#define CORE_FIELD_USAGE(tag, member, type, key, option, syntax, ...) " [--" option " " syntax "]"
#define CORE_FIELD_OPTION(tag, member, type, key, option, ...)	      option,
#define CORE_FIELD_COUNTER(tag, member, ...)			      CORE_OPTION_##member,
/* The policy's options as part of a usage line, and their number. */
#define CORE_POLICY_USAGE CORE_POLICY_FIELDS(CORE_FIELD_USAGE, CORE_FIELD_SKIP)
enum { CORE_POLICY_FIELDS(CORE_FIELD_COUNTER, CORE_FIELD_SKIP) CORE_POLICY_OPTIONS };

/* Outside the policy a BOOL is a flag. These expand their arguments only for a type with a value.
 */
#define CORE_IF_VALUE_BOOL(...)
#define CORE_IF_VALUE_SWITCH(...) __VA_ARGS__
#define CORE_IF_VALUE_NUMBER(...) __VA_ARGS__
#define CORE_IF_VALUE_CHOICE(...) __VA_ARGS__
#define CORE_IF_VALUE_MAC(...)	  __VA_ARGS__
#define CORE_IF_VALUE_NAME(...)	  __VA_ARGS__
#define CORE_IF_VALUE_TEXT(...)	  __VA_ARGS__
#define CORE_IF_VALUE_LINE(...)	  __VA_ARGS__
#define CORE_IF_VALUE_PATH(...)	  __VA_ARGS__

#define CORE_FIELD_VALUE_USAGE(tag, member, type, key, option, syntax, ...)                        \
	CORE_IF_VALUE_##type(" [--" option " " syntax "]")
#define CORE_FIELD_SUBOPTION(tag, member, type, key, option, syntax, ...)                          \
	"[," option CORE_IF_VALUE_##type("=" syntax) "]"
#define CORE_HARDWARE_USAGE CORE_VM_FIELDS(CORE_FIELD_VALUE_USAGE, CORE_FIELD_SKIP)
/* The hardware settings as the members of a request in verb_table.h. */
#define CORE_MEMBER_BOOL(syntax)   "b"
#define CORE_MEMBER_SWITCH(syntax) "b"
#define CORE_MEMBER_NUMBER(syntax) "i"
#define CORE_MEMBER_CHOICE(syntax) syntax
#define CORE_MEMBER_NAME(syntax)   "s"
#define CORE_MEMBER_TEXT(syntax)   "s"
#define CORE_MEMBER_LINE(syntax)   "s"
#define CORE_MEMBER_PATH(syntax)   "s"
#define CORE_FIELD_MEMBER(tag, member, type, key, option, syntax, ...)                             \
	" " key ":" CORE_MEMBER_##type(syntax)
#define CORE_HARDWARE_MEMBERS CORE_VM_FIELDS(CORE_FIELD_MEMBER, CORE_FIELD_SKIP)
#define CORE_DISK_USAGE                                                                            \
	"VOLUME/PATH" CORE_DISK_FIELDS(CORE_FIELD_SUBOPTION, CORE_FIELD_SKIP) "[,nvram]"
#define CORE_NIC_USAGE "NETWORK" CORE_NIC_FIELDS(CORE_FIELD_SUBOPTION, CORE_FIELD_SKIP)

#endif
