// SPDX-License-Identifier: GPL-2.0-or-later
// What a new VM can be made from. A source has a label, `steps`, which are [title, fields], and create(values), which resolves once the VM exists.
// With `own`, the source brings its guest OS along.
import { ALLOW, withAllow } from "/allow.js";
import { ask } from "/api.js";
import { volumeField } from "/choices.js";
import { fileSplit } from "/control-files.js";
import { FIRMWARE } from "/devices.js";
import { GIB, IMAGES, newDisk, newDiskFields, sizeField, thinField } from "/disk-files.js";
import { fieldError } from "/form.js";
import { mib } from "/format.js";
import { isWindows, osDefaults, osField } from "/guest-os.js";
import { live } from "/live.js";
import { complete } from "/plan.js";
import { notice } from "/widgets.js";

const MEMORY = { key: "memory_mib", option: "memory", label: "Memory", unit: "MiB", type: "integer", required: true };
const CPUS = { key: "cpus", label: "vCPUs", type: "integer", min: 1, required: true };
const NETWORK = { key: "bridge", label: "Network", control: "network", optional: true, preselect: true, empty: "No NIC" };
const PRIORITY = { key: "priority", label: "Restart priority", type: "choice", choices: ["high", "medium", "low", "none"], value: "medium", advanced: true, help: "The order of restarts after a node has failed" };
const MAP = { key: "map", label: "Network map", control: "network-map", unmapped: "The network chosen above", optional: true, advanced: true, help: "For several NICs on different networks" };
export const ADAPT = { key: "adapt", label: "Adapt the guest's drivers", type: "boolean", advanced: true, help: "Needs virt-v2v on this node" };
const DISK_BUS = { key: "disk_bus", label: "Disk bus", type: "choice", optional: true, advanced: true,
  choices: [["", "One that the guest has a driver for"], ["sata", "SATA"], ["nvme", "NVMe"], ["virtio", "virtio-blk"], ["scsi", "virtio-scsi"]],
  help: "A guest that moves to SATA may need its driver enabled first: see the guide's chapter on importing" };
const DRIVERS = /virtio-win/i, MEMORY_STEP_MIB = 256;

const from = (level, spec) => () => live.status.level >= level && spec;
const inherited = (spec) => ({ ...spec, required: false, optional: true, placeholder: "as the source" });

// The system's usual size, but at most half of what the largest node has free, so that the VM can start and fail over.
function compute({ os }) {
  const usual = osDefaults(os), nodes = live.status.nodes, free = Math.max(...nodes.map((n) => n.memory_mib - n.used_mib));
  const memory = Math.min(usual.memory_mib, Math.max(1, Math.floor(free / 2 / MEMORY_STEP_MIB)) * MEMORY_STEP_MIB);
  return [{ ...MEMORY, value: memory, help: memory < usual.memory_mib && `This system usually gets ${mib(usual.memory_mib)}, but no node has more than ${mib(Math.max(0, free))} free` },
    { ...CPUS, value: Math.min(usual.cpus, Math.max(1, ...nodes.map((n) => n.cpus))) }];
}

const security = ({ os, firmware }) => firmware === "uefi" && live.status.level >= 9 && [
  { key: "tpm", label: "TPM 2.0", type: "boolean", value: osDefaults(os).secure }, { key: "secure_boot", label: "Secure Boot", type: "boolean", value: osDefaults(os).secure }];
const firmware = [({ os }) => ({ ...FIRMWARE, value: osDefaults(os).secure ? "uefi" : "bios" }), security];

const media = ({ os }) => [
  { key: "file", label: "Installation ISO", control: "file", endings: ".iso", required: true, prefers: isWindows(os) ? /^(?!.*virtio-win).*(win|server)/i : /^(?!.*win)/i },
  isWindows(os) && { key: "drivers", label: "Driver CD", control: "file", endings: ".iso", optional: true, prefers: DRIVERS,
    help: "virtio-win.iso has the faster drivers and the guest agent, to install after Setup. Setup itself needs no driver" }];

const importFile = (label, endings) => [{ key: "where", label: "Read from", type: "choice", choices: [["volume", "A file on a volume"], ["url", "An HTTP or HTTPS address"]] },
  ({ where }) => (where === "url" ? { key: "url", option: "source", label: "Address", required: true, placeholder: "https://" } : { key: "file", label, control: "file", endings, unused: true, required: true })];

// Without UEFI the cluster must not add the TPM and Secure Boot of the guest OS's defaults.
const machine = (v) => ({ name: v.name, memory_mib: v.memory_mib, cpus: v.cpus, os: v.os, firmware: v.firmware || undefined, tpm: v.tpm, secure_boot: v.secure_boot,
  nets: v.bridge ? [{ switch: v.bridge }] : [], policy: { priority: v.priority } });
const imported = (v) => ({ source: v.url || v.file, volume: v.volume, thin: v.thin, allow: withAllow(v).allow });
const cd = (file, slot) => ({ ...fileSplit(file), cdrom: true, slot });
const mapOf = ({ map, bridge }) => [map, bridge && !/(^|,)\*=/.test(map || "") && `*=${bridge}`].filter(Boolean).join(",") || undefined;

function fromOtherHypervisor(v) {
  const request = { ...machine(v), ...imported(v), adapt: v.adapt || undefined, without_memory: v.without_memory || undefined };
  request.policy.disk_bus = v.disk_bus;
  return complete("vm-import", v.map ? { ...request, nets: undefined, map: mapOf(v) } : request);
}

