// The open variable. It follows the cluster until the user edits it. A write succeeds only if the variable is as the user saw it.

import { blame, byId, enable, make, report, say, show } from "./dom.js";
import { addItem, allowItems, loadItems, pairsOf, readItems, shownText } from "./items.js";
import { confirm, showQuestion } from "./question.js";
import { change } from "./store.js";
import { clockText, lacksText, listText, whyNoChange, whyNoPath } from "./words.js";

// `path` is empty for a variable that is not saved yet. The fields began as `base`, and the cluster has `current`; both are null
// for a variable that does not exist. `rights` is null until the variable has been read with the present token.
// `isUnknown`: the last attempt to read it has failed.
let open = null;
let isSaving = false;
let isReachable = true;
let changed = null;

const isSame = (items, other) => JSON.stringify(pairsOf(items)) === JSON.stringify(pairsOf(other));
const isTyped = items => readItems().items !== undefined && isSame(readItems().items, items);
const isEdited = () => open !== null && !isTyped(open.base?.Items);
const isInConflict = () => isEdited() && open.rights !== null && open.current?.ModifyIndex !== open.base?.ModifyIndex;
const typedPath = () => open.path || byId("path").value.trim();

/** The path of the open variable and its last known state; null if no saved variable is open. */
export const opened = () => open?.path ? { path: open.path, known: open.current } : null;

/** How a sentence refers to the variable that has unsaved changes; empty if there is none. */
export const unsavedVariable = () => isEdited() ? typedPath() || "the new variable" : "";

/** Sets the function that reads the variables again. */
export const onChange = refresh => changed = refresh;

/** Opens a variable, or a new one for an empty path. Asks first if that would discard what the user has typed. */
export function openVariable(path, start = "") {
  leave(() => {
    open = { path, base: null, current: null, rights: path ? null : { MayRead: true, MayWrite: true } };
    loadItems({});
    if (!path) {
      addItem();
    }
    byId("path").value = start;
    blame(byId("path"), "");
    tell("");
    update();
    byId(path ? "variable-title" : "path").focus();
  });
}

function leave(next, ...otherCosts) {
  const proceed = () => {
    next();
    changed();
  };
  if (isEdited()) {
    const costs = [`The changes to ${unsavedVariable()} are not saved.`, ...otherCosts];
    confirm(() => ({ title: "Discard your changes?", costs }), "Discard", () => {
      byId("question").close();
      proceed();
    });
  } else {
    proceed();
  }
}

function clear() {
  open = null;
  loadItems({});
  showConflict(null);
  update();
}

function close() {
  clear();
  byId("prefix").focus();
}

/** Closes the variable. One with unsaved changes is only hidden, until it has been read with the next token. */
export function suspendVariable() {
  if (!isEdited()) {
    clear();
  } else if (open.path) {
    open.rights = null;
  }
  tell("");
  update();
}

/** Closes the variable and calls `next`, which reloads the page. Asks first if that would discard what the user has typed. */
export function closeVariable(next) {
  if (open === null) {
    next();
  } else {
    leave(() => {
      clear();
      next();
    }, "The page starts anew, so other unsaved changes are lost, too.");
  }
}

/** Offers changes only while a server can take them. */
export function setReachable(isSo) {
  isReachable = isSo;
  update();
}

/** Takes the variable as the cluster has it now. */
export function takeVariable(variable, rights) {
  if (isSaving) {
    return;
  }
  const isChanged = variable?.ModifyIndex !== open.base?.ModifyIndex || !isSame(variable?.Items, open.base?.Items);
  Object.assign(open, { current: variable, rights, isUnknown: false });

  // What was typed has the secrets, too, so it goes with the permission to read them.
  if (!rights.MayRead || (isChanged && !isEdited())) {
    // Otherwise the last message stays, because a token that may only write has nothing else.
    if (rights.MayRead) {
      tell("");
    } else if (isEdited()) {
      tell("Your changes were discarded, because this token may not read the variable.", true);
    }
    loadItems(variable?.Items, rights.MayRead);
    open.base = variable;
  } else if (variable?.Items && (isTyped(variable.Items) || (open.base && isSame(variable.Items, open.base.Items)))) {
    // Nothing would be lost: only the lock has changed, or the cluster has what was typed.
    open.base = variable;
  }
  update();
}

/** Takes the news that the server cannot say how the variable is now. */
export function takeUnknown() {
  open.isUnknown = true;
  update();
}

function factsText({ path, current, rights, isUnknown }) {
  if (isUnknown) {
    return "It cannot be read now.";
  }
  if (!path || !rights) {
    return path ? "Reading…" : "";
  }
  return current ? `Changed at ${clockText(current.ModifyTime / 1e6, Date.now())}, ModifyIndex ${current.ModifyIndex}.`
    : rights.MayRead ? "It has been deleted." : "";
}

const Rights = [
  ["MayRead", "read", "variables:read"], ["MayWrite", "change", "variables:write"], ["MayDestroy", "delete", "variables:destroy"],
];

function rightsText({ path, rights }) {
  const missing = path && rights ? Rights.filter(([right]) => !rights[right]) : [];
  return missing.length === 0 ? ""
    : lacksText(`${listText(missing.map(([, verb]) => verb), "or")} it`, ...missing.map(([, , permission]) => permission));
}

