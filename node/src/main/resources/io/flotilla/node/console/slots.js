// The hash slots as one bar, colored and numbered by shard, with the moving slots marked.

import { byId, h, icon, render } from "./dom.js";
import { ranges } from "./format.js";

/** @import { MovingSlots, SlotRange, State } from "./api.js" */

const SLOTS = 16384;

/** The golden angle, which keeps the hues of neighboring numbers far apart. */
const HUE_STEP_DEGREES = 137.5;

const DIGIT_PIXELS = 7;

/** @param {number} shardNumber */
export const shardColor = (shardNumber) => `oklch(var(--shard-tone) ${(250 + shardNumber * HUE_STEP_DEGREES) % 360})`;

/** @param {SlotRange} range */
const placed = ({ first, last }) => ({ "--first": first / SLOTS, "--size": (last - first + 1) / SLOTS });

/**
 * Returns the parts of a range that are not moving.
 * @param {SlotRange} owned
 * @param {MovingSlots[]} moving in ascending order
 */
function staying(owned, moving) {
  const parts = [];
  let first = owned.first;
  for (const { range } of moving.filter((each) => each.range.last >= owned.first && each.range.first <= owned.last)) {
    parts.push({ first, last: range.first - 1 });
    first = range.last + 1;
  }
  return [...parts, { first, last: owned.last }].filter((part) => part.first <= part.last);
}

/** @param {State} state */
export function renderSlots({ status, moving }) {
  const pixelsPerSlot = byId("slots").clientWidth / SLOTS;
  const owned = status.shards.flatMap((shard) =>
    shard.slots
      .flatMap((range) => staying(range, moving))
      .map((range) => {
        const isDown = shard.health === "down";
        const fits = (range.last - range.first + 1) * pixelsPerSlot >= `${shard.number}`.length * DIGIT_PIXELS + 2;
        return h(
          "span",
          {
            class: isDown ? "range unserved" : "range",
            title: `Slots ${ranges([range])}: shard ${shard.number}${isDown ? ", not served" : ""}`,
            "--color": shardColor(shard.number),
            ...placed(range),
          },
          fits && shard.number,
        );
      }),
  );
  /** @type {Map<string, SlotRange[]>} */
  const moves = new Map();
  for (const { range, shard_number, moving_to_shard_id } of moving) {
    const target = status.shards.find((shard) => shard.shard_id === moving_to_shard_id);
    const route = `from shard ${shard_number} to shard ${target?.number ?? "?"}`;
    moves.set(route, [...(moves.get(route) ?? []), range]);
  }
  const unserved = status.slots_assigned - status.slots_served;
  render(
    byId("slots"),
    h(
      "div",
      { class: "heading" },
      h("h3", {}, "Slots"),
      h(
        "span",
        { class: "keys" },
        unserved > 0 && h("span", { class: "key bad" }, h("span", { class: "swatch unserved" }), `${unserved} not served`),
        [...moves].map(([route, slots]) =>
          h("span", { class: "key" }, h("span", { class: "swatch moving" }), `${ranges(slots)} moving ${route}`),
        ),
      ),
    ),
    h(
      "div",
      { class: "slot-bar", role: "img", "aria-label": "Slots by shard. The details of a shard list its slots." },
      owned,
      moving.map(({ range, shard_number }) =>
        h(
          "span",
          { class: "range moving", title: `Slots ${ranges([range])} are moving`, "--color": shardColor(shard_number), ...placed(range) },
          icon("move"),
        ),
      ),
    ),
    h(
      "div",
      { class: "slot-scale", "aria-hidden": "true" },
      [0, SLOTS / 4, SLOTS / 2, (SLOTS * 3) / 4, SLOTS - 1].map((slot) => h("span", {}, slot)),
    ),
  );
}
