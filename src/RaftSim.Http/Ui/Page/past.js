// The last hour: how many failures the cluster would have survived, and what happened.

import { byId, make, say, show } from "./dom.js";
import { clockText, compareNames, listText, plainText, spanText } from "./words.js";

const Hour = 3_600_000;
const Few = 12;
const Width = 3_600;
const Height = 30;
const BarMin = 4;
const Kinds = { health: "health", action: "autopilot", refusal: "not done", leader: "leader", member: "member" };

// Autopilot reports health every two seconds.
const AtOnce = 1_000;
const Plurals = { "it is": "they are", "it has": "they have", "it was": "they were", its: "their" };

let isAll = false;

const kindOf = state => state.State !== "led" ? state.State : state.FailureTolerance > 0 ? "safe" : "edge";

/** The states as spans of the last hour: from, to, kind and tolerance. They begin with a known one, and end at `seen`. */
export function spansOf(states, now, seen) {
  const spans = states.map((state, i) => ({
    from: Math.max(state.Since, now - Hour), to: Math.min(states[i + 1]?.Since ?? seen, seen),
    kind: kindOf(state), tolerance: state.FailureTolerance,
  })).filter(span => span.to > span.from);
  return spans[0]?.kind === "unknown" ? spans.slice(1) : spans;
}

/** The last hour in words. */
export function hourText(spans) {
  const lasted = kind => spans.filter(span => span.kind === kind).reduce((sum, span) => sum + span.to - span.from, 0);
  const known = spans.reduce((sum, span) => sum + span.to - span.from, 0) - lasted("unknown");
  if (known <= 0) {
    return "No data for the last hour yet.";
  }
  const period = known > Hour - 60_000 ? "In the last hour" : `In the ${spanText(known)} that this server has observed`;
  const parts = [];
  if (lasted("leaderless") > 0) {
    parts.push(`${spanText(lasted("leaderless"))} without a leader`);
  }
  if (lasted("edge") > 0) {
    parts.push(`${spanText(lasted("edge"))} in which one more failure would have stopped the cluster`);
  }
  return parts.length === 0 ? `${period}, the cluster could always survive a failure.` : `${period}: ${parts.join(", and ")}.`;
}

// Unlike spanText, it does not round 110 s down to 1 min: the middle of the axis must be half of its length.
function agoText(span) {
  const seconds = Math.round(span / 1_000), rest = seconds > 60 && seconds < 600 ? seconds % 60 : 0;
  return `${spanText(span)}${rest > 0 ? ` ${rest} s` : ""} ago`;
}

/** Draws the last hour, or as much of it as the server has seen, over the whole width. */
export function showHour(states, now, seen) {
  const spans = spansOf(states, now, seen), most = Math.max(1, ...spans.map(span => span.tolerance));
  const strip = byId("strip"), length = Math.max(1, now - (spans[0]?.from ?? now));
  while (strip.childElementCount < spans.length) {
    strip.append(document.createElementNS("http://www.w3.org/2000/svg", "rect"));
  }
  while (strip.childElementCount > spans.length) {
    strip.lastElementChild.remove();
  }
  spans.forEach((span, i) => {
    const bar = strip.children[i];
    const height = span.kind === "edge" ? Height / 2 : span.kind === "safe" ? Height * (1 + span.tolerance / most) / 2 : Height;
    bar.setAttribute("class", span.kind);
    bar.setAttribute("x", Math.min(Width - BarMin, (span.from - now + length) / length * Width));
    bar.setAttribute("width", Math.max(BarMin, (span.to - span.from) / length * Width));
    bar.setAttribute("y", Height - height);
    bar.setAttribute("height", height);
  });
  say(byId("hour-start"), agoText(length));
  say(byId("hour-middle"), agoText(length / 2));
  say(byId("hour-text"), hourText(spans));
}

const plural = text => text.replace(/\b(it is|it has|it was|its)\b/g, singular => Plurals[singular]);

// Makes one event of those that report the same change of health for several servers at once.
function mergedEvents(events) {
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

/** Lists the events, the newest first. */
export function showEvents(past, now, region) {
  const events = mergedEvents(past.Events.filter(event => event.Time > now - Hour)
    .map(event => ({ ...event, Text: plainText(event.Text, region) }))).reverse();
  const shown = events.slice(0, isAll ? events.length : Few);
  byId("events").replaceChildren(...shown.map(event => make("li", {},
    make("time", { dateTime: new Date(event.Time).toISOString(), title: clockText(event.Time, now) }),
    make("span", { className: "kind", textContent: Kinds[event.Kind] ?? event.Kind }),
    make("span", { className: "text", textContent: event.Text }))));
  if (events.length === 0) {
    byId("events").append(make("li", { className: "none", textContent: "Nothing in the last hour." }));
  }
  show(byId("more"), events.length > Few);
  say(byId("more"), isAll ? "Show fewer" : `Show all ${events.length}`);
  byId("more").onclick = () => {
    isAll = !isAll;
    showEvents(past, now, region);
    tickEvents(now);
  };
}

/** Says how long ago the events were. */
export function tickEvents(now) {
  for (const time of byId("events").querySelectorAll("time")) {
    say(time, `${spanText(now - Date.parse(time.dateTime))} ago`);
  }
}
