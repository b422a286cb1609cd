// The settings of autopilot. Each field follows the cluster until the user edits it. If the cluster's value then changes too, the
// user must choose between the two. A write succeeds only if the settings are as the page has shown them.

import { costOfSettings } from "./cost.js";
import { blame, byId, enable, make, report, say, setText, show } from "./dom.js";
import { ask, isUnavailable } from "./feed.js";
import { confirm } from "./question.js";
import { lacksText, nanosecondsOf, whyNoChange, whyNoDuration, whyNoNumber } from "./words.js";

// `whyNot` validates what was entered. For valid entries, `value` is the same for all spellings, and `json` is sent.
const duration = mayBeZero => ({ whyNot: text => whyNoDuration(text, mayBeZero), value: nanosecondsOf, json: JSON.stringify });
const Switch = { whyNot: () => "", value: Boolean, json: String };

// JavaScript's numbers would round a large one.
const Count = { whyNot: whyNoNumber, value: BigInt, json: text => String(BigInt(text)) };

const Fields = [
  ["ServerStabilizationTime", "Time a server must be healthy before promotion", duration(true)],
  ["LastContactThreshold", "Maximum time without leader contact", duration(false)],
  ["MaxTrailingLogs", "Maximum log entries behind the leader", Count],
  ["MinQuorum", "Minimum voters left by cleanup", Count],
  ["CleanupDeadServers", "Remove dead servers", Switch],
  ["EnableRedundancyZones", "One voter for each redundancy zone", Switch],
  ["DisableUpgradeMigration", "Do not move the votes to servers of a newer version", Switch],
  ["EnableCustomUpgrades", "Use custom upgrade versions", Switch],
].map(([name, title, kind]) => ({ name, title, kind }));

let cluster = null;

// The cluster's settings. After a save, they have no ModifyIndex until the server tells it.
let known = null;

// For each field, the cluster's value that the user has last seen or decided against.
let base = {};

// What was sent last. The live state can show it before the server's reply does.
let written = null;
let isSaving = false;

const entered = ({ name, kind }) => kind === Switch ? byId(name).checked : byId(name).value.trim();
const isSame = ({ kind }, one, other) =>
  one === other || (!kind.whyNot(one) && !kind.whyNot(other) && kind.value(one) === kind.value(other));
const isEdited = field => !isSame(field, entered(field), known[field.name]);
const isInConflict = field => isEdited(field) && !isSame(field, base[field.name], known[field.name]);
const valueText = value => value === true ? "on" : value === false ? "off" : value;

/** Whether the form has changes that are not saved. */
export const hasUnsavedSettings = () => known !== null && Fields.some(isEdited);

function makeField(field) {
  const { name, title, kind } = field, isSwitch = kind === Switch;
  const label = make("label", { htmlFor: name }, `${title} `, make("code", { textContent: name }));
  const input = make("input", {
    id: name, type: isSwitch ? "checkbox" : "text", autocomplete: "off", "aria-describedby": `${name}-error ${name}-theirs` });
  const choice = (id, textContent, resolve) => make("button", { id: `${name}-${id}`, type: "button", textContent, onclick: () => {
    resolve(field);
    input.focus();
    tell("");
  } });

  // A field is validated on saving. An error that appeared on leaving it would move the target of the click that leaves it.
  input.addEventListener("input", () => {
    blame(input, "");
    tell("");
  });
  return make("div", { className: isSwitch ? "field check" : "field" }, ...isSwitch ? [input, label] : [label, input],
    make("p", { id: `${name}-error`, className: "error" }),
    make("div", { id: `${name}-conflict`, className: "conflict" }, make("p", { id: `${name}-theirs`, role: "alert" }),
      choice("keep", "Keep my value", accept), choice("take", "Use that value", load)));
}

function build(form) {
  const undo = () => {
    Fields.forEach(load);
    tell("");
  };
  form.append(...Fields.map(makeField), make("p", { id: "settings-result", className: "result", role: "status" }),
    make("div", { id: "settings-buttons", className: "bar" },
      make("button", { id: "save", type: "submit", className: "main", textContent: "Save" }),
      make("button", { id: "undo", type: "button", textContent: "Undo", onclick: undo })));
  form.addEventListener("submit", event => {
    event.preventDefault();
    submit();
  });
}

