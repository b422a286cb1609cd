// Lets the user enter, change and forget a token, and says why the server has refused the last one.

import { blame, byId, say, show } from "./dom.js";
import { closeVariable, discardVariable } from "./editor.js";
import { ask, setToken, token, untilServed } from "./feed.js";

// Until the server says otherwise, it may need a token.
let hasTokens = true;

// Whether the form is shown because the server has not accepted the token, and whether the user has asked for it.
let isNeeded = false;
let isWanted = false;

function update() {
  show(byId("entry"), isNeeded || isWanted);
  say(byId("entry-title"), isNeeded ? "A token is needed" : "Use a token");
  show(byId("entry-cancel"), !isNeeded);
  show(byId("change"), hasTokens && !isNeeded);
  say(byId("change"), token() ? "Change token" : "Enter token");
  show(byId("forget"), token() !== "");
}

/** Takes the news that the server shows the cluster, and whether it has tokens at all. */
export function acceptToken(needsToken) {
  if (isNeeded) {
    isWanted = byId("token").value !== "";
    say(byId("entry-cause"), "");
    blame(byId("token"), "");
  }
  hasTokens = needsToken;
  isNeeded = false;
  update();
}

/** Shows the form while the server fails to check the token. The page goes on asking, because a leader may come. */
export function askForLocalToken() {
  if (hasTokens && !isNeeded) {
    isNeeded = true;
    say(byId("entry-cause"), "A server that has had no leader since its start cannot check the cluster's tokens. "
      + "It accepts a management token from its own settings, such as --acl-file.");
    blame(byId("token"), token() ? "The server could not check this token." : "");
    update();
  }
}

// The API denies all tokens in the same words, but lets each valid one read itself.
async function whyRefused(refusal) {
  const reply = await ask("GET", "../v1/acl/token/self?stale");
  if (reply.status === 403) {
    return "This token is not valid: it is mistyped, has expired or was deleted.";
  }
  return reply.ok && refusal === "Permission denied" ? "This token lacks the permission operator:read." : refusal;
}

/** Shows only the form for a token. */
export async function askForToken(refusal) {
  byId("question").close();
  discardVariable();
  ["all", "parts", "outage"].forEach(id => show(byId(id), false));
  document.title = "A token is needed – RaftSim";
  byId("icon").href = "old.svg";
  say(byId("link"), "no access");
  byId("link").className = "link closed";
  say(byId("entry-cause"), "");
  blame(byId("token"), token() ? await whyRefused(refusal) : "");
  isNeeded = true;
  update();
  byId("token").focus();
}

// A new page has nothing that was read or typed with the previous token. Without its server, the browser would show an error.
const use = secret => closeVariable(async () => {
  setToken(secret);
  byId("token").value = "";
  document.body.classList.add("reloading");
  update();
  await untilServed();
  location.reload();
});

byId("entry-form").addEventListener("submit", event => {
  event.preventDefault();
  const secret = byId("token").value.trim();
  const isSecret = /^[\x21-\x7e]+$/.test(secret);
  if (blame(byId("token"), isSecret ? "" : "Enter a token's secret: letters, digits and symbols, without spaces")) {
    use(secret);
  }
});

byId("change").addEventListener("click", () => {
  isWanted = true;
  update();
  byId("token").focus();
});

byId("entry-cancel").addEventListener("click", () => {
  isWanted = false;
  byId("token").value = "";
  blame(byId("token"), "");
  update();
  byId("change").focus();
});

byId("forget").addEventListener("click", () => use(""));
update();
