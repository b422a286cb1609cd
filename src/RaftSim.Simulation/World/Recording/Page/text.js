// Times and events in words.

// As in traces: 350ms, 1.25s, 2m3.5s.
function timeText(nanos) {
  if (nanos < 0) return "-" + timeText(-nanos);
  nanos = Math.round(nanos);
  if (nanos === 0) return "0s";
  const decimals = (value, unit) => String(+value.toFixed(9)) + unit;
  if (nanos < 1e3) return nanos + "ns";
  if (nanos < 1e6) return decimals(nanos / 1e3, "µs");
  if (nanos < 1e9) return decimals(nanos / 1e6, "ms");
  if (nanos < 60e9) return decimals(nanos / 1e9, "s");
  const minutes = Math.floor(nanos / 60e9);
  const rest = decimals((nanos - minutes * 60e9) / 1e9, "s");
  return minutes < 60 ? `${minutes}m${rest}` : `${Math.floor(minutes / 60)}h${minutes % 60}m${rest}`;
}

// A text whose times are no finer than a reader can use: a tenth of a millisecond after a second, else about three digits.
function tidy(text) {
  return String(text).replace(/(\d+\.\d+)(µs|ms|s)\b/g, (_, number, unit) => {
    const decimals = unit === "s" ? 4 : number >= 10 ? 1 : 2;
    return +(+number).toFixed(unit === "µs" ? decimals - 1 : decimals) + unit;
  });
}

// The same, no finer than what can be seen at the given scale, in nanoseconds per pixel.
function roughTime(nanos, scale) {
  const step = 10 ** Math.max(0, Math.floor(Math.log10(Math.max(scale, 1))));
  return timeText(Math.round(nanos / step) * step);
}

// Returns NaN if the text is not a time.
function readTime(text) {
  const units = { ns: 1, us: 1e3, "µs": 1e3, ms: 1e6, s: 1e9, m: 60e9, h: 3600e9 };
  let sum = 0, rest = text.trim();
  if (rest === "0") return 0;
  while (rest.length > 0) {
    const match = /^(\d+(?:\.\d*)?|\.\d+)(ns|us|µs|ms|s|m|h)/.exec(rest);
    if (!match) return NaN;
    sum += parseFloat(match[1]) * units[match[2]];
    rest = rest.slice(match[0].length);
  }
  return text.trim().length === 0 ? NaN : sum;
}

// A server beyond the named ones is a copy of a data directory.
const nameOf = server => run.hasReport ? run.names[server] ?? `copy${server - run.names.length + 1}` : "s" + server;

// The simulator's texts name a server by its number, as "s0", "s0.global" or "server 0".
const withNames = text => run.hasReport
  ? text.replace(/\b(?:s|server )(\d+)(?:\.global)?\b/g, (words, server) => server < run.servers ? nameOf(+server) : words)
  : text;
const textAt = place => place < 0 ? "" : withNames(run.texts[place]);
const noteWords = i => run.notes.kind[i] === ByScenario ? run.texts[run.notes.text[i]] : textAt(run.notes.text[i]);

// Where the term of an entry is not said, only its index.
const placeText = (index, term) => term > 0 ? `${index}@${term}` : String(index);

function messageFields(i) {
  const m = run.messages, kind = run.kinds[m.kind[i]][0];
  if (m.text[i] >= 0) return textAt(m.text[i]);
  if (m.term[i] === 0) return "";
  let words = `term ${m.term[i]}`;
  if (!kind.startsWith("Heartbeat") && kind !== "TimeoutNow") words += ` index ${placeText(m.index[i], m.logTerm[i])}`;
  if (kind === "Append" || kind === "Heartbeat") words += ` commit ${m.commit[i]}`;
  if (m.entries[i] > 0) words += ` entries ${m.entries[i]}`;
  if (m.reject[i]) words += kind === "AppendReply" ? ` rejected hint ${m.hint[i]}` : " rejected";
  return words;
}

function fateText(i) {
  const m = run.messages, why = textAt(m.why[i]);
  if (m.fate[i] === UnderWay) return "still in flight at the end";
  const took = m.end[i] > m.t[i] ? timeText(m.end[i] - m.t[i]) : "";
  if (why) return took ? `${why} (${took} in flight)` : why;
  return (m.fate[i] === Lost ? "is lost" : "arrives") + (took ? ` after ${took}` : "");
}