function update() {
  show(byId("variable"), open !== null);
  if (open === null) {
    return;
  }
  const { path, current, rights } = open, lock = current?.Lock, canSend = isReachable && !isSaving;
  const hasFields = rights !== null && (!path || isEdited() || current?.Items !== undefined);
  const mayWrite = hasFields && rights.MayWrite;
  say(byId("variable-title"), path || "New variable");
  say(byId("variable-facts"), factsText(open));
  say(byId("variable-rights"), rightsText(open));
  say(byId("variable-lock"), lock ? `Locked, with a TTL of ${lock.TTL}. Only the lock's holder can change or delete it.` : "");
  show(byId("path-field"), !path);
  show(byId("items"), hasFields);
  allowItems(mayWrite);
  offer("variable-save", mayWrite, canSend && (!path || (isEdited() && !lock)));
  offer("variable-undo", path !== "" && (mayWrite || isEdited()), !isSaving && isEdited());
  offer("variable-delete", path !== "" && current !== null && rights?.MayDestroy, canSend && !lock);
  offer("overwrite", mayWrite, canSend && !lock);
  showConflict(current);
  showQuestion();
}

function offer(id, isShown, isEnabled) {
  show(byId(id), isShown);
  enable(byId(id), isEnabled);
}

function showConflict(current) {
  const isShown = isInConflict(), theirs = byId("conflict-items"), version = isShown ? JSON.stringify(current) : "";
  show(byId("conflict"), isShown);
  say(byId("conflict-text"), !isShown ? "" : !current ? "This variable was deleted elsewhere. Your text is still here."
    : `${open.path ? "This variable was changed elsewhere" : "This variable exists already"}.`
      + (current.Items ? " It now has:" : ""));
  say(byId("overwrite"), current ? "Overwrite it with my text" : "Create it again");
  if (theirs.version !== version) {
    theirs.version = version;
    theirs.replaceChildren(...pairsOf(isShown ? current?.Items : {}).flatMap(([key, value]) =>
      [make("dt", { textContent: shownText(key, true) }), make("dd", { textContent: shownText(value, false) })]));
  }
}

const tell = (...result) => report(byId("variable-result"), ...result);

// Writes the fields if the cluster still has `expected`.
async function save(expected) {
  const saved = open, path = typedPath(), { items, wrong, problem } = readItems();
  if (!saved.path && !blame(byId("path"), whyNoPath(path))) {
    byId("path").focus();
  } else if (wrong) {
    blame(wrong, problem);
    wrong.focus();
  } else if (pairsOf(items).length === 0) {
    tell("Not saved: a variable needs at least one item.", true);
  } else {
    isSaving = true;
    tell("Saving…");
    update();
    const result = await change(path, expected?.ModifyIndex ?? 0, items).catch(error => ({ error }));
    isSaving = false;
    if (open === saved) {
      conclude(path, result);
    }
    update();
    changed();
  }
}

const Refusals = { locked: "the variable is locked", changed: "the variable was changed elsewhere" };

function conclude(path, { refusal, variable = open.current, error }) {
  if (error) {
    tell(error.message, true, error.isTransient);
  } else if (refusal) {
    open.current = variable;
    tell(`Not saved: ${refusal === "changed" && !open.path ? "this path is in use" : Refusals[refusal]}.`, true);
  } else {
    Object.assign(open, { path, base: variable, current: variable });
    tell("Saved.");
  }
}

function costOfDeletion(now, variable) {
  const { current } = variable;
  if (!now.Leader) {
    return { obstacle: whyNoChange(now) };
  }
  if (!current || current.Lock) {
    return { obstacle: current ? "It has been locked." : "It has been deleted." };
  }
  return { costs: ["All its keys and values are deleted. This cannot be undone.", factsText(variable)] };
}

function askToDelete() {
  const chosen = open, { path } = chosen;
  confirm(now => ({ title: `Delete ${path}?`, ...costOfDeletion(now, chosen) }), "Delete", async () => {
    const { refusal, variable, error } =
      await change(path, chosen.current.ModifyIndex, null).catch(thrown => ({ error: thrown }));
    if (variable === null && open?.path === path) {
      byId("question").close();
      close();
    }
    changed();
    return variable === null ? "" : error?.message ?? `Not deleted: ${Refusals[refusal]}.`;
  });
}

const Buttons = {
  "variable-save": () => save(open.base),
  overwrite: () => {
    byId("variable-save").focus();
    save(open.current);
  },
  "variable-undo": () => {
    open.base = open.current;
    loadItems(open.base?.Items);
    tell("");
    update();
  },
  "variable-delete": askToDelete,
  "variable-close": () => leave(close),
  "item-add": () => addItem().key.input.focus(),
};

for (const [id, act] of Object.entries(Buttons)) {
  byId(id).addEventListener("click", event => {
    event.preventDefault();
    act();
  });
}

byId("variable").addEventListener("input", event => {
  if (event.target === byId("path")) {
    blame(byId("path"), "");
    open.current = null;
  }
  tell("");
  update();
});

addEventListener("beforeunload", event => {
  if (isEdited()) {
    event.preventDefault();
  }
});