const CLOUD_INIT = [
  { key: "ssh_keys", label: "SSH public keys", type: "prose", help: "One key on each line, for the image's default user" },
  { key: "user_data", label: "User data", type: "prose", advanced: true, help: "A complete cloud-init document, instead of SSH keys" },
  { key: "network_config", label: "Network configuration", type: "prose", optional: true, advanced: true, help: "Empty for DHCP" }];

function userData(v) {
  const keys = v.ssh_keys.split("\n").map((key) => key.trim()).filter(Boolean);
  if (keys.length && v.user_data) throw fieldError("user_data", "Enter either SSH keys or user data. To use both, put the keys into the user data.");
  return v.user_data || `#cloud-config\n${JSON.stringify(keys.length ? { ssh_authorized_keys: keys } : {})}\n`;
}

async function growFirstDisk(name, size) {
  const [disk] = (await ask("vm-show", { name })).vm.disks;
  await complete("vm-disk-grow", { name, disk: `${disk.volume}/${disk.path}`, size });
}

async function fromCloudImage(v) {
  await complete("vm-import", { ...machine(v), ...imported(v), user_data: userData(v), network_config: v.network_config });
  if (v.size) await growFirstDisk(v.name, v.size).catch((e) => notice(`The disk of VM ${v.name} keeps the size of the image: ${e.message}`, "bad"));
}

const CLONE_KINDS = [["full", "Full clone", false, "Copies the disks before the VM can start"],
  ["instant", "Instant full clone", false, "Can start at once, and copies the disks while it runs. Seals the template's disks"],
  ["linked", "Linked clone", false, "Stays on the template's volume, and shares its disks. Seals the template's disks"]];

export const SOURCES = {
  iso: {
    label: "An installation ISO",
    steps: [["Media", [media]], ["Hardware", [compute, ({ os }) => newDiskFields(osDefaults(os).disk_gib), NETWORK, firmware, PRIORITY]]],
    // The empty disk does not boot, so the CD does until the system is installed.
    create: async (v) => complete("vm-create", { ...machine(v), display: true, disks: [await newDisk(v.name, v), ...(v.drivers ? [cd(v.file, 1), cd(v.drivers, 2)] : [cd(v.file)])] }),
  },
  cloud: {
    label: "A cloud image",
    steps: [["Image", importFile("Cloud image", IMAGES)], ["Hardware", [compute, volumeField(), inherited(sizeField()), thinField, NETWORK, firmware, PRIORITY]], ["Cloud-init", CLOUD_INIT]],
    create: fromCloudImage,
  },
  template: {
    label: "A template", own: true,
    steps: [["Template", [{ key: "template", label: "Template", control: "template", required: true }, from(9, { key: "kind", label: "Kind of clone", control: "radio", choices: CLONE_KINDS }),
      ({ kind, template }) => kind !== "linked" && volumeField({ value: live.status.vms.find((vm) => vm.name === template)?.volumes[0] })]]],
    create: (v) => complete("vm-clone", { name: v.template, to: v.name, volume: v.volume, linked: v.kind === "linked" || undefined, instant: v.kind === "instant" || undefined }),
  },
  import: {
    label: "A VM or disk from another hypervisor", own: true,
    steps: [["File", importFile("OVA, OVF or disk image", `.ova,.ovf,.vmx,.vmdk,${IMAGES}`)],
      ["Hardware", [volumeField(), thinField, NETWORK, inherited(MEMORY), inherited(CPUS), osField({ empty: "Same as the source" }),
        { ...FIRMWARE, optional: true, advanced: true, choices: [["", "Same as the source"], ...FIRMWARE.choices] }, from(9, DISK_BUS), from(10, ADAPT), MAP, PRIORITY,
        { key: "without_memory", label: "Leave saved memory out", type: "boolean", advanced: true, help: "Boots a VM that was exported with its memory, as a new VM" }, ALLOW]]],
    create: fromOtherHypervisor,
  },
  saved: {
    label: "A VM that was exported with its memory", own: true,
    steps: [["File", importFile("OVF or OVA file", ".ova,.ovf")], ["Placement", [volumeField(), thinField, { ...NETWORK, empty: "Keep the names", help: "For all NICs" }, MAP, ALLOW]]],
    create: (v) => complete("vm-import", { name: v.name, ...imported(v), map: mapOf(v) }),
  },
  disk: {
    label: "A disk image on a volume, used in place",
    steps: [["Image", [{ key: "file", label: "Image file", control: "file", endings: IMAGES, unused: true, required: true }]], ["Hardware", [compute, NETWORK, firmware, PRIORITY]]],
    create: (v) => complete("vm-create", { ...machine(v), display: true, disks: [fileSplit(v.file)] }),
  },
  kernel: {
    label: "A Linux kernel, booted directly", own: true,
    steps: [["Kernel", [{ key: "kernel", label: "Kernel", required: true, help: "A file that exists on every node" }, { key: "initrd", label: "Initrd", optional: true },
      { key: "append", label: "Kernel arguments", value: "console=ttyS0 root=/dev/vda" }]],
    ["Hardware", [compute, sizeField({ value: 20 * GIB, required: false, optional: true, help: "Empty for no disk" }), ({ size }) => size && [volumeField(), thinField], NETWORK, PRIORITY]]],
    create: async (v) => complete("vm-create", { ...machine(v), kernel: v.kernel, initrd: v.initrd, append: v.append, disks: v.size ? [await newDisk(v.name, v)] : [] }),
  },
};
