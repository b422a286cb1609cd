// The list of events around the cursor, how all servers stand there, and the search.

const RowsEachWay = 60;
const rows = byId("rows"), standing = byId("standing");
const found = byId("found"), words = byId("words");
let listed = "";

// Shown events before and behind a place, as many as fit.
function eventsAround(place) {
  const before = [], behind = [];
  for (let i = place - 1; i >= 0 && before.length < RowsEachWay; i--) if (isShownEvent(i)) before.push(i);
  for (let i = place; i < events.count && behind.length < RowsEachWay; i++) if (isShownEvent(i)) behind.push(i);
  return [before.reverse(), behind];
}

function rowClass(event) {
  const item = events.item[event];
  switch (events.kind[event]) {
    case OfMessage: return run.messages.fate[item] === Lost ? "lost" : "";
    case OfStrike: return "fault";
    case OfNote: return run.notes.kind[item] === ByServer ? "" : "fault";
    case OfViolation: return "violation";
    default: return "";
  }
}

function makeRow(event, isFirstBehind) {
  const row = document.createElement("tr"), server = eventServer(event);
  for (const content of [[eventButton(event)], [server < 0 ? "" : nameOf(server)], linked(tidy(eventText(event)))]) {
    row.insertCell().append(...content);
  }
  const marks = [event === view.chosen && "chosen", named.has(event) && "named", isFirstBehind && "later-first"];
  row.className = [rowClass(event), ...marks].filter(Boolean).join(" ");
  return row;
}

function drawList() {
  const time = focus(), state = [time, view.chosen, view.groups, view.servers, view.lostOnly].join(" ");
  if (state === listed) return;
  listed = state;
  const place = view.chosen >= 0 && events.t[view.chosen] === time ? view.chosen : lower(events.t, time);
  const [before, behind] = eventsAround(place);
  rows.replaceChildren(...before.map(event => makeRow(event, false)), ...behind.map((event, i) => makeRow(event, i === 0)));
  // Tab stops only at the time of the cursor's row. The keys n and p lead to other rows, and the log indexes are beside the list.
  for (const button of rows.querySelectorAll("button")) button.tabIndex = button.matches(".later-first .time") ? 0 : -1;
  const box = byId("events"), first = rows.children[before.length];
  if (first) box.scrollTop = first.offsetTop - box.clientHeight / 2;
  drawStanding(time);
}

function drawStanding(time) {
  const c = run.changes;
  const place = isCursorSeen() ? "the cursor" : "the middle";
  byId("moment").textContent = `Servers at ${tidy(timeText(Math.round(time)))}, ${place}`;
  standing.replaceChildren(...lanes.map(lane => {
    const row = document.createElement("tr"), i = changeAt(lane.server, time);
    const paused = pauseAt(lane.server, time) ? ", paused" : "";
    const values = i < 0 || c.state[i] >= Starting
      ? ["", "", "", ""]
      : [`${c.term[i]}`, ...[c.last[i], c.durable[i], c.commit[i]].map(index => index > 0 ? entryButton(index) : "0")];
    const member = memberAt(lane.server, time);
    const health = !member || member.isHealthy ? "" : ", unhealthy";
    const vote = time < membership.known ? "" : member ? (member.hasVote ? "yes" : "no") + health : "not a member";
    for (const value of [nameOf(lane.server), i < 0 ? "" : States[c.state[i]] + paused, vote, ...values]) {
      row.insertCell().append(value);
    }
    return row;
  }));
}

// From where a step or a search goes on: from what is chosen, else from the cursor, or from the edge of a view without it.
function goesOnAt(direction) {
  if (isCursorSeen() && view.chosen >= 0 && events.t[view.chosen] === view.cursor) return view.chosen + direction;
  const place = lower(events.t, isCursorSeen() ? view.cursor : direction > 0 ? view.from : view.to);
  return direction > 0 ? place : place - 1;
}

// Steps to the next event that is shown, or the one before.
function step(direction) {
  const start = goesOnAt(direction);
  for (let i = start; i >= 0 && i < events.count; i += direction) {
    if (isShownEvent(i)) return choose(i);
  }
}

// A report says "becomes the leader" where the timeline says "wins the election".
const electionSynonyms = change => States[run.changes.state[change]] === "leader"
  ? "elections elected becomes the new leader"
  : "elections";

// What a search reads: the text of an event, the name of a message's filter, and the other words for an election.
function searchText(event) {
  const item = events.item[event], kind = events.kind[event];
  if (kind === OfMessage) return `${eventText(event)} ${Groups[run.messages.group[item]]}`;
  return kind === OfChange && electionWords(item) ? `${eventText(event)} ${electionSynonyms(item)}` : eventText(event);
}

// A word may be part of a longer one, unless it is a server's name: s1 is not s10.
function patternOf(word) {
  const literal = word.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
  const isName = lanes.some(({ server }) => nameOf(server).toLowerCase() === word);
  return new RegExp(isName ? `(?<![\\w-])${literal}(?![\\w-])` : literal);
}

// Goes on from the cursor, and search wrapped around when there is none; all words must be in the text. Hidden ones count, too.
function find(text, direction) {
  words.value = text;
  const wanted = text.toLowerCase().split(/\s+/).filter(word => word.length > 0).map(patternOf);
  if (wanted.length === 0) return void (found.textContent = "");
  const at = goesOnAt(direction);
  for (let n = 0; n < events.count; n++) {
    const i = ((at + direction * n) % events.count + events.count) % events.count;
    const told = searchText(i).toLowerCase();
    if (wanted.every(pattern => pattern.test(told))) {
      const isRound = direction > 0 ? at + n >= events.count : at - n < 0;
      found.textContent = `at ${tidy(timeText(events.t[i]))}${isRound ? ", search wrapped around" : ""}`;
      return choose(i);
    }
  }
  found.textContent = "not found";
}