function messageText(i) {
  const m = run.messages;
  const fields = messageFields(i);
  return `${nameOf(m.from[i])} → ${nameOf(m.to[i])} ${run.kinds[m.kind[i]][0]} ${fields}${fields ? ", " : ""}${fateText(i)}`;
}

// What a server does by taking a role: pre-candidate, candidate or leader.
const ElectionWords = ["", " and tries to start an election", " and starts an election", " and wins the election"];
const electionWords = i => newRoles.has(i) ? ElectionWords[run.changes.state[i]] ?? "" : "";

function changeText(i) {
  const c = run.changes, state = c.state[i];
  if (state >= Starting) return `${nameOf(c.server[i])} is ${States[state]}`;
  const leader = c.leader[i] >= 0 && state !== 3 ? `, follows ${nameOf(c.leader[i])}` : "";
  const vote = c.vote[i] >= 0 ? `, voted for ${nameOf(c.vote[i])}` : "";
  return `${nameOf(c.server[i])} is ${States[state]} in term ${c.term[i]}${electionWords(i)}, `
    + `log to ${c.last[i]}@${c.lastTerm[i]}, durable ${c.durable[i]}, committed ${c.commit[i]}${leader}${vote}`;
}

const strikeText = i => `fault ${textAt(run.strikes.name[i])}, no. ${run.strikes.number[i]}`;

function requestText(i) {
  const r = run.requests;
  return `${nameOf(r.server[i])} receives request ${r.id[i]}: ${textAt(r.text[i])}`;
}

function answerText(i) {
  const r = run.requests;
  return `${nameOf(r.server[i])} answers request ${r.id[i]}: ${Outcomes[r.outcome[i]]}, ${textAt(r.reply[i])}`;
}

function noteText(i) {
  const n = run.notes;
  const cause = n.strike[i] >= 0 ? ` (${textAt(run.strikes.name[n.strike[i]])})` : "";
  return (n.server[i] >= 0 ? nameOf(n.server[i]) + " " : "") + noteWords(i) + cause;
}

const violationText = () => `FAILED ${run.violation.checker}: ${withNames(run.violation.text)}`;

function eventText(event) {
  const item = events.item[event];
  switch (events.kind[event]) {
    case OfMessage: return messageText(item);
    case OfChange: return changeText(item);
    case OfNote: return noteText(item);
    case OfRequest: return requestText(item);
    case OfAnswer: return answerText(item);
    case OfStrike: return strikeText(item);
    case OfMember: return newsText(item);
    case OfCluster: return `health: ${clusterText(item)}`;
    case OfPeace: return "all faults end: from now on the world has to recover";
    default: return violationText();
  }
}

// The server that an event is about; negative: none, or several.
function eventServer(event) {
  const item = events.item[event];
  switch (events.kind[event]) {
    case OfMessage: return run.messages.from[item];
    case OfChange: return run.changes.server[item];
    case OfNote: return run.notes.server[item];
    case OfMember: return news.server[item];
    case OfRequest: case OfAnswer: return run.requests.server[item];
    default: return -1;
  }
}

// The server whose lane shows an event. A fault belongs to the world, so that is the first server that it names.
function laneOf(event) {
  const item = events.item[event], kind = events.kind[event], server = eventServer(event);
  if (server >= 0) return server;
  if (kind === OfStrike) return Array.from(run.strikes.servers[item])[0] ?? -1;
  if (kind !== OfNote) return -1;
  const text = run.texts[run.notes.text[item]];
  // A line of the scenario has the names that its author chose.
  const servers = run.notes.kind[item] === ByScenario
    ? text.split(" ").map(word => lanes.findIndex(lane => nameOf(lane.server) === word))
    : serversIn(text);
  return servers.find(one => one >= 0) ?? -1;
}

// The servers that one of the simulator's texts names.
const serversIn = text => Array.from(text.matchAll(/\bs(\d+)\b/g), match => +match[1]).filter(s => s < run.servers);
