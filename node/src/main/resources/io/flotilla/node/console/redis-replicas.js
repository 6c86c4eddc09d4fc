// The Redis servers that replicate from the nodes. A cluster without any shows none.

import { badge, byId, h, render } from "./dom.js";
import { bytes, duration } from "./format.js";

/** @import { ClusterNode, RedisReplica } from "./api.js" */

const COLUMNS = ["Address", "Node", "State", "Lag", "Backlog", "Needs"];

/** @param {ClusterNode[]} nodes */
export function renderRedisReplicas(nodes) {
  const headings = COLUMNS.map((name) => h("th", { scope: "col" }, name));
  const rows = nodes.flatMap((node) => node.redis_replicas.map((replica) => row(node, replica)));
  render(
    byId("redis-replicas"),
    rows.length > 0 && [
      h("h2", { id: "redis-replicas-title" }, "Redis replicas"),
      h(
        "div",
        { class: "scrolls", tabindex: "0", role: "group", "aria-labelledby": "redis-replicas-title" },
        h("table", {}, h("thead", {}, h("tr", {}, headings)), h("tbody", {}, rows)),
      ),
    ],
  );
}

/** @param {ClusterNode} node @param {RedisReplica} replica */
function row(node, { address, state, lag_millis, offset, acknowledged_offset, backlog_limit_bytes, requirements }) {
  return h(
    "tr",
    {},
    h("th", { scope: "row" }, address),
    h("td", {}, node.name),
    h("td", {}, badge(state === "online" ? "ok" : "warning", state)),
    h("td", {}, lag_millis === 0 ? "< 1 s" : duration(lag_millis)),
    h("td", {}, `${bytes(offset - acknowledged_offset)} of ${bytes(backlog_limit_bytes)}`),
    h("td", {}, requirements.join(", ") || "none"),
  );
}
