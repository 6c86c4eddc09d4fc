// The migration from Redis whose target this cluster is, or the one to Redis.

import { badge, byId, command, h, render } from "./dom.js";
import { moment } from "./format.js";

/** @import { Migration } from "./api.js" */

/** The cluster remembers its last migration permanently, but the outcome needs attention only at first. */
const SHOW_ENDED_MILLIS = 24 * 60 * 60 * 1000;

const LEAVE_STATES = ["leaving", "left", "resumed"];

/** @param {Migration | null} migration */
export function renderMigration(migration) {
  const isShown = migration && (migration.read_only_databases > 0 || Date.now() - migration.ended_millis < SHOW_ENDED_MILLIS);
  render(byId("migration"), isShown && (LEAVE_STATES.includes(migration.state) ? describeLeave(migration) : describe(migration)));
}

/** @param {Migration} migration */
function describeLeave({ state, source, started_millis, ended_millis }) {
  const heading = h(
    "div",
    { class: "heading" },
    h("h2", {}, "Migration to ", h("bdi", {}, source || "another cluster")),
    badge(state === "resumed" ? "ok" : "warning", state),
  );
  if (state === "resumed") {
    return [heading, h("p", {}, `Undone at ${moment(ended_millis)}. Clients may write to this cluster.`)];
  }
  return [
    heading,
    h("p", {}, `Since ${moment(started_millis)}, clients' writes fail with READONLY.`),
    h("p", { class: "muted" }, "To allow writes here again: ", command(source ? `flotilla leave ${source} --undo` : "flotilla status")),
  ];
}

/** @param {Migration} migration */
function describe({ state, source, read_only_databases, started_millis, ended_millis, undo_commands }) {
  const heading = h(
    "div",
    { class: "heading" },
    h("h2", {}, "Migration from ", h("bdi", {}, source)),
    badge(state === "cut-over" ? "ok" : "warning", state),
  );
  if (state === "cut-over") {
    return [heading, h("p", {}, `Cut over at ${moment(ended_millis)}. Clients may write to this cluster.`)];
  }
  if (state === "taken-over") {
    return [heading, h("p", {}, `Taken over at ${moment(ended_millis)}. Clients may write, but the source's last writes may be missing.`)];
  }
  const undo =
    undo_commands.length === 0
      ? []
      : [
          h("p", { class: "warning" }, "A cut-over has begun, so the source may refuse writes. If it was interrupted, allow them again:"),
          ...undo_commands.map((text) => h("p", {}, command(text))),
        ];
  if (state === "abandoned") {
    return [heading, h("p", {}, `Abandoned at ${moment(ended_millis)}. Clients may write, but the copy may be incomplete.`), ...undo];
  }
  const databases = read_only_databases === 1 ? "database 0" : "all databases";
  return [
    heading,
    h("p", {}, `Started at ${moment(started_millis)}. Until the cut-over, clients' writes to ${databases} fail with READONLY.`),
    ...undo,
    h("p", { class: "muted" }, "To stop copying and allow writes: ", command("flotilla migration abandon")),
  ];
}
