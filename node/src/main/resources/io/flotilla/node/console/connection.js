// Shows whether the page is live, and asks for the admin token.

import { forgetToken, HttpError, hasToken, setToken } from "./api.js";
import { badge, byId, h, icon, render } from "./dom.js";
import { address, clock, compareNames } from "./format.js";

/** @import { ClusterNode, Status } from "./api.js" */

let lastUpdateMillis = 0;

/** @param {Status} status */
const servingNode = (status) => status.nodes.find((node) => node.node_id === status.answered_by)?.name ?? "this node";

/** @param {Status} status */
export function showConnected(status) {
  lastUpdateMillis = Date.now();
  document.title = `${status.health} · Flotilla`;
  byId("cluster").hidden = false;
  byId("cluster").classList.remove("stale");
  render(byId("source"), badge("ok", `Live from ${servingNode(status)}`));
  render(byId("connection"));
}

/** @param {unknown} error why the last request failed @param {Status | undefined} status the last one received */
export function showDisconnected(error, status) {
  document.title = "disconnected · Flotilla";
  byId("cluster").classList.add("stale");
  const others = (status?.nodes ?? [])
    .filter((node) => node.reachable && node.node_id !== status?.answered_by)
    .sort((a, b) => compareNames(a.name, b.name))
    .flatMap((node) => [" ", consoleLink(node)]);
  const cause =
    error instanceof HttpError ? `No data: ${error.message}.` : `No connection to ${status ? servingNode(status) : "the node"}.`;
  render(byId("source"), badge("bad", "Disconnected"));
  render(
    byId("connection"),
    h(
      "p",
      {},
      icon("bad"),
      h("strong", {}, ` ${cause}`),
      " Reconnecting…",
      status && ` The page shows the state at ${clock(lastUpdateMillis)}.`,
      others.length > 0 && [" Other consoles:", ...others],
    ),
  );
}

/** @param {ClusterNode} node */
const consoleLink = (node) => h("a", { href: `${node.http_tls ? "https" : "http"}://${address(node.http)}/` }, node.name);

/** Replaces the page with the token form, and returns once a token has been entered. */
export async function askForToken() {
  const form = byId("login");
  const input = /** @type {HTMLInputElement} */ (byId("token"));
  document.title = "Flotilla";
  render(byId("login-error"), hasToken() && [icon("bad"), " The admin token is wrong."]);
  render(byId("source"));
  render(byId("connection"));
  forgetToken();
  byId("plaintext").hidden = window.isSecureContext;
  byId("cluster").hidden = true;
  form.hidden = false;
  input.focus();
  await new Promise((resolve) => {
    form.onsubmit = (event) => {
      event.preventDefault();
      resolve(undefined);
    };
  });
  setToken(input.value.trim());
  input.value = "";
  form.hidden = true;
}
