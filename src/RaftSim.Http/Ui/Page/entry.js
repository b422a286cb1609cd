// Lets the user enter, change and forget a token, and says why the server has refused the last one.

import { blame, byId, say, show } from "./dom.js";
import { closeVariable, unsavedVariable } from "./editor.js";
import { ask, setToken, token, untilServed } from "./feed.js";
import { hasUnsavedSettings } from "./settings.js";
import { suspendVariables } from "./variables.js";
import { listText } from "./words.js";

// Until the server says otherwise, it may need a token.
let hasTokens = true;

// Whether the form is shown because the server has not accepted the token, and whether the user has asked for it.
let isNeeded = false;
let isWanted = false;

// Goes on with the next token without a reload. Null unless the server has refused a token while there were unsaved changes.
let resume = null;

function update() {
  show(byId("token-reload"), resume === null);
  show(byId("entry"), isNeeded || isWanted);
  say(byId("entry-title"), isNeeded ? "A token is needed" : "Use a token");
  show(byId("entry-cancel"), !isNeeded);
  show(byId("change"), hasTokens && !isNeeded);
  say(byId("change"), token() ? "Change token" : "Enter token");
  show(byId("forget"), token() !== "");
}

function withdrawNeed() {
  if (isNeeded) {
    isWanted = byId("token").value !== "";
    say(byId("entry-cause"), "");
    blame(byId("token"), "");
  }
  isNeeded = false;
  update();
}

/** Takes the news that the server shows the cluster, and whether it has tokens at all. */
export function acceptToken(needsToken) {
  hasTokens = needsToken;
  withdrawNeed();
}

/** Shows the form only while the server fails to check the token. The page goes on asking, because a leader may come. */
export function offerLocalToken(isUnchecked) {
  if (!isUnchecked) {
    withdrawNeed();
  } else if (!isNeeded) {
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

/** Shows only the form for a token. Ends when the page should go on with a new one. */
export async function askForToken(refusal) {
  byId("question").close();
  suspendVariables();
  ["all", "parts", "outage"].forEach(id => show(byId(id), false));
  document.title = "A token is needed – RaftSim";
  byId("icon").href = "old.svg";
  say(byId("link"), "no access");
  byId("link").className = "link closed";
  blame(byId("token"), token() ? await whyRefused(refusal) : "");
  const unsaved = listText([unsavedVariable(), hasUnsavedSettings() && "the settings"].filter(Boolean));
  const { promise: resumed, resolve } = Promise.withResolvers();
  say(byId("entry-cause"),
    unsaved && `Your changes to ${unsaved} are not saved. Enter a token with the same permissions to go on with them.`);
  [resume, isNeeded] = [unsaved ? resolve : null, true];
  update();
  byId("token").focus();
  await resumed;
}

function resumeWith(secret) {
  setToken(secret);
  byId("token").value = "";
  resume();
  [resume, isNeeded, isWanted] = [null, false, false];
  say(byId("entry-cause"), "");
  update();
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
    (resume ? resumeWith : use)(secret);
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
