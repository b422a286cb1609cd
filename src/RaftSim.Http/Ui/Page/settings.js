// The settings of autopilot. A change is written only if nobody else has changed them since they were read.

import { costOfSettings } from "./cost.js";
import { blame, byId, make, say, show } from "./dom.js";
import { ask } from "./feed.js";
import { confirm } from "./question.js";
import { whyNoDuration, whyNoNumber } from "./words.js";

const Fields = [
  ["ServerStabilizationTime", "Time a server must be healthy before promotion", text => whyNoDuration(text, true)],
  ["LastContactThreshold", "Maximum time without leader contact", text => whyNoDuration(text, false)],
  ["MaxTrailingLogs", "Maximum log entries behind the leader", whyNoNumber],
  ["MinQuorum", "Minimum voters left by cleanup", whyNoNumber],
  ["CleanupDeadServers", "Remove dead servers"],
  ["EnableRedundancyZones", "One voter for each redundancy zone"],
  ["DisableUpgradeMigration", "Do not move the votes to servers of a newer version"],
  ["EnableCustomUpgrades", "Use custom upgrade versions"],
];

// After a change of one's own, until the server tells its index.
const Unknown = -1;

let cluster = null;
let known = null;
let base = null;

// What is being saved. The live state can show it before the server's reply does.
let written = null;

const valueOf = (settings, name) => typeof settings[name] === "boolean" ? settings[name] : String(settings[name]);
const isSame = (settings, other) => other !== null && Fields.every(([name]) => valueOf(settings, name) === valueOf(other, name));
const readInput = input => input.type === "checkbox" ? input.checked : input.value.trim();
const readAll = () => Object.fromEntries(Fields.map(([name]) => [name, readInput(byId(name))]));
const isEdited = () => base !== null && Fields.some(([name]) => readInput(byId(name)) !== valueOf(base, name));

function build(form) {
  for (const [name, title, rule] of Fields) {
    const label = make("label", { htmlFor: name }, `${title} `, make("code", { textContent: name }));
    const error = make("p", { id: `${name}-error`, className: "error" });
    const type = rule ? "text" : "checkbox";
    const input = make("input", { id: name, type, autocomplete: "off", "aria-describedby": error.id });
    form.append(make("div", { className: rule ? "field" : "field check" }, ...rule ? [label, input] : [input, label], error));
    input.addEventListener("input", () => {
      blame(input, "");
      tell("");
      update();
    });
    input.addEventListener("change", () => rule && blame(input, rule(readInput(input))));
  }
  const save = make("button", { id: "save", type: "submit", className: "main", textContent: "Save" });
  const undo = make("button", { id: "undo", type: "button", textContent: "Undo" });
  const result = make("p", { id: "settings-result", className: "result", role: "status" });
  form.append(result, make("div", { className: "bar" }, save, undo));
  undo.addEventListener("click", () => {
    load(known);
    tell("");
  });
  form.addEventListener("submit", event => {
    event.preventDefault();
    submit();
  });
}

function load(settings) {
  base = settings;
  for (const [name] of Fields) {
    const input = byId(name), value = valueOf(settings, name);
    if (input.type === "checkbox") {
      input.checked = value;
    } else {
      input.value = value;
    }
    blame(input, "");
  }
  update();
}

function update() {
  const edited = isEdited();
  byId("save").disabled = !edited || base.ModifyIndex === Unknown;
  byId("undo").disabled = !edited;
}

const tell = (text, isError = false) => {
  say(byId("settings-result"), text);
  byId("settings-result").classList.toggle("error", isError);
};

function submit() {
  const wrong = Fields.filter(([name, , rule]) => rule && !blame(byId(name), rule(readInput(byId(name)))));
  if (wrong.length > 0) {
    byId(wrong[0][0]).focus();
    return;
  }
  const costs = costOfSettings(cluster, base, readAll());
  if (costs.length === 0) {
    write();
  } else {
    // The form shows how it went.
    confirm("Save the settings?", costs, "Save", async () => {
      byId("question").close();
      await write();
    });
  }
}

async function write() {
  // Numbers are written as they were typed: JavaScript would round large ones.
  const members = Fields.map(([name, , rule]) => {
    const value = readInput(byId(name));
    return `${JSON.stringify(name)}:${rule === whyNoNumber || !rule ? value : JSON.stringify(value)}`;
  });
  byId("save").disabled = true;
  tell("Saving…");
  written = readAll();
  const reply = await ask("PUT", `../v1/operator/autopilot/configuration?cas=${base.ModifyIndex}`, `{${members.join(",")}}`);
  if (reply.ok && reply.text.trim() === "true") {
    base = isSame(known, written) ? known : { ...written, ModifyIndex: Unknown };
    tell("Saved.");
  } else if (reply.ok) {
    tell("Not saved: the settings were changed elsewhere. Undo shows the current values.", true);
  } else {
    // The server names the field, or the value.
    const problem = reply.text.replace("Error parsing autopilot config: ", "");
    const named = Fields.find(([name, , rule]) => rule && (reply.text.includes(`.${name} `)
      || reply.text.includes(JSON.stringify(readInput(byId(name))))));
    if (named) {
      blame(byId(named[0]), problem);
      byId(named[0]).focus();
    }
    tell(named ? "Not saved." : `Not saved: ${problem}`, true);
  }
  written = null;
  update();
}

/** Shows the settings. What somebody is editing stays as it is. */
export function showSettings(now, mayChange) {
  const form = byId("settings"), settings = now.Settings;
  cluster = now;
  if (form.childElementCount === 0) {
    build(form);
  }
  show(form.closest("section"), settings !== null);
  if (settings === null) {
    return;
  }
  const isNew = settings.ModifyIndex !== known?.ModifyIndex;
  known = settings;
  if (isNew && (isSame(settings, base) || isSame(settings, written))) {
    base = settings;
    update();
  } else if (isNew && !isEdited()) {
    load(settings);
  } else if (isNew) {
    tell("The settings were changed elsewhere. Undo shows the current values.", true);
  }
  for (const [name, , rule] of Fields) {
    byId(name)[rule ? "readOnly" : "disabled"] = !mayChange;
  }
  show(byId("save"), mayChange);
  show(byId("undo"), mayChange);
}
