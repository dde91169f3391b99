// SPDX-License-Identifier: GPL-2.0-or-later
// A VM's hardware: its settings, disks, NICs and firmware.
import { PENDING, disks } from "/disks.js";
import { h } from "/dom.js";
import { tableField, valueText } from "/form.js";
import { loaded, query } from "/query.js";
import { hardwareCards } from "/settings.js";
import { vmButton } from "/vm-actions.js";
import { adminActions, facts, section, table } from "/widgets.js";

export const FIRMWARE = { key: "firmware", label: "Firmware", type: "choice", choices: [["bios", "BIOS"], ["uefi", "UEFI"]] };

function nics(vm, rows) {
  const pending = (vm.pending || {}).nets, nets = pending || vm.nets;
  // An empty field is left out of the request, which gives the setting its default. The MAC address and the slot always have a value, so they stay folded.
  const fields = (nic) => rows.map((row) => ({ ...tableField(row, nic[row.key] || row.default), value: nic[row.key] || (row.choices ? row.default : null), nullable: false, optional: true,
    ...(["mac", "slot"].includes(row.key) && { advanced: true }) }));
  const changed = (nic) => rows.slice(2).filter((row) => nic[row.key] && nic[row.key] !== row.default).map((row) => `${row.label}: ${valueText(row, nic[row.key])}`);

  return section(pending ? "NICs (pending)" : "NICs", "nics",
    adminActions(vmButton(vm, "Add NIC", { verb: "vm-set", fields: fields({}), members: (nic) => ({ nets: [...nets, nic] }) })),
    table("NICs", [...rows.slice(0, 2).map((row) => [row.label, (nic) => nic[row.key]]),
      ["Settings", (nic) => changed(nic).join("; ") || "default", "why"], ["", (nic) => adminActions(
        vmButton(vm, "Edit NIC", { verb: "vm-set", does: "Save", fields: fields(nic), members: (edited) => ({ nets: nets.map((n) => (n === nic ? edited : n)) }) }),
        vmButton(vm, "Remove NIC", { verb: "vm-set", danger: true, effects: `Removes the NIC ${nic.mac} on ${nic.switch}.`, members: () => ({ nets: nets.filter((n) => n !== nic) }) })), "controls"],
    ], nets, "The VM has no NICs."));
}

function bootKeys(vm) {
  const keyForm = (label, action, more) => vmButton(vm, label, { verb: "vm-keys-change", members: (values) => ({ action, ...values }),
    words: "The change applies at the next boot. Suspend BitLocker first.", ...more });
  const fields = [{ key: "data", label: "Certificate (PEM)", type: "prose", required: true }];

  return section("Secure Boot keys", "keys",
    adminActions(keyForm("Trust", "trust", { fields }), keyForm("Revoke", "revoke", { fields }), keyForm("Enroll Microsoft 2023", "enroll"),
      keyForm("Reset keys", "reset", { danger: true, effects: "Replaces all keys by those of a new VM." })),
    loaded(query("vm-keys", { name: vm.name }), ({ keys }) => table("Secure Boot keys", [
      ["Database", (key) => key.database], ["Subject or hash", (key) => key.subject || h("code", null, key.sha256)],
      ["", (key) => adminActions(keyForm("Remove key", "remove", { danger: true, effects: `Removes ${key.subject || key.sha256} from ${key.database}.`, members: () => ({ action: "remove", data: key.sha256 }) })), "controls"],
    ], keys, "The VM trusts no boot loader.")));
}

const VERSIONS = [["Running", "running"], ["Kept with the TPM", "kept"], ["Installed on the node", "installed"]];

function firmware(vm) {
  const secured = vm.tpm || vm.secure_boot, running = vm.state === "running";

  return vm.firmware && section("Firmware", "firmware",
    adminActions(vmButton(vm, "Change firmware", { verb: "vm-set", words: PENDING, fields: [{ ...FIRMWARE, value: vm.pending.firmware || vm.firmware }], blocked: secured && "the TPM and Secure Boot need UEFI; turn them off first",
      effects: (v) => v.firmware !== vm.firmware && [v.firmware === "bios" && "Deletes the UEFI variables.", "An installed guest usually boots only with the firmware that it was installed with."] }),
    secured && vmButton(vm, "Update firmware", { verb: "vm-firmware-update", danger: true, blocked: !running && "the VM is not running",
      effects: "The VM takes its node's firmware at the next boot. Suspend BitLocker first." })),
    facts([["Type", vm.firmware.toUpperCase(), vm.pending.firmware && h("span", { class: "tag pending" }, `pending firmware: ${vm.pending.firmware}`)]]),
    secured && running && loaded(query("vm-firmware", { name: vm.name }), (state) => facts([
      ...VERSIONS.map(([label, key]) => [label, state[key] ? h("code", null, state[key]) : "none"]), ["System management mode", state.smm ? "on" : "off"]])));
}

export const devices = (s, vm) => loaded(query("vm-settings"), ({ settings }) => [hardwareCards(vm, settings),
  disks(s, vm, settings.filter((row) => row.scope === "disk")), nics(vm, settings.filter((row) => row.scope === "nic")),
  firmware(vm), vm.secure_boot && vm.state === "running" && bootKeys(vm)]);
