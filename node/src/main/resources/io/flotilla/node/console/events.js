// The list of recent events. Events of one kind that concern one node and are close in time share a line.

import { byId, h, icon, render } from "./dom.js";
import { compareNames, count, list, moment } from "./format.js";

/** @import { NodeEvent } from "./api.js" */
/** @import { History } from "./history.js" */
/** @typedef {{millis: number, kind: string, node: string, events: (NodeEvent & {observer: string})[]}} Burst */

const BURST_MILLIS = 3000;
const MAX_LINES = 100;
const MAX_NAMED = 8;

/** @type {Record<string, {symbol: string, level?: string, text: (burst: Burst) => string}>} */
const KINDS = {
  election: { symbol: "election", text: (burst) => `${burst.node} became the leader of ${groups(burst)}` },
  "node-started": { symbol: "start", text: (burst) => `${burst.node} started` },
  "node-lost": { symbol: "bad", level: "bad", text: (burst) => `${burst.node} was lost: no link from ${observers(burst)}` },
  "node-back": { symbol: "ok", level: "ok", text: (burst) => `${burst.node} is connected to ${observers(burst)} again` },
  "snapshot-taken": { symbol: "disk", text: (burst) => `${burst.node} took ${snapshots(burst)}` },
  "snapshot-installed": { symbol: "disk", text: (burst) => `${burst.node} caught up from ${snapshots(burst)}` },
  "snapshot-failed": { symbol: "warning", level: "bad", text: (burst) => `${burst.node} could not write ${snapshots(burst)}` },
  "backup-started": { symbol: "disk", text: (burst) => `A backup through ${burst.node} started` },
  "backup-done": { symbol: "ok", level: "ok", text: (burst) => `A backup through ${burst.node} finished` },
  "backup-failed": { symbol: "warning", level: "bad", text: (burst) => `A backup through ${burst.node} did not finish` },
};

/** @param {string[]} names */
const distinct = (names) => [...new Set(names)].sort(compareNames);

/** @param {Burst} burst */
const observers = (burst) => list(distinct(burst.events.map((event) => event.observer)), MAX_NAMED);

/** @param {Burst} burst */
const snapshots = (burst) =>
  count(
    burst.events.reduce((sum, event) => sum + event.count, 0),
    "snapshot",
  );

/** @param {Burst} burst */
function groups(burst) {
  const all = distinct(burst.events.map((event) => event.group));
  const shards = all.filter((group) => group !== "metadata");
  return [
    all.includes("metadata") && "the metadata group",
    shards.length > 0 && `${shards.length === 1 ? "shard" : "shards"} ${list(shards, MAX_NAMED)}`,
  ]
    .filter(Boolean)
    .join(" and ");
}

/** @param {History} history */
function burstsOf(history) {
  /** @type {Burst[]} */
  const bursts = [];
  /** @type {Map<string, Burst>} */
  const latest = new Map();
  for (const event of history.events()) {
    const key = `${event.kind} ${event.node_name}`;
    let burst = latest.get(key);
    if (burst === undefined || event.millis - burst.millis > BURST_MILLIS) {
      burst = { millis: event.millis, kind: event.kind, node: event.node_name, events: [] };
      latest.set(key, burst);
      bursts.push(burst);
    }
    burst.events.push(event);
  }
  return bursts;
}

/** @param {History} history */
export function renderEvents(history) {
  const lines = burstsOf(history)
    .slice(-MAX_LINES)
    .reverse()
    .map((burst) => {
      // A node of a later version may know more kinds.
      const kind = KINDS[burst.kind];
      return (
        kind &&
        h(
          "li",
          {},
          h("time", { class: "muted" }, moment(burst.millis)),
          h("span", { class: kind.level ?? "muted" }, icon(kind.symbol)),
          h("span", {}, kind.text(burst)),
        )
      );
    });
  render(byId("events"), lines.length === 0 ? h("p", { class: "muted" }, "None so far.") : h("ol", {}, lines));
}
