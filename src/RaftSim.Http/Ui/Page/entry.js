// Asks for a token, and says why the server has refused the last one.

import { blame, byId, say, show } from "./dom.js";
import { ask, setToken, token } from "./feed.js";

// The API denies all tokens in the same words, but lets each valid one read itself.
async function whyRefused(refusal) {
  const reply = await ask("GET", "../v1/acl/token/self?stale");
  if (reply.status === 403) {
    return "This token is not valid: it is mistyped, has expired or was deleted.";
  }
  return reply.ok && refusal === "Permission denied" ? "This token lacks the permission operator:read." : refusal;
}

/** Shows only the form for a token, until one is given. */
export async function askForToken(refusal) {
  byId("question").close();
  ["all", "parts", "forget"].forEach(id => show(byId(id), false));
  document.title = "A token is needed – RaftSim";
  byId("icon").href = "old.svg";
  say(byId("link"), "no access");
  byId("link").className = "link closed";
  blame(byId("token"), token() ? await whyRefused(refusal) : "");
  setToken("");
  show(byId("entry"), true);
  byId("token").value = "";
  byId("token").focus();
  await new Promise(resolve => {
    byId("entry-form").onsubmit = event => {
      event.preventDefault();
      const secret = byId("token").value.trim();
      const isSecret = /^[\x21-\x7e]+$/.test(secret);
      if (blame(byId("token"), isSecret ? "" : "Enter a token's secret: letters, digits and symbols, without spaces")) {
        setToken(secret);
        resolve();
      }
    };
  });
}
