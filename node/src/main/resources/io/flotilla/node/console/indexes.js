// The search indexes. A cluster without any shows none.

import { badge, byId, h, render } from "./dom.js";
import { bytes, compactSum, whole } from "./format.js";

/** @import { SearchIndex } from "./api.js" */

const COLUMNS = ["Index", "State", "Documents", "Failures", "Pending", "Files"];

/** @param {SearchIndex[]} indexes */
export function renderIndexes(indexes) {
  const headings = COLUMNS.map((name) => h("th", { scope: "col" }, name));
  render(
    byId("indexes"),
    indexes.length > 0 && [
      h("h2", { id: "indexes-title" }, "Search indexes"),
      h(
        "div",
        { class: "scrolls", tabindex: "0", role: "group", "aria-labelledby": "indexes-title" },
        h("table", {}, h("thead", {}, h("tr", {}, headings)), h("tbody", {}, indexes.map(row))),
      ),
    ],
  );
}

/** @param {SearchIndex} index */
function row(index) {
  return h(
    "tr",
    {},
    h("th", { scope: "row" }, index.name),
    h("td", {}, state(index)),
    h("td", {}, compactSum([index.documents], !index.documents_unknown)),
    h("td", {}, compactSum([index.indexing_failures], !index.documents_unknown)),
    h("td", {}, whole(index.pending_keys)),
    h("td", {}, bytes(index.file_bytes)),
  );
}

/** @param {SearchIndex} index */
function state({ failed_replicas, percent_built }) {
  if (failed_replicas > 0) {
    return badge("bad", "failing");
  }
  return percent_built < 100 ? badge("warning", `${percent_built}% built`) : badge("ok", "built");
}
