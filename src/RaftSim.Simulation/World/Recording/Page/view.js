// What is shown: a span of time, a cursor, what is chosen, and what is left out. It is in the address, to be shared.

const SpanMin = 2000;
const view = {
  from: run.from, to: run.end, cursor: run.violation ? run.violation.at : run.from,
  focus: run.from, chosen: -1, isChoiceNew: false, entry: null,
  groups: Groups.map(() => true), servers: Array.from({ length: run.servers }, () => true), lostOnly: false,
};
const listeners = [];
const HiddenAtFirst = "heartbeats";
let isDue = false;

// Tells all that draw, once before the next frame.
function changed() {
  if (isDue) return;
  isDue = true;
  requestAnimationFrame(() => {
    isDue = false;
    for (const listener of listeners) listener();
  });
}

function show(from, to) {
  const whole = run.end - run.from;
  const span = Math.min(Math.max(to - from, SpanMin), whole * 1.04), margin = span * 0.02;
  const start = Math.min(Math.max(from, run.from - margin), run.end + margin - span);
  view.from = start;
  view.to = start + span;
  changed();
}

function zoom(factor, around = (view.from + view.to) / 2) {
  const span = Math.max(view.to - view.from, SpanMin);
  const kept = Math.max(span * factor, SpanMin);
  const share = (around - view.from) / span;
  show(around - kept * share, around + kept * (1 - share));
}

function pan(share) {
  const by = (view.to - view.from) * share;
  show(view.from + by, view.to + by);
}

const showAll = () => show(run.from, run.end);

// What happens first after the start: a fault that does something, an act of a script, or the election of a second leader.
function firstHappening() {
  const c = run.changes, s = run.strikes, found = [];
  const leaders = lanes.flatMap(lane => lane.t.filter((_, i) => lane.state[i] === 3)).sort((a, b) => a - b);
  const strike = s.notes.findIndex(notes => notes.length > 0), note = loneNotes[0];
  if (strike >= 0) found.push({ kind: OfStrike, item: strike, time: s.t[strike] });
  if (note !== undefined) found.push({ kind: OfNote, item: note, time: run.notes.t[note] });
  const elected = leaders[1] ?? (found.length === 0 ? leaders[0] : undefined);
  if (elected !== undefined) {
    const item = c.t.findIndex((time, i) => time === elected && c.state[i] === 3);
    found.push({ kind: OfChange, item, time: elected });
  }
  return found.sort((a, b) => a.time - b.time)[0];
}

function showFirst() {
  const first = firstHappening(), span = Math.min(run.end - run.from, 4e9);
  if (!first) return showAll();
  choose(eventOf(first));
  show(first.time - span * 0.25, first.time + span * 0.75);
}

function showViolation() {
  if (!run.violation) return showFirst();
  const span = Math.min(run.end - run.from, 3e9);
  choose(events.kind.lastIndexOf(OfViolation));
  show(run.violation.at - span * 0.8, run.violation.at + span * 0.2);
}

const isCursorSeen = () => view.cursor >= view.from && view.cursor <= view.to;

// What the lists are about: the cursor, or the middle of a view that has been moved away from it and come to rest.
const focus = () => isCursorSeen() ? view.cursor : view.focus;

function setCursor(time) {
  view.cursor = Math.min(Math.max(time, run.from), run.end);
  changed();
}

// Moves to an event, and so that it can be seen.
function choose(event) {
  view.chosen = event;
  view.isChoiceNew = true;
  view.entry = null;
  const time = events.t[event];
  setCursor(time);
  const span = view.to - view.from, edge = span >= run.end - run.from ? 0 : span * 0.05;
  if (time < view.from + edge || time > view.to - edge) show(time - span / 2, time + span / 2);
}

const isShownMessage = i => view.groups[run.messages.group[i]] && view.servers[run.messages.from[i]]
  && view.servers[run.messages.to[i]] && (!view.lostOnly || run.messages.fate[i] === Lost);

// A search may choose an event that the filters hide.
function isShownEvent(event) {
  if (event === view.chosen) return true;
  if (events.kind[event] === OfMessage) return isShownMessage(events.item[event]);
  const server = eventServer(event);
  return server < 0 || view.servers[server];
}

// A report looks at the cluster this often, so its times are up to this much late.
const ReportInterval = 1e8;

// The event behind a time of a report: the latest step, change of the cluster or change of a role, else the last event shown.
function reportedAt(time) {
  const isNews = i => [OfNote, OfStrike, OfCluster, OfMember, OfViolation].includes(events.kind[i])
    || (events.kind[i] === OfChange && newRoles.has(events.item[i]));
  const last = lastUpTo(events.t, time);
  let news = -1;
  for (let i = last; i >= 0 && events.t[i] >= (news < 0 ? time - ReportInterval : events.t[news]); i--) if (isNews(i)) news = i;
  if (news >= 0) return news;
  for (let i = last; i >= 0; i--) if (isShownEvent(i)) return i;
  return 0;
}

// The parts of the address that hold the filters.
function filterParts() {
  const parts = [], hidden = Groups.filter((_, i) => !view.groups[i]).join(",");
  if (hidden !== HiddenAtFirst) parts.push(`hide=${hidden}`);
  if (view.servers.includes(false)) parts.push(`servers=${view.servers.map((on, i) => on ? i : -1).filter(i => i >= 0)}`);
  if (view.lostOnly) parts.push("lost=1");
  return parts;
}

function writeAddress() {
  const parts = [`t=${timeText(Math.round((view.from + view.to) / 2))}`, `span=${timeText(Math.round(view.to - view.from))}`];
  parts.push(`cursor=${timeText(Math.round(view.cursor))}`, ...filterParts());
  try {
    history.replaceState(null, "", "#" + parts.join("&"));
  } catch {
    // Some browsers keep the address of a local file as it is.
  }
}

// #t=1.2s&span=40ms, with the time in the middle; zoom=N instead of a span is N times nearer than the whole run. Without a time,
// the whole run is shown, and the cursor is at the violation or at what happens first. A report's links add select=1.
function readAddress() {
  const given = new URLSearchParams(location.hash.slice(1));
  const hidden = (given.get("hide") ?? HiddenAtFirst).split(",");
  view.groups = Groups.map(group => !hidden.includes(group));
  view.lostOnly = given.get("lost") === "1";
  const shown = given.get("servers")?.split(",");
  view.servers = view.servers.map((_, i) => shown?.includes(String(i)) ?? true);
  const middle = readTime(given.get("t") ?? ""), cursor = readTime(given.get("cursor") ?? "");
  if (Number.isNaN(middle)) {
    showViolation();
    showAll();
  } else {
    if (view.chosen >= 0 && Math.round(events.t[view.chosen]) !== Math.round(cursor)) view.chosen = -1;
    const near = parseFloat(given.get("zoom") ?? "");
    const asked = near > 0 ? (run.end - run.from) / near : readTime(given.get("span") ?? "");
    const span = asked > 0 ? asked : view.to - view.from;
    show(middle - span / 2, middle + span / 2);
    setCursor(Number.isNaN(cursor) ? middle : cursor);
    if (given.has("select")) choose(reportedAt(Math.round(middle)));
  }
  if (given.has("find")) find(given.get("find"), 1);
}
