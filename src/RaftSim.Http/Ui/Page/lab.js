// What only `raftsim cluster` has: its servers can be killed, paused and cut off. Elsewhere there is no such path.

import { byId, make, say } from "./dom.js";
import { ask } from "./feed.js";

const Actions = {
  running: [["kill", "Kill"], ["pause", "Pause"], ["cut-off", "Cut off"]],
  stopped: [["start", "Start"]],
  paused: [["resume", "Resume"], ["kill", "Kill"]],
  "cut-off": [["reconnect", "Reconnect"], ["kill", "Kill"]],
};

const Refresh = 2_000;

let servers = [];
let canAdd = false;

export const labOf = () => servers;
export const canAddServer = () => canAdd;

/** Where the page of another server is; null if that is not known. */
export function pageOf(name) {
  const server = servers.find(one => one.Name === name);
  return server ? `${location.protocol}//${server.Http}/ui/` : null;
}

/** Follows the lab from now on. */
export async function openLab(changed) {
  take(await ask("GET", "lab"), changed);
  byId("add").onclick = () => perform("add", "", changed);
  setInterval(async () => {
    if (!document.hidden) {
      take(await ask("GET", "lab"), changed);
    }
  }, Refresh);
  perform.changed = changed;
}

function take(reply, changed) {
  if (reply.ok) {
    const lab = JSON.parse(reply.text);
    servers = lab.Servers;
    canAdd = lab.CanAdd;
    changed();
  }
}

async function perform(action, server, changed) {
  const reply = await ask("POST", "lab", JSON.stringify({ Action: action, Server: server }));
  take(reply, changed);
  say(byId("lab-error"), reply.ok ? "" : reply.text);
}

/** Puts the buttons for a server into its row. They change only when its state does. */
export function labActions(place, name, isOffered) {
  const server = servers.find(one => one.Name === name);
  const state = isOffered && server ? server.State : "";
  if (place.dataset.state === state) {
    return;
  }
  const hadFocus = place.contains(document.activeElement), focused = document.activeElement.ariaLabel;
  place.dataset.state = state;
  place.replaceChildren(...(Actions[state] ?? []).map(([action, title]) => make("button", {
    type: "button", textContent: title, "aria-label": `${title} ${name}`,
    onclick: () => {
      place.dataset.acted = state;
      perform(action, name, perform.changed);
    },
  })));

  // After a change from elsewhere, a key must not trigger another action than the one that had the focus.
  const next = "acted" in place.dataset ? place.firstChild : [...place.children].find(one => one.ariaLabel === focused);
  delete place.dataset.acted;
  if (hadFocus) {
    (next ?? byId("servers")).focus({ preventScroll: true });
  }
}
