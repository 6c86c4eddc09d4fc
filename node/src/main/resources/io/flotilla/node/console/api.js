// Requests to the node, and the parts of their JSON that the page uses. admin.proto and console.proto define the fields.

/**
 * @typedef {"ok" | "degraded" | "down" | "unspecified"} Health
 * @typedef {{host: string, port: number}} Endpoint
 * @typedef {{first: number, last: number}} SlotRange
 * @typedef {{advice: string, command: string}} Remedy
 * @typedef {{node_id: string, node_name: string, reachable: boolean, role: string, term: number, committed_index: number,
 *   applied_index: number, snapshot_index: number, problem: string}} Replica
 * @typedef {{leader_id: string, leader_name: string, term: number, replicas: Replica[]}} Group
 * @typedef {{shard_id: string, number: number, health: Health, group: Group, slots: SlotRange[], slot_count: number,
 *   keys: number, keys_unknown: boolean}} Shard
 * @typedef {{node_id: string, name: string, zone: string, reachable: boolean, phase: string, not_ready: string, version: string,
 *   client: Endpoint, http: Endpoint, http_tls: boolean, uptime_seconds: number, client_connections: number, heap_max_bytes: number,
 *   short_of: string[], unreachable_peers: {node_id: string, reason: string}[], redis_replicas: RedisReplica[]}} ClusterNode
 * @typedef {{address: string, state: string, offset: number, acknowledged_offset: number, backlog_limit_bytes: number,
 *   lag_millis: number, requirements: string[]}} RedisReplica
 * @typedef {{cluster_id: string, health: Health, problems: string[], remedies: Remedy[], epoch: number, feature_level: number,
 *   slots_assigned: number, slots_served: number, metadata: Group, nodes: ClusterNode[], shards: Shard[],
 *   answered_by: string, warnings: string[], leader_zone: string, migration: Migration | null, search_indexes: SearchIndex[],
 *   cross_shard: CrossShardLoad | null}} Status
 * @typedef {{commands: number, all_commands: number, requests: {name: string}[], key_prefixes: {name: string}[]}} CrossShardLoad
 * @typedef {{name: string, documents: number, indexing_failures: number, documents_unknown: boolean, percent_built: number,
 *   file_bytes: number, pending_keys: number, failed_replicas: number}} SearchIndex
 * @typedef {{id: string, state: string, source: string, read_only_databases: number, started_millis: number, ended_millis: number,
 *   undo_commands: string[]}} Migration
 * @typedef {{slots: SlotRange[], to_shard_number: number, slot_count: number, slots_moved: number, keys_moved: number,
 *   bytes_moved: number}} SlotMove
 * @typedef {{what: string, bytes_moved: number}} Step
 * @typedef {{number: number, state: string, note: string, took_millis: number, left_millis: number | null,
 *   move_slots: SlotMove | null, what: string, steps: Step[], steps_done: number, automatic: boolean}} Operation
 * @typedef {{range: SlotRange, shard_number: number, moving_to_shard_id: string}} MovingSlots
 * @typedef {{number: number, unknown: boolean, open: number, commit_records: number, oldest_lock_millis: number}} ShardTransactions
 * @typedef {{shards: ShardTransactions[], commits: number, retries: number, resolutions: number,
 *   unreachable_nodes: string[]}} Transactions
 * @typedef {{version: number, status: Status, operations: Operation[], moving: MovingSlots[], transactions: Transactions | null}} State
 * @typedef {{millis: number, commands_per_second: number, p50_micros: number | null, p99_micros: number | null,
 *   fsync_p99_micros: number | null, memory_bytes: number, memory_limit_bytes: number, disk_free_bytes: number,
 *   disk_total_bytes: number, errors_per_second: number | null, hit_percent: number | null, evictions_per_second: number | null,
 *   cpu_percent: number | null, cpus: number | null, gc_pause_max_micros: number | null, gc_pause_percent: number | null}} Sample
 * @typedef {{name: string, calls: number, errors: number, slow_calls: number, mean_micros: number | null,
 *   p99_micros: number | null}} CommandLoad
 * @typedef {{number: number, requests: number, hits: number, misses: number}} ShardLoad
 * @typedef {{duration_millis: number, commands: CommandLoad[], errors: {code: string, count: number}[], shards: ShardLoad[]}} Workload
 * @typedef {{millis: number, kind: string, node_name: string, group: string, term: number, count: number}} NodeEvent
 * @typedef {{node_id: string, node_name: string, samples: Sample[], events: NodeEvent[], workload: Workload}} NodeHistory
 * @typedef {{now_millis: number, nodes: NodeHistory[], workload: Workload}} ClusterHistory
 */

/** A node replies within five seconds plus its timeout for the other nodes, which is 1.5 s. */
const TIMEOUT_MILLIS = 9000;

const TOKEN_KEY = "flotilla-token";

/** The node has replied with an error. Any other failure means that it did not reply. */
export class HttpError extends Error {
  /** @param {number} status @param {string} message */
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

export const hasToken = () => sessionStorage.getItem(TOKEN_KEY) !== null;

/** @param {string} token */
export const setToken = (token) => sessionStorage.setItem(TOKEN_KEY, token);

export const forgetToken = () => sessionStorage.removeItem(TOKEN_KEY);

/** Takes the token of a link that the CLI has printed, and removes it from the address bar. */
export function adoptTokenOfLink() {
  const token = new URLSearchParams(location.hash.slice(1)).get("token");
  if (token !== null) {
    setToken(token);
    window.history.replaceState(null, "", location.pathname + location.search);
  }
  return token !== null;
}

/** @param {string} path */
async function get(path) {
  const token = sessionStorage.getItem(TOKEN_KEY);
  if (token !== null && !/^[ -~]+$/.test(token)) {
    throw new HttpError(401, "a header cannot carry this token");
  }
  const response = await fetch(path, {
    headers: token === null ? {} : { Authorization: `Bearer ${token}` },
    signal: AbortSignal.timeout(TIMEOUT_MILLIS),
  });
  if (!response.ok) {
    // Only the node's own errors are plain text; a proxy sends a page.
    const isText = response.headers.get("Content-Type")?.startsWith("text/plain");
    throw new HttpError(response.status, isText ? (await response.text()).trim() : `HTTP status ${response.status}`);
  }
  return response.json();
}

/**
 * Waits for a state that is newer than the one already seen; 0 accepts any.
 * @param {number} seenVersion
 * @returns {Promise<State>}
 */
export const nextState = (seenVersion) => get(`console/state?seen=${seenVersion}`);

/**
 * @param {number} seconds how far back; 0 for everything
 * @param {number} workloadSeconds the period of the workload
 * @returns {Promise<ClusterHistory>}
 */
export const recentHistory = (seconds, workloadSeconds) => get(`console/history?seconds=${seconds}&workload=${workloadSeconds}`);
