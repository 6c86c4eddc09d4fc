// The totals of `flotilla transactions`. A cluster that has had no transaction across shards shows none.

import { byId, command, h, render, total } from "./dom.js";
import { compactSum, duration, micros, percent, UNKNOWN } from "./format.js";

/** @import { CrossShardLoad, Transactions } from "./api.js" */

/** By this age, a lock would have been resolved even if its coordinator had failed. */
const OLD_LOCK_MILLIS = 5000;

/** @param {Transactions | null} report @param {CrossShardLoad | null} load */
export function renderTransactions(report, load) {
  const isShown =
    report &&
    (load !== null ||
      report.commits + report.retries + report.resolutions > 0 ||
      report.shards.some((shard) => shard.open + shard.commit_records > 0));
  render(byId("transactions"), isShown && describe(report, load));
}

/** @param {CrossShardLoad} load */
function describeLoad({ commands, all_commands, requests, key_prefixes }) {
  const kinds = requests.map((each) => each.name.toUpperCase()).join(", ");
  const prefixes = key_prefixes.map((each) => each.name).join(", ");
  return `${percent((100 * commands) / all_commands)} of commands, mostly in ${kinds}${prefixes && `; key prefixes ${prefixes}`}`;
}

/** @param {Transactions} report @param {CrossShardLoad | null} load */
function describe({ shards, commits, retries, resolutions, unreachable_nodes }, load) {
  const hasAllShards = shards.every((shard) => !shard.unknown);
  const hasAllNodes = unreachable_nodes.length === 0;
  const open = shards.map((shard) => shard.open);
  const records = shards.map((shard) => shard.commit_records);
  const oldest = shards.filter((shard) => shard.open > 0).sort((a, b) => b.oldest_lock_millis - a.oldest_lock_millis)[0];
  const none = hasAllShards ? "none" : UNKNOWN;
  return [
    h("h2", {}, "Transactions across shards"),
    load !== null && h("p", {}, describeLoad(load)),
    h(
      "dl",
      { class: "totals" },
      total("Open, on all shards", compactSum(open, hasAllShards)),
      total("Commit records", compactSum(records, hasAllShards)),
      total("Oldest lock", oldest ? micros(oldest.oldest_lock_millis * 1000) : none),
      total("Commits", compactSum([commits], hasAllNodes)),
      total("Retries", compactSum([retries], hasAllNodes)),
      total("Resolutions", compactSum([resolutions], hasAllNodes)),
    ),
    oldest !== undefined &&
      oldest.oldest_lock_millis >= OLD_LOCK_MILLIS &&
      h(
        "p",
        { class: "warning" },
        `Shard ${oldest.number} has had locked keys for ${duration(oldest.oldest_lock_millis)}. To find the cause: `,
        command("flotilla transactions"),
      ),
  ];
}
