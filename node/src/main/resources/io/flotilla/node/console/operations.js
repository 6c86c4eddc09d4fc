// Running and recent operations, with their progress.

import { badge, byId, command, h, icon, render } from "./dom.js";
import { bytes, count, duration, ranges, whole } from "./format.js";

/** @import { Operation } from "./api.js" */

/** @param {Operation[]} operations */
export function renderOperations(operations) {
  const runningFirst = [...operations].sort((a, b) => Number(b.state === "running") - Number(a.state === "running") || b.number - a.number);
  render(
    byId("operations"),
    operations.length === 0
      ? h("p", { class: "muted" }, "None so far. To preview a rebalance: ", command("flotilla rebalance --dry-run"))
      : h("ul", {}, runningFirst.map(operationItem)),
  );
}

/** @param {Operation} operation */
function progressOf({ move_slots: move, what, steps, steps_done }) {
  if (move) {
    return {
      title: `move slots ${ranges(move.slots)} to shard ${move.to_shard_number}`,
      done: move.slots_moved,
      total: move.slot_count,
      text: `${whole(move.slots_moved)} of ${count(move.slot_count, "slot")}, ${count(move.keys_moved, "key")}, ${bytes(move.bytes_moved)}`,
    };
  }
  const moved = steps.reduce((sum, step) => sum + step.bytes_moved, 0);
  return { title: what, done: steps_done, total: steps.length, text: `${steps_done} of ${count(steps.length, "step")}, ${bytes(moved)}` };
}

/** @param {Operation} operation */
function operationItem(operation) {
  const { number, state, note, left_millis, took_millis } = operation;
  const { title, done, total, text } = progressOf(operation);
  const isRunning = state === "running";
  const step = operation.steps[operation.steps_done];
  const left = left_millis === null ? "time remaining not yet known" : `about ${duration(left_millis)} remaining`;
  return h(
    "li",
    { "data-state": state },
    h(
      "div",
      { class: "heading" },
      h("span", {}, h("span", { class: "muted" }, `#${number} `), h("strong", {}, title), operation.automatic && " (automatic)"),
      isRunning
        ? h("span", { class: "badge running" }, icon("move"), state)
        : badge(state === "done" ? "ok" : state === "failed" ? "bad" : "warning", state),
    ),
    isRunning && h("progress", { value: done, max: total, "aria-label": title }),
    h("p", { class: "muted" }, `${text} · ${isRunning ? left : `took ${duration(took_millis)}`}`),
    isRunning && step && h("p", {}, `Now: ${step.what}`),
    note && h("p", { class: "warning" }, note),
    isRunning && h("p", { class: "muted" }, "To stop it: ", command(`flotilla operations cancel ${number}`)),
  );
}
