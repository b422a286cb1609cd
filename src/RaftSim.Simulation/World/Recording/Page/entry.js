// The life of one entry of the log: asked for, proposed, stored, committed and applied by each server, acknowledged.

// The change with which a server, as the leader, appended an entry, and that by which it was committed there. Negative: never.
function appendedAndCommitted(server, index) {
  const c = run.changes;
  let last = 0, appended = -1;
  for (const i of lanes[server].at) {
    if (c.state[i] >= Starting) continue;
    if (c.state[i] === 3 && last < index && c.last[i] >= index) appended = i;
    if (c.commit[i] >= index) return { appended, committed: i };
    last = c.last[i];
  }
  return { appended, committed: -1 };
}

// The change with which a server had an entry on its disk: the first one since it was proposed, or else the last one of all.
function storedOn(server, index, since) {
  const c = run.changes;
  let isStored = false, stored = -1;
  for (const i of lanes[server].at) {
    if (c.state[i] >= Starting) continue;
    const wasStored = isStored;
    isStored = c.durable[i] >= index;
    if (!isStored || wasStored) continue;
    stored = i;
    if (c.t[i] >= since) return stored;
  }
  return stored;
}

function appliedAt(server, index) {
  const a = run.applied;
  for (let i = 0; i < a.count; i++) if (a.server[i] === server && a.index[i] >= index) return a.t[i];
  return NaN;
}

// NaN for what is not known or never happened.
function lifeOf(index) {
  const c = run.changes, r = run.requests, timeOf = i => i < 0 ? NaN : c.t[i];
  const life = { index, request: r.index.indexOf(index), leader: -1, term: 0, proposed: NaN };
  life.servers = lanes.map(({ server }) => ({ server, ...appendedAndCommitted(server, index) }));
  // Another leader may have replaced an entry before it was committed: the last one stays.
  for (const { server, appended } of life.servers) {
    if (appended < 0 || c.t[appended] < life.proposed) continue;
    Object.assign(life, { leader: server, term: c.term[appended], proposed: c.t[appended] });
  }
  for (const one of life.servers) {
    one.storedBy = storedOn(one.server, index, life.leader < 0 ? 0 : life.proposed);
    one.committedBy = one.committed;
    Object.assign(one, { stored: timeOf(one.storedBy), committed: timeOf(one.committed), applied: appliedAt(one.server, index) });
  }
  const commits = life.servers.map(one => one.committed).filter(time => time > run.from);
  const asked = life.request < 0 ? NaN : r.t[life.request], answered = life.request < 0 ? NaN : r.end[life.request];
  life.from = Math.min(...[asked, life.proposed, ...commits].filter(time => !Number.isNaN(time)));
  life.until = Math.max(...[life.from, answered, Math.min(...commits, run.end)].filter(time => !Number.isNaN(time)));
  return life;
}

// What is known only from the beginning of the page on may have happened before it.
function momentText(time) {
  if (Number.isNaN(time)) return "not yet";
  return time <= run.from && (run.from > 0 || run.hasReport) ? "before this page" : timeText(time);
}

function showEntry(index) {
  const life = lifeOf(index), r = run.requests;
  view.chosen = -1;
  view.entry = life;
  if (Number.isFinite(life.from)) {
    const span = Math.max((life.until - life.from) * 2, 1e6);
    if (life.from < view.from || life.until > view.to || view.to - view.from > span * 8) {
      show(life.from - span * 0.2, life.from + span * 0.8);
    }
    setCursor(life.from);
  }
  const fields = [];
  const i = life.request, by = `${timeText(life.proposed)} by ${nameOf(life.leader)} in term ${life.term}`;
  if (i >= 0) fields.push(["requested", `${timeText(r.t[i])}, request ${r.id[i]} to ${nameOf(r.server[i])}`]);
  fields.push(["■ proposed", life.leader < 0 ? "unknown" : by]);
  if (i >= 0) fields.push(["acknowledged", timeText(r.end[i])]);
  fillDetails(`Entry ${index}`, fields);
  const table = document.createElement("table"), head = table.createTHead().insertRow();
  for (const title of ["server", "○ stored", "● committed", "▸ applied"]) {
    const cell = document.createElement("th");
    cell.scope = "col";
    cell.textContent = title;
    head.append(cell);
  }
  const body = table.createTBody();
  for (const one of life.servers) {
    const row = body.insertRow();
    for (const text of [nameOf(one.server), ...[one.stored, one.committed, one.applied].map(momentText)]) {
      row.insertCell().textContent = tidy(text);
    }
  }
  byId("life").replaceChildren(table);
  changed();
}

// On each lane: when the entry was stored (a ring), committed (a dot) and applied (a triangle), joined to where it was proposed.
function drawEntry(pen) {
  const life = view.entry;
  if (!life) return;
  pen.strokeStyle = pen.fillStyle = colours.entry;
  pen.lineWidth = 2;
  const start = life.leader < 0 ? null : [xOf(life.proposed), bandMiddle(life.leader)];
  for (const { server, stored, committed, applied } of life.servers) {
    const y = bandMiddle(server);
    if (start && stored >= life.proposed) {
      pen.beginPath();
      pen.moveTo(...start);
      pen.lineTo(xOf(stored), y);
      pen.stroke();
    }
    const marks = [[stored, x => pen.arc(x, y, 5, 0, 7)], [committed, x => pen.arc(x, y, 3.5, 0, 7)], [applied, x => {
      pen.moveTo(x - 4, y - 5);
      pen.lineTo(x + 5, y);
      pen.lineTo(x - 4, y + 5);
      pen.closePath();
    }]];
    marks.forEach(([time, trace], i) => {
      if (Number.isNaN(time) || time < view.from || time > view.to) return;
      pen.beginPath();
      trace(xOf(time));
      if (i === 0) pen.stroke(); else pen.fill();
    });
  }
  if (start) {
    pen.beginPath();
    pen.rect(start[0] - 4, start[1] - 4, 8, 8);
    pen.fill();
  }
}
