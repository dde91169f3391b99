// SPDX-License-Identifier: GPL-2.0-or-later
// The power actions of a VM, for its page and for the VM list. An action with a warning needs confirmation.
const executing = (vm) => vm.state === "running" && !vm.paused && !vm.frozen;

export const POWER = [
  { label: "Start", verb: "vm-start", primary: true, applies: (vm) => (!vm.run || vm.state === "failed") && !vm.policy.template },
  { label: "Resume", verb: "vm-resume", primary: true, applies: (vm) => vm.paused_by_operator },
  { label: "Pause", verb: "vm-pause", applies: executing },
  { label: "Save", verb: "vm-save", applies: (vm) => vm.state === "running", warning: "Memory is written to the volume and the VM stops. The next start continues from the saved state." },
  { label: "Reboot", verb: "vm-reboot", applies: executing, warning: "The guest is asked to shut down and is started again." },
  { label: "Reset", verb: "vm-reset", applies: (vm) => vm.state === "running", warning: "The guest restarts immediately. Data that the guest has not written to disk is lost." },
  { label: "Send NMI", verb: "vm-nmi", applies: executing, warning: "Windows stops with a crash dump. Linux does so if kernel.unknown_nmi_panic is set." },
  { label: "Shut down", verb: "vm-stop", planned: true, applies: (vm) => vm.run,
    warning: "The guest is asked to shut down. The cluster does not restart a stopped VM." },
  { label: "Power off", verb: "vm-stop", members: { force: true }, planned: true, applies: (vm) => Boolean(vm.node) && vm.state !== "stopped",
    warning: "The guest stops immediately. Data that the guest has not written to disk is lost." },
];
