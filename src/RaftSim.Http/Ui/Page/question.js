// Asks before something is done, says what it costs, and shows how it went. An open question follows the cluster.

import { byId, enable, make, report, say, show } from "./dom.js";

let cluster = null;

// The latest question. `costs` are those that it has last shown, as JSON.
let asked = null;

/** Shows an answer, which needs no decision. */
export const inform = describe => confirm(describe, "", null);

/** Shows that a request has failed. */
export function informOfFailure(title, problem) {
  inform(() => ({ title, costs: [] }));
  report(byId("question-error"), problem, true);
}

/**
 * Opens the question. For each state of the cluster, `describe` returns its `title`, its `costs`, and the `obstacle` if the
 * action is not possible. `perform` does it and answers with what went wrong; empty if nothing did.
 */
export function confirm(describe, yes, perform) {
  asked = { describe, yes, perform, costs: JSON.stringify(describe(cluster).costs), opener: document.activeElement };
  say(byId("question-yes"), yes);
  say(byId("question-error"), "");
  say(byId("question-change"), "");
  show(byId("question-again"), false);
  byId("question-read").checked = true;
  show(byId("question-yes"), perform !== null);
  say(byId("question-no"), perform === null ? "Close" : "Cancel");
  update();
  byId("question").showModal();
  byId("question-no").focus();
}

/** Takes the state of the cluster, and brings an open question up to date. */
export function showQuestion(now = cluster) {
  cluster = now;

  // The action's own effects are no news.
  if (byId("question").open && !asked.isWorking) {
    update();
  }
}

function update() {
  const { title, costs, obstacle = "" } = asked.describe(cluster), list = byId("question-cost");
  if (!obstacle && JSON.stringify(costs) !== asked.costs) {
    asked.costs = JSON.stringify(costs);
    say(byId("question-change"), "This has changed since the question was opened.");
    show(byId("question-again"), asked.perform !== null);
    byId("question-read").checked = false;
  }
  const shown = obstacle ? [] : costs;
  if (JSON.stringify([...list.children].map(item => item.textContent)) !== JSON.stringify(shown)) {
    list.replaceChildren(...shown.map(cost => make("li", { textContent: cost })));
  }
  say(byId("question-title"), title);
  say(byId("question-obstacle"), obstacle);
  enable(byId("question-yes"), !obstacle && byId("question-read").checked);
}

byId("question-read").addEventListener("change", () => showQuestion());

// The button that gets the focus back is gone if its server has left the table.
byId("question").addEventListener("close", () => {
  if (!asked.opener.isConnected) {
    byId("servers").focus();
  }
});

byId("question-yes").addEventListener("click", async event => {
  event.preventDefault();
  const button = byId("question-yes"), mine = asked;
  mine.isWorking = true;
  enable(button, false);
  say(byId("question-error"), "");
  say(button, "Working…");
  const problem = await mine.perform();
  mine.isWorking = false;
  const isOpen = mine === asked && byId("question").open;
  if (isOpen && problem) {
    // Under the next leader, the question shows whether the action is still needed and possible.
    say(button, mine.yes);
    report(byId("question-error"), problem, true, true);
    update();
  } else if (isOpen) {
    byId("question").close();
  } else if (problem) {
    // The user has not waited for the reply.
    informOfFailure(`${mine.yes}: the request failed`, problem);
  }
});
