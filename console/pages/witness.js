// SPDX-License-Identifier: GPL-2.0-or-later
// The witness, whose vote decides between two halves of the cluster.
import { h } from "/dom.js";
import { list } from "/format.js";
import { requestButton } from "/plan.js";
import { adminActions, facts } from "/widgets.js";

const KINDS = { share: ["File share", { label: "Directory", control: "directory", help: "On a server that is no VM of this cluster" }],
  disk: ["Disk", { label: "LUN", control: "lun", help: "A small, empty LUN" }], qnetd: ["qnetd server", { label: "Address of the server" }] };
// Each kind has a key of its own, because their controls hold different things.
const FIELDS = [{ key: "kind", label: "Type", type: "choice", choices: Object.entries(KINDS).map(([kind, [label]]) => [kind, label]) },
  ({ kind }) => ({ key: kind, option: "place", required: true, ...KINDS[kind][1] })];

export const witness = ({ witness: w, votes }) => [
  adminActions(requestButton("Set witness", { verb: "witness-set", subject: "Witness", fields: FIELDS, members: (values) => ({ kind: values.kind, place: values[values.kind] }),
    blocked: w && "the cluster has a witness; remove it first", effects: ({ disk }) => disk && `Writes to LUN ${disk}, which can then hold nothing else.` }),
  requestButton("Remove witness", { title: "Remove the witness?", verb: "witness-remove", danger: true, blocked: !w && "the cluster has no witness",
    effects: `The cluster loses the witness's vote, and keeps ${votes.expected - 1}.` })),
  w ? facts([["Type", KINDS[w.kind][0]], ["Location", w.place], ["Voting", w.vote], ["Unreachable from", list(w.unreachable_from || [])],
    ["Error", w.trouble || w.mount_problem || "none"], ["Votes", `${votes.total} of ${votes.expected}; ${votes.needed} required`]])
    : h("p", { class: "empty" }, "No witness is configured. A two-node cluster needs a witness to survive the loss of either node.")];
