#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# The page applies the stream's changes, and keeps the identity of what has not changed.
command -v node > /dev/null || { echo "node is missing"; exit 77; }
cat "$(dirname "$0")/../../../console/pages/live.js" - << 'END' | node --input-type=module
import assert from "node:assert";
const listeners = {};
globalThis.EventSource = class {
  addEventListener(type, listener) { listeners[type] = listener; }
};
const send = (type, data) => listeners[type]({ data: JSON.stringify(data) });
const rows = (names) => [...names].map((name) => ({ name }));

start(() => {});
send("status", { ok: true, old: 1, vms: rows("abcdef"), jobs: [{ id: 1 }, { id: 5 }] });
const first = live.status;
assert.deepStrictEqual(first.tasks, [{ id: 5 }, { id: 1 }]);

send("changes", { set: { level: 2 }, unset: ["old"],
  splice: { vms: [[0, 1, []], [1, 0, rows("xy")], [4, 2, rows("z")]] } });
assert.deepStrictEqual(live.status,
  { ok: true, level: 2, vms: rows("bxyczf"), jobs: first.jobs, tasks: first.tasks });
assert.deepStrictEqual(first.vms, rows("abcdef"));
assert.strictEqual(live.status.vms[0], first.vms[1]);
assert.strictEqual(live.status.vms[5], first.vms[5]);
assert.strictEqual(live.status.tasks, first.tasks);

const { vms } = live.status;
send("changes", { splice: { jobs: [[0, 2, [{ id: 5, progress: 40 }]]] } });
assert.deepStrictEqual(live.status.tasks, [{ id: 5, progress: 40 }]);
assert.strictEqual(live.status.vms, vms);

send("status", { ok: false, error: "clusterd is not running" });
assert.strictEqual(live.trouble, "clusterd is not running");
assert.strictEqual(live.status.vms, vms);
END