const accept = ({ name }) => base[name] = known[name];

function load(field) {
  accept(field);
  if (field.kind === Switch) {
    byId(field.name).checked = known[field.name];
  } else {
    setText(byId(field.name), known[field.name]);
  }
  blame(byId(field.name), "");
}

// Takes the settings as the cluster has them now.
function take(settings) {
  const untouched = Fields.filter(field => known === null || !isEdited(field)), isFirst = known === null;
  known = settings;
  for (const field of Fields) {
    const isOwn = written !== null && isSame(field, written[field.name], known[field.name]);
    if (isFirst || (isEdited(field) && untouched.includes(field) && !isOwn)) {
      load(field);
    } else if (isOwn || !isEdited(field)) {
      accept(field);
    }
  }
}

function update() {
  for (const field of Fields) {
    const text = isInConflict(field) ? `This setting was changed elsewhere, to ${valueText(known[field.name])}.` : "";
    show(byId(`${field.name}-conflict`), text !== "");
    say(byId(`${field.name}-theirs`), text);
  }
  const hasEdits = Fields.some(isEdited);
  enable(byId("undo"), hasEdits);
  enable(byId("save"), hasEdits && !isSaving && known.ModifyIndex !== undefined && !whyNoChange(cluster));
}

function tell(...result) {
  report(byId("settings-result"), ...result);
  update();
}

function submit() {
  const [wrong] = Fields.filter(field => !blame(byId(field.name), field.kind.whyNot(entered(field))));
  const disputed = Fields.find(isInConflict);
  if (wrong) {
    byId(wrong.name).focus();
    return;
  }
  if (disputed) {
    tell(`Not saved: first choose a value for ${disputed.name}.`, true);
    byId(disputed.name).focus();
    return;
  }

  // The index is taken now, so that a change during the question is not overwritten.
  const values = Object.fromEntries(Fields.map(field => [field.name, entered(field)])), index = known.ModifyIndex;
  const before = known, first = cluster;
  const describe = now => ({
    title: "Save the settings?", costs: costOfSettings(now, before, values, first),
    obstacle: whyNoChange(now) || (known.ModifyIndex === index ? "" : "The settings were changed elsewhere. Check them first."),
  });
  if (describe(cluster).costs.length === 0) {
    write(values, index);
  } else {
    // The form shows how it went.
    confirm(describe, "Save", async () => {
      byId("question").close();
      await write(values, index);
    });
  }
}

async function write(values, index) {
  const members = Fields.map(({ name, kind }) => `"${name}":${kind.json(values[name])}`);
  written = values;
  isSaving = true;
  tell("Saving…");
  const reply = await ask("PUT", `../v1/operator/autopilot/configuration?cas=${index}`, `{${members.join(",")}}`);
  isSaving = false;
  if (reply.json === true) {
    const latest = known;
    base = { ...values };
    known = values;
    if (latest.ModifyIndex !== index) {
      take(latest);
    }
    tell("Saved.");
  } else if (reply.json === false) {
    tell("Not saved: the settings were changed elsewhere in the meantime. Check them, and save again.", true);
  } else {
    tell(`${isUnavailable(reply) ? "The request failed" : "Not saved"}: ${reply.text}`, true, isUnavailable(reply));
  }
  written = null;
}

/** Shows the settings. What somebody is editing stays as it is. */
export function showSettings(now, mayChange) {
  const form = byId("settings"), settings = now.Settings;
  const isNew = settings?.ModifyIndex !== cluster?.Settings?.ModifyIndex;
  cluster = now;
  show(form.closest("section"), settings !== null);
  if (settings === null) {
    return;
  }
  if (form.childElementCount === 0) {
    build(form);
  }
  if (isNew) {
    take(settings);
  }

  // A value that can be neither saved nor undone would look like the cluster's.
  if (!mayChange && hasUnsavedSettings()) {
    Fields.forEach(load);
    tell("Your changes were discarded, because this token may not change the settings.", true);
  }
  update();
  Fields.forEach(({ name }) => byId(name).disabled = !mayChange);
  show(byId("settings-buttons"), mayChange);
  say(byId("settings-notice"), !mayChange ? lacksText("change the settings", "operator:write")
    : `${now.IsBlind ? "These values may be outdated. " : ""}${whyNoChange(now)}`);
}
