"use strict";
// What the simulator has written, as typed arrays: one for each field of all messages, changes and so on. Times are nanoseconds
// since the start of the world, or on a page of what-if since the start of the scenario.

const byId = id => document.getElementById(id);
const States = ["follower", "pre-candidate", "candidate", "leader", "starting", "down", "not started", "removed permanently"];
const Outcomes = ["no answer yet", "acknowledged", "answered", "refused", "unknown", "lost: the server stopped"];
const Groups = ["votes", "appends", "heartbeats", "snapshots", "other"];
const Arrived = 0, Lost = 1, UnderWay = 2;
const Starting = 4, Down = 5, Coming = 6, Gone = 7;

// Who tells a note: a server, or a line of the scenario. The world tells the others.
const ByServer = 1, ByScenario = 2;

// What an event in the list is about.
const OfMessage = 0, OfChange = 1, OfNote = 2, OfRequest = 3, OfAnswer = 4, OfViolation = 5, OfStrike = 6, OfPeace = 7;
const OfMember = 8, OfCluster = 9;

// The first place whose value is not below the given one.
function lower(values, value) {
  let low = 0, high = values.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (values[middle] < value) low = middle + 1; else high = middle;
  }
  return low;
}

function summed(steps) {
  const sums = new Float64Array(steps.length);
  let sum = 0;
  for (let i = 0; i < steps.length; i++) sums[i] = sum += steps[i];
  return sums;
}

function added(left, right) {
  // A loop is much faster than Float64Array.from with a function, and there may be a million messages.
  const sums = new Float64Array(left.length);
  for (let i = 0; i < sums.length; i++) sums[i] = left[i] + right[i];
  return sums;
}

// The largest so far: a search in it finds the first item that has not ended before some time.
function largestSoFar(values) {
  const largest = new Float64Array(values.length);
  let most = -Infinity;
  for (let i = 0; i < values.length; i++) largest[i] = most = Math.max(most, values[i]);
  return largest;
}

function readMessages(raw, kinds) {
  const t = summed(raw.t);
  const end = added(t, raw.d), groupOf = kinds.map(([, name]) => Groups.indexOf(name)), group = new Uint8Array(t.length);
  for (let i = 0; i < group.length; i++) group[i] = groupOf[raw.k[i]];
  return {
    count: t.length, t, end, reach: largestSoFar(end),
    from: Uint16Array.from(raw.from), to: Uint16Array.from(raw.to), kind: Uint8Array.from(raw.k),
    group, fate: Uint8Array.from(raw.fate), why: raw.why, term: raw.term, index: raw.index, logTerm: raw.logTerm, commit: raw.commit,
    hint: raw.hint, entries: raw.n, reject: Uint8Array.from(raw.reject), text: raw.x,
  };
}

function readLanes(raw) {
  return {
    count: raw.t.length, t: summed(raw.t), server: Uint16Array.from(raw.s), state: Uint8Array.from(raw.state), term: raw.term,
    commit: raw.commit, last: raw.last, lastTerm: raw.lastTerm, durable: raw.durable, leader: raw.leader, vote: raw.vote,
  };
}

function readStrikes(raw) {
  const t = summed(raw.t);
  return {
    count: t.length, t, end: added(t, raw.d), name: raw.name, number: raw.no,
    notes: Array.from(t, () => []), row: new Uint8Array(t.length),
  };
}

function readRequests(raw) {
  const t = summed(raw.t);
  const end = Float64Array.from(t, (value, i) => raw.d[i] < 0 ? NaN : value + raw.d[i]);
  return {
    count: t.length, t, end, reach: largestSoFar(Array.from(end, (value, i) => Number.isNaN(value) ? t[i] : value)),
    id: raw.id, server: Uint16Array.from(raw.s), outcome: Uint8Array.from(raw.outcome), text: raw.x, reply: raw.reply,
    index: raw.index,
  };
}

function readCluster(raw) {
  return {
    count: raw.t.length, t: summed(raw.t), leader: raw.s, healthy: raw.healthy, tolerance: raw.tolerance, members: raw.members,
  };
}

function readApplied(raw) {
  return { count: raw.t.length, t: summed(raw.t), server: Uint16Array.from(raw.s), index: raw.index };
}

function readRun(raw) {
  const run = {
    seed: raw.seed, servers: raw.servers, from: raw.from, end: Math.max(raw.end, raw.from + 1), settled: raw.settled,
    outcome: raw.outcome, traits: raw.traits, replay: raw.replay, hash: raw.trace, violation: raw.violation,
    isWhole: raw.whole === 1, names: raw.names, hasReport: raw.names.length > 0,
    kinds: raw.kinds, texts: raw.texts,
    messages: readMessages(raw.messages, raw.kinds),
    changes: readLanes(raw.lanes),
    cluster: readCluster(raw.cluster),
    applied: readApplied(raw.applied),
    pauses: { t: summed(raw.pauses.t), server: raw.pauses.s },
    strikes: readStrikes(raw.strikes),
    notes: { count: raw.notes.t.length, t: summed(raw.notes.t), kind: raw.notes.k, server: raw.notes.s,
      strike: raw.notes.strike, text: raw.notes.x },
    requests: readRequests(raw.requests),
  };
  run.pauses.end = added(run.pauses.t, raw.pauses.d);
  for (let i = 0; i < run.notes.count; i++) {
    if (run.notes.strike[i] >= 0) run.strikes.notes[run.notes.strike[i]].push(i);
  }
  return run;
}

const run = readRun(JSON.parse(byId("run").textContent));
