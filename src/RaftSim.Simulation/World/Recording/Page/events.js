// Everything that happens, in the order of time: of what kind, and where its details are.

function listEvents() {
  const parts = [
    [OfPeace, run.settled === null ? [] : [run.settled]],
    [OfStrike, run.strikes.t], [OfNote, run.notes.t], [OfChange, run.changes.t], [OfMember, news.t], [OfMessage, run.messages.t],
    [OfCluster, run.cluster.t], [OfRequest, run.requests.t],
  ];
  const answers = [];
  for (let i = 0; i < run.requests.count; i++) if (!Number.isNaN(run.requests.end[i])) answers.push(i);
  answers.sort((a, b) => run.requests.end[a] - run.requests.end[b] || a - b);
  parts.push([OfAnswer, answers.map(i => run.requests.end[i])]);
  // After all else of its moment.
  parts.push([OfViolation, run.violation ? [run.violation.at] : []]);
  const count = parts.reduce((sum, [, times]) => sum + times.length, 0);
  const events = { count, t: new Float64Array(count), kind: new Uint8Array(count), item: new Uint32Array(count) };
  const next = parts.map(() => 0);
  for (let i = 0; i < count; i++) {
    let first = -1;
    for (let p = 0; p < parts.length; p++) {
      const times = parts[p][1];
      if (next[p] < times.length && (first < 0 || times[next[p]] < parts[first][1][next[first]])) first = p;
    }
    events.t[i] = parts[first][1][next[first]];
    events.kind[i] = parts[first][0];
    events.item[i] = parts[first][0] === OfAnswer ? answers[next[first]] : next[first];
    next[first]++;
  }
  return events;
}

const events = listEvents();

// The place of an event in the list; negative: it is not there.
function eventOf({ kind, item, time }) {
  for (let i = lower(events.t, time); i < events.count && events.t[i] === time; i++) {
    if (events.kind[i] === kind && events.item[i] === item) return i;
  }
  return -1;
}

// The servers, terms and log indexes that a text names.
function namesIn(text) {
  const numbers = pattern => Array.from(new Set(Array.from(text.matchAll(pattern), match => +match[1])));
  return {
    servers: numbers(/\b(?:servers? |s)(\d+)\b/g).filter(server => server < run.servers),
    terms: numbers(/\bterms? (\d+)/g), indexes: numbers(/\bindex(?:es)? (\d+)/g).slice(0, 4),
  };
}

// The events that the violation names: when its servers came to its terms, and when they stored and committed its entries.
// If it names only servers: what they did last.
function findNamed() {
  const marked = new Set();
  if (!run.violation) return marked;
  const c = run.changes, { servers, terms, indexes } = namesIn(run.violation.text);
  const entries = indexes.map(lifeOf);
  const mark = i => marked.add(eventOf({ kind: OfChange, item: i, time: c.t[i] }));
  for (const server of servers.length > 0 ? servers : lanes.map(lane => lane.server)) {
    const at = lanes[server].at.filter(i => c.t[i] <= run.violation.at);
    for (const term of terms) {
      const own = at.filter(i => c.state[i] < Starting && c.term[i] === term);
      if (own.length > 0) mark(own.find(i => c.state[i] === 3) ?? own[0]);
    }
    for (const { servers: lives } of entries) {
      const { storedBy, committedBy } = lives[server];
      for (const i of [storedBy, committedBy]) if (i >= 0 && c.t[i] <= run.violation.at) mark(i);
    }
    if (terms.length + indexes.length === 0 && servers.length > 0 && at.length > 0) mark(at[at.length - 1]);
  }
  marked.delete(-1);
  return marked;
}

const named = findNamed();
