// SPDX-License-Identifier: GPL-2.0-or-later
// New disk images: their size and kind in a form, and their generated file names.
import { freeName, volumeField } from "/choices.js";
import { filesIn } from "/files.js";
import { bytes } from "/format.js";
import { live } from "/live.js";

export const GIB = 2 ** 30;
export const IMAGES = ".img,.raw,.vhdx,.vhd,.qcow2";

export const sizeField = (more) => ({ key: "size", label: "Disk size", type: "integer", unit: "bytes", required: true, ...more });

// A preallocated disk cannot pause its guest by filling the volume, so it is the default where it fits.
export const thinField = ({ volume, size }) => {
  const free = live.status.volumes.find((v) => v.name === volume)?.free ?? Infinity, fits = !(size > 0.9 * free);
  return live.status.level >= 9 && { key: "thin", label: "Thin disk", type: "boolean", value: !fits,
    help: `Takes space as the guest writes, and pauses the guest if the volume is full${fits ? "" : `. The volume has only ${bytes(free)} free`}` };
};

export const newDiskFields = (gib, volume) => [volumeField({ value: volume }), sizeField({ value: gib * GIB }), thinField];

// A name in the volume's top directory that no file has.
export const freePath = async (volume, stem, ending) => freeName(stem, (await filesIn("volume-files", { volume, path: "" })).files.map((file) => file.name), ending);
export const newDisk = async (stem, { volume, size, thin }) => ({ volume, path: await freePath(volume, stem, thin ? ".vhdx" : ".img"), size, thin });
