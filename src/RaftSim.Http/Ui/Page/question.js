// Asks before something is done, says what it costs, and shows how it went.

import { byId, make, say, show } from "./dom.js";

let act = null;

/** Shows an answer, which needs no decision. */
export const inform = (title, texts) => confirm(title, texts, "", null);

/** Shows that a request has failed. */
export function informOfFailure(title, problem) {
  inform(title, []);
  say(byId("question-error"), problem);
}

/** Opens the question. `perform` does it and answers with what went wrong; empty if nothing did. */
export function confirm(title, costs, yes, perform) {
  say(byId("question-title"), title);
  say(byId("question-yes"), yes);
  say(byId("question-error"), "");
  byId("question-cost").replaceChildren(...costs.map(cost => make("li", { textContent: cost })));
  byId("question-yes").disabled = false;
  show(byId("question-yes"), perform !== null);
  say(byId("question-no"), perform === null ? "Close" : "Cancel");
  act = perform;
  byId("question").showModal();
  byId("question-no").focus();
}

byId("question-yes").addEventListener("click", async event => {
  event.preventDefault();
  const button = byId("question-yes"), title = button.textContent, perform = act;
  button.disabled = true;
  say(byId("question-error"), "");
  say(button, "Working…");
  const problem = await perform();
  say(button, title);
  button.disabled = false;
  const isOpen = perform === act && byId("question").open;
  if (isOpen && problem) {
    say(byId("question-error"), problem);
  } else if (isOpen) {
    byId("question").close();
  } else if (problem) {
    // The user has not waited for the reply.
    informOfFailure(`${title}: the request failed`, problem);
  }
});
