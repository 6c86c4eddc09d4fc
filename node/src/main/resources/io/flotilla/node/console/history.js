// The page's copy of the nodes' histories. It keeps what it has of a node that stops responding.

/** @import { ClusterHistory, NodeEvent, Sample } from "./api.js" */
/** @typedef {{name: string, samples: Map<number, Sample>, events: Map<string, NodeEvent>, fetchedAt: number}} NodeRecord */

export const WINDOW_MILLIS = 15 * 60 * 1000;
export const SAMPLE_MILLIS = 5000;

/** As many as a node keeps. */
const MAX_EVENTS_PER_NODE = 500;

/** A sample is recorded a little after the time that it carries, and a response takes time to arrive. */
const OVERLAP_SECONDS = 10;

export class History {
  /** @type {Map<string, NodeRecord>} by node ID */
  nodes = new Map();

  /** The serving node's clock at the last response. */
  nowMillis = Date.now();

  /** The IDs of the nodes whose history has been requested in full. @type {Set<string>} */
  #requested = new Set();

  /**
   * Returns how many seconds to request so that none of these nodes has a gap; 0 for everything.
   * @param {string[]} nodeIds
   */
  secondsMissing(nodeIds) {
    if (nodeIds.some((id) => !this.#requested.has(id))) {
      return 0;
    }
    const now = Date.now();
    const oldest = Math.min(now, ...nodeIds.map((id) => this.nodes.get(id)?.fetchedAt ?? now));
    return Math.ceil((now - oldest) / 1000) + OVERLAP_SECONDS;
  }

  /** @param {ClusterHistory} response @param {string[]} nodeIds the nodes for which it was requested */
  add(response, nodeIds) {
    this.nowMillis = response.now_millis;
    this.#requested = new Set([...this.nodes.keys(), ...nodeIds]);
    for (const { node_id, node_name, samples, events } of response.nodes) {
      const node = this.nodes.get(node_id) ?? { name: "", samples: new Map(), events: new Map(), fetchedAt: 0 };
      this.nodes.set(node_id, node);
      node.name = node_name;
      node.fetchedAt = Date.now();
      for (const sample of samples) {
        node.samples.set(sample.millis, sample);
      }
      for (const event of events) {
        node.events.set(JSON.stringify(event), event);
      }
      dropOldest(node.samples, WINDOW_MILLIS / SAMPLE_MILLIS);
      dropOldest(node.events, MAX_EVENTS_PER_NODE);
    }
  }

  /**
   * Returns a node's newest sample, unless the node has stopped reporting.
   * @param {string} nodeId
   */
  latest(nodeId) {
    const node = this.nodes.get(nodeId);
    return node && Date.now() - node.fetchedAt < 2 * SAMPLE_MILLIS ? [...node.samples.values()].at(-1) : undefined;
  }

  /** Returns the events of all nodes, oldest first. An election that several nodes observed appears once. */
  events() {
    const all = [...this.nodes.values()]
      .flatMap((node) => [...node.events.values()].map((event) => ({ ...event, observer: node.name })))
      .sort((a, b) => a.millis - b.millis);
    const elections = new Set();
    return all.filter((event) => {
      const election = `${event.group}/${event.term}`;
      return event.kind !== "election" || (!elections.has(election) && elections.add(election));
    });
  }
}

/** @param {Map<unknown, unknown>} map @param {number} maxSize */
function dropOldest(map, maxSize) {
  for (const key of [...map.keys()].slice(0, Math.max(0, map.size - maxSize))) {
    map.delete(key);
  }
}
