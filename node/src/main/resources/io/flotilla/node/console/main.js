// Entry point of the console: follows the cluster's state and history, and draws them.

import { adoptTokenOfLink, HttpError, nextState, recentHistory } from "./api.js";
import { renderCharts } from "./charts.js";
import { askForToken, showConnected, showDisconnected } from "./connection.js";
import { renderEvents } from "./events.js";
import { History, SAMPLE_MILLIS } from "./history.js";
import { renderIndexes } from "./indexes.js";
import { initLoad, periodSeconds, renderLoad } from "./load.js";
import { renderMigration } from "./migration.js";
import { renderNodes } from "./nodes.js";
import { renderOperations } from "./operations.js";
import { renderOverview } from "./overview.js";
import { renderRedisReplicas } from "./redis-replicas.js";
import { initReplicas, renderReplicas } from "./replicas.js";
import { renderSlots } from "./slots.js";
import { initTheme } from "./theme.js";
import { renderTransactions } from "./transactions.js";

/** @import { State, Status } from "./api.js" */

const RETRY_MILLIS = 1000;

/** @type {State | undefined} */
let state;
let history = new History();
let historyRequestedAt = 0;
let isFetchingHistory = false;

function drawState() {
  if (state) {
    renderOverview(state.status, history);
    renderMigration(state.status.migration);
    renderNodes(state.status);
    renderReplicas(state.status);
    renderSlots(state);
    renderIndexes(state.status.search_indexes);
    renderRedisReplicas(state.status.nodes);
    renderTransactions(state.transactions, state.status.cross_shard);
    renderOperations(state.operations);
  }
}

function drawHistory() {
  if (state) {
    renderOverview(state.status, history);
    renderCharts(state.status.nodes, history);
    renderEvents(history);
  }
}

/** @param {Status} status */
async function updateHistory(status) {
  const nodeIds = status.nodes.filter((node) => node.reachable).map((node) => node.node_id);
  isFetchingHistory = true;
  historyRequestedAt = Date.now();
  const period = periodSeconds();
  // The next request covers the time of a failed one, and followState reports a lost connection.
  const response = await recentHistory(history.secondsMissing(nodeIds), period).catch(() => undefined);
  isFetchingHistory = false;
  if (response) {
    history.add(response, nodeIds);
    drawHistory();
  }
  if (period === periodSeconds()) {
    renderLoad(state?.status ?? status, response);
  } else {
    await updateHistory(status);
  }
}

/** @param {Status | undefined} status differs after an election or the loss of a node, so that their events appear at once */
const fingerprint = (status) => JSON.stringify([status?.health, status?.shards.map((shard) => shard.group.term)]);

async function followState() {
  let seenVersion = 0;
  for (;;) {
    const previous = state?.status;
    try {
      state = await nextState(seenVersion);
    } catch (error) {
      seenVersion = 0;
      if (error instanceof HttpError && error.status === 401) {
        await askForToken();
      } else {
        showDisconnected(error, previous);
        await new Promise((resolve) => setTimeout(resolve, RETRY_MILLIS));
      }
      continue;
    }
    seenVersion = state.version;
    if (state.status.cluster_id !== previous?.cluster_id) {
      history = new History();
    }
    const isDue = Date.now() - historyRequestedAt >= SAMPLE_MILLIS || fingerprint(state.status) !== fingerprint(previous);
    if (isDue && !isFetchingHistory) {
      void updateHistory(state.status);
    }
    showConnected(state.status);
    drawState();
  }
}

document.addEventListener("click", async ({ target }) => {
  if (target instanceof HTMLElement && target.dataset.copy) {
    await navigator.clipboard.writeText(target.dataset.copy);
    target.textContent = "Copied";
  }
});
window.addEventListener("resize", drawState);
initReplicas();
initLoad(() => state && !isFetchingHistory && updateHistory(state.status));
initTheme(drawHistory);
window.addEventListener("hashchange", () => adoptTokenOfLink() && location.reload());
adoptTokenOfLink();
void followState();
