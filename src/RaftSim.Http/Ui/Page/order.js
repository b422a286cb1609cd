// The order of the servers' rows: failing ones first. It stays as it is while the user points at them.

import { byId, say } from "./dom.js";
import { compareNames } from "./words.js";

// A finger does not hover. The order stays for this long after a touch.
const TouchHold = 3_000;

let shown = [];
let heldUntil = 0;

/** Returns the servers in the order to show them: by rank and name. While the order stays, new ones come last. */
export function inOrder(servers, rankOf) {
  const wanted = [...servers].sort((a, b) => rankOf(a) - rankOf(b) || compareNames(a.Name, b.Name));
  const placeOf = server => shown.includes(server.Name) ? shown.indexOf(server.Name) : shown.length;
  const ordered = performance.now() < heldUntil ? [...wanted].sort((a, b) => placeOf(a) - placeOf(b)) : wanted;
  shown = ordered.map(server => server.Name);
  say(byId("held"), ordered.some((server, i) => server !== wanted[i]) ? "order paused" : "");
  return ordered;
}

/** Changes the page, and scrolls so that the row under the pointer keeps its place when texts above it grow or shrink. */
export function steadily(change) {
  const row = heldUntil === Infinity ? document.querySelector("#table .row:hover") : null;
  const top = row?.getBoundingClientRect().top;
  change();
  if (row?.isConnected && row.getBoundingClientRect().top !== top) {
    scrollBy(0, row.getBoundingClientRect().top - top);
  }
}

for (const type of ["pointerenter", "pointerleave"]) {
  byId("table").addEventListener(type, event => {
    heldUntil = type === "pointerenter" ? Infinity : event.pointerType === "touch" ? performance.now() + TouchHold : 0;
  });
}
