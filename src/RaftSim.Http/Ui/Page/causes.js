// Says one sentence for all servers of which autopilot says the same, apart from names and numbers. Pure functions.

import { compareNames, groupsOf, listText, millisecondsOf, shortListText } from "./words.js";

// A whole number, or a duration as Go writes it.
const Quantity = /(?<![\w.])((?:[\d.]+(?:ns|µs|ms|s|m|h))+|\d+)(?!\w)/;

// Autopilot reports health every two seconds.
const AtOnce = 1_000;
const Plurals = { "it is": "they are", "it has": "they have", "it was": "they were", its: "their" };

export const names = servers => shortListText(servers.map(server => server.Name));

/** Calls `say` with each group of servers and their common text, and joins the sentences. The largest group comes first. */
export function grouped(servers, textOf, say) {
  // Quantities are at the odd places.
  const partsOf = server => textOf(server).split(" ").map(word => withoutName(word, server.Name)).join(" ").split(Quantity);
  return groupsOf(servers, server => partsOf(server).filter((_, i) => i % 2 === 0).join("#"))
    .sort((a, b) => b.length - a.length)
    .map(group => say(group, group.length === 1 ? textOf(group[0]) : merge(group.map(partsOf)))).join(" ");
}

/** Makes one event of those that report the same change of health for several servers at once. */
export function mergedEvents(events) {
  const partsOf = event => event.Kind === "health" && event.Server ? /^(\S+) is (.*)/.exec(event.Text) : null;
  const runs = [];
  for (const event of events) {
    const first = runs.at(-1)?.[0], [, name, rest] = partsOf(event) ?? [];
    const isSame = first && rest && partsOf(first)?.[2] === rest && event.Time - first.Time < AtOnce;
    if (isSame) {
      runs.at(-1).push({ ...event, name });
    } else {
      runs.push([{ ...event, name }]);
    }
  }
  return runs.map(run => run.length === 1 ? run[0] : {
    ...run[0], Text: `${listText(run.map(event => event.name).sort(compareNames))} are ${plural(partsOf(run[0])[2])}` });
}

const plural = text => text.replace(/\b(it is|it has|it was|its)\b/g, singular => Plurals[singular]);

const withoutName = (word, name) => word === name ? "them" : word === `${name}:` ? "them:" : word;

const merge = texts => texts[0].map((part, i) => i % 2 === 1 ? rangeText(texts.map(parts => parts[i])) : plural(part)).join("");

function rangeText(quantities) {
  const sizeOf = text => /^\d+$/.test(text) ? Number(text) : millisecondsOf(text);
  const sorted = quantities.sort((a, b) => sizeOf(a) - sizeOf(b));
  return sorted[0] === sorted.at(-1) ? sorted[0] : `${sorted[0]} to ${sorted.at(-1)}`;
}
