// The list of variables. It is read again whenever the server has applied more of the log. A blocking query would hold a second
// connection, and a browser has only six to a server for all of its tabs.

import { arrange, byId, enable, make, say, show } from "./dom.js";
import { onChange, opened, openVariable, setReachable, suspendVariable, takeUnknown, takeVariable } from "./editor.js";
import { list, read, rightsOf, setRoot } from "./store.js";
import { clockText, lacksText, whyNoChange } from "./words.js";

const PageSize = 10;
const Patience = 8_000;

// The tokens of the pages up to the one that is shown, and that of the next.
let tokens = [""];
let next = null;
let rows = new Map();
let isStale = false;
let isRestricted = false;

// The state of the cluster that was last read, and the reading that is under way.
let seen = "";
let reading = null;

const prefix = () => byId("prefix").value.trim();

/** Shows the section if the server has variables, and follows their changes. */
export function showVariables(now, access) {
  [byId("variables"), byId("to-variables")].forEach(element => show(element, Boolean(access.Variables)));
  say(byId("variables-stale"), now.Leader ? "" : "may be outdated: no leader is known");
  say(byId("variables-obstacle"), now.Leader ? "" : whyNoChange(now));
  enable(byId("variable-new"), now.Leader !== "");
  setReachable(now.Leader !== "");
  const state = JSON.stringify([now.Id, now.Applied, now.Leader, access]);
  if (access.Variables && state !== seen && reading === null) {
    setRoot(access.Variables);
    [seen, isStale, isRestricted] = [state, !now.Leader, !access.MayManage];
    refresh();
  }
}

/** Removes what was read with a token that no longer works. */
export function suspendVariables() {
  reading?.abort();
  [reading, seen, rows] = [null, "", new Map()];
  byId("paths").replaceChildren();
  say(byId("variables-error"), "");
  suspendVariable();
}

// Replaces a reading that is under way: its result may be older than what the user has just done.
async function refresh() {
  reading?.abort();
  const mine = reading = new AbortController(), timer = setTimeout(() => mine.abort(), Patience);
  const options = { isStale, signal: mine.signal }, { path, known } = opened() ?? {};
  const result = await readAll(path, known, options).catch(error => ({ error }));
  clearTimeout(timer);
  if (reading !== mine) {
    return;
  }
  reading = null;
  say(byId("variables-error"), result.error ? `Cannot read the variables: ${result.error.message}` : "");
  if (result.error) {
    seen = "";
    say(byId("no-paths"), "");
  } else if (result.page.variables.length === 0 && tokens.length > 1) {
    turn(tokens.slice(0, -1));
    return;
  } else {
    showPage(result.page, result.rights);
  }
  if (!path) {
    return;
  }

  // A server without a leader may be behind, so what it lacks need not have been deleted.
  if (result.error || (options.isStale && result.variable === null && result.rights.MayRead)) {
    takeUnknown();
  } else {
    takeVariable(result.variable, result.rights);
  }
}

async function readAll(path, known, options) {
  const rights = await rightsOf(path ?? "", options);
  const [page, variable] = await Promise.all([
    list(prefix(), tokens.at(-1), PageSize, options), path && read(path, known, rights.MayRead, options)]);
  return { rights, page, variable };
}

function makeRow(path) {
  const [name, lock, time] = [{ className: "path", textContent: path }, { className: "badge" }, { className: "small" }]
    .map(properties => make("span", properties));
  const button = make("button", { type: "button", onclick: () => openVariable(path) }, name, lock, time);
  return { element: make("li", {}, button), button, lock, time };
}

function showPage(page, rights) {
  rows = new Map(page.variables.map(({ Path }) => [Path, rows.get(Path) ?? makeRow(Path)]));
  for (const variable of page.variables) {
    const row = rows.get(variable.Path);
    say(row.lock, variable.Lock ? "locked" : "");
    say(row.time, clockText(variable.ModifyTime / 1e6, Date.now()));
    row.button.setAttribute("aria-current", variable.Path === opened()?.path);
  }
  arrange(byId("paths"), [...rows.values()].map(row => row.element));
  say(byId("no-paths"), rows.size > 0 ? "" : `No variables${prefix() ? " with this prefix" : ""}`
    + `${isRestricted ? " that this token may list (variables:list)" : ""}.`);
  next = page.next;
  show(byId("variable-new"), rights.MayCreate);
  say(byId("variables-rights"), rights.MayCreate ? "" : lacksText("create variables", "variables:write"));
  show(byId("pages"), tokens.length > 1 || next !== null);
  say(byId("page-number"), `page ${tokens.length}`);
  enable(byId("page-back"), tokens.length > 1);
  enable(byId("page-next"), next !== null);
}

function turn(to) {
  [tokens, next] = [to, null];
  refresh();
}

onChange(refresh);
byId("prefix").addEventListener("input", () => turn([""]));
byId("page-back").addEventListener("click", () => tokens.length > 1 && turn(tokens.slice(0, -1)));
byId("page-next").addEventListener("click", () => next !== null && turn([...tokens, next]));
byId("variable-new").addEventListener("click", () => openVariable("", prefix()));
