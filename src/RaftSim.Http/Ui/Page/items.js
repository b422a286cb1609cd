// The fields for the keys and values of a variable. Every character is kept, even one that a field cannot hold.

import { arrange, blame, byId, make, say, setText, show } from "./dom.js";

// A field would drop, replace or hide these. A text with one of them is shown as a JSON string.
const Hidden = /[^\P{Cc}\n\t]|[\u200b\u2028-\u202e\u2066-\u2069\ufeff]/gu;
const LinesMax = 12;

let rows = [];
let made = 0;

const isOdd = (text, isKey) => text.search(Hidden) >= 0 || (isKey && /^$|[\n\t]/.test(text));
const isEmpty = row => row.key.input.value === "" && row.value.input.value === "";
const quoted = text => JSON.stringify(text).replace(Hidden, char => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`);

/** A key or value as its field shows it. */
export const shownText = (text, isKey) => isOdd(text, isKey) ? quoted(text) : text;

/** The keys and values in the order of the keys. */
export const pairsOf = items => Object.entries(items ?? {}).sort(([a], [b]) => a < b ? -1 : 1);

function makeField(tag, title) {
  const id = `item-${made++}`;
  const input = make(tag, {
    id, spellcheck: false, autocomplete: "off", autocapitalize: "off", "aria-describedby": `${id}-help ${id}-error` });
  const help = make("p", { id: `${id}-help`, className: "help" });
  const element = make("div", { className: `field ${title.toLowerCase()}` },
    make("label", { htmlFor: id, textContent: title }), input, help, make("p", { id: `${id}-error`, className: "error" }));
  input.addEventListener("input", () => fit(input));
  return { element, input, help, isQuoted: false };
}

function fit(input) {
  blame(input, "");
  if (input.type === "textarea") {
    input.rows = Math.min(LinesMax, input.value.split("\n").reduce((sum, line) => sum + 1 + Math.floor(line.length / 40), 0));
  }
}

function fill(field, text, isQuoted) {
  field.isQuoted = isQuoted;
  setText(field.input, isQuoted ? quoted(text) : text);
  say(field.help, isQuoted ? "A JSON string, so that every character is kept." : "");
  fit(field.input);
}

/** Adds an empty item, and returns it. */
export function addItem() {
  const row = { key: makeField("input", "Key"), value: makeField("textarea", "Value"),
    remove: make("button", { type: "button", textContent: "✕", title: "Remove this item", "aria-label": "Remove this item" }) };
  row.element = make("div", { className: "item" }, row.key.element, row.value.element, row.remove);
  row.remove.onclick = () => {
    rows.splice(rows.indexOf(row), 1);
    row.element.remove();
    byId("item-add").focus();
    byId("items").dispatchEvent(new Event("input", { bubbles: true }));
  };
  rows.push(row);
  byId("items").append(row.element);
  fit(row.value.input);
  return row;
}

/** Shows these items. A key keeps its fields, so that the caret stays in its item, or in an empty one with `keepsEmpty`. */
export function loadItems(items, keepsEmpty = false) {
  const byKey = new Map(rows.filter(row => !isEmpty(row)).map(row => [textOf(row.key), row]));
  const empty = keepsEmpty ? rows.filter(isEmpty) : [];
  const filled = pairsOf(items).map(([key, value]) => {
    const row = byKey.get(key) ?? addItem();
    fill(row.key, key, isOdd(key, true));
    fill(row.value, value, isOdd(value, false));
    return row;
  });
  rows = [...filled, ...empty];
  arrange(byId("items"), rows.map(row => row.element));
}

export function allowItems(mayChange) {
  for (const row of rows) {
    row.key.input.readOnly = row.value.input.readOnly = !mayChange;
    show(row.remove, mayChange);
  }
  show(byId("item-add"), mayChange);
}

// Null for a JSON string that is not valid.
function textOf({ input, isQuoted }) {
  try {
    const text = isQuoted ? JSON.parse(input.value) : input.value;
    return typeof text === "string" && !/\p{Cs}/u.test(text) ? text : null;
  } catch {
    return null;
  }
}

/** Returns what the fields hold, without empty rows: `items`, or else the first `wrong` field and its `problem`. */
export function readItems() {
  const items = new Map();
  for (const { key, value } of rows.filter(row => !isEmpty(row))) {
    const invalid = [key, value].find(field => textOf(field) === null);
    const problem = key.input.value === "" ? "Enter a key" : items.has(textOf(key)) ? "Another item has this key" : "";
    if (problem || invalid) {
      return { wrong: (problem ? key : invalid).input, problem: problem || "Enter a JSON string such as \"one\\r\\ntwo\"" };
    }
    items.set(textOf(key), textOf(value));
  }
  return { items: Object.fromEntries(items) };
}
