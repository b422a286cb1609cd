// The cluster as the leader of the newest term sees it: its health, how many servers may fail, who is in it, and who has a vote.

const MemberWords = ["is added as a voter", "is added as a non-voter", "is promoted", "is demoted", "is removed"];
const memberLists = new Map();

// The members that a text names, by server: "0v1v2v!3n" has three voters, the last of them unhealthy, and one without a vote.
function membersIn(place) {
  if (!memberLists.has(place)) {
    const found = Array.from(textAt(place).matchAll(/(\d+)([vn])(!?)/g));
    memberLists.set(place, new Map(found.map(([, server, vote, bad]) => [+server, { hasVote: vote === "v", isHealthy: !bad }])));
  }
  return memberLists.get(place);
}

// What changes in the configuration, and how each server stands in it over time. While there is no leader it stays as it was.
function readMembership() {
  const c = run.cluster, news = { t: [], server: [], word: [] };
  const spans = Array.from({ length: run.servers }, () => ({ t: [], member: [] }));
  let before = null;
  for (let i = 0; i < c.count; i++) {
    if (c.members[i] < 0 || before === c.members[i]) continue;
    const old = before === null ? null : membersIn(before), now = membersIn(c.members[i]);
    before = c.members[i];
    for (let server = 0; server < run.servers; server++) {
      const was = old?.get(server), is = now.get(server);
      if (was === is) continue;
      if (was?.hasVote !== is?.hasVote || was?.isHealthy !== is?.isHealthy) {
        spans[server].t.push(c.t[i]);
        spans[server].member.push(is);
      }
      if (old === null || was?.hasVote === is?.hasVote) continue;
      news.t.push(c.t[i]);
      news.server.push(server);
      news.word.push(!is ? 4 : was ? (is.hasVote ? 2 : 3) : is.hasVote ? 0 : 1);
    }
  }
  // Before the first leader nobody can say who is a member.
  spans.known = Math.min(...spans.flatMap(({ t }) => t.slice(0, 1)));
  return { news, spans };
}

const { news, spans: membership } = readMembership();

const newsText = i => `${nameOf(news.server[i])} ${MemberWords[news.word[i]]}`;

// How a server stands in the configuration at a time; undefined: it is no member, or that is not known.
function memberAt(server, time) {
  const { t, member } = membership[server];
  return member[lastUpTo(t, time)];
}

function clusterText(i) {
  const c = run.cluster;
  if (i < 0 || c.leader[i] < 0) return "no leader";
  const count = c.tolerance[i];
  if (count < 0) return "not checked yet";
  return `${c.healthy[i] ? "healthy" : "unhealthy"}, ${count === 0 ? "none" : count} can fail`;
}

function describeCluster(target) {
  const c = run.cluster, i = target.item;
  const fields = [["since", timeText(c.t[i])]];
  if (c.leader[i] < 0) return ["The cluster has no leader", fields];
  if (c.tolerance[i] < 0) return ["Autopilot has not checked the cluster yet", [...fields, ["leader", nameOf(c.leader[i])]]];
  const members = Array.from(membersIn(c.members[i]));
  const named = isMeant => members.filter(([, member]) => isMeant(member)).map(([server]) => nameOf(server)).join(", ") || "none";
  fields.push(["leader", nameOf(c.leader[i])], ["voters", named(member => member.hasVote)]);
  fields.push(["non-voters", named(member => !member.hasVote)], ["unhealthy", named(member => !member.isHealthy)]);
  fields.push(["failure tolerance", c.tolerance[i]]);
  return [`The cluster is ${c.healthy[i] ? "healthy" : "unhealthy"}`, fields];
}

// One band for the cluster, above the lanes.
function drawCluster(pen) {
  const c = run.cluster, y = size.cluster;
  for (let i = Math.max(0, lastUpTo(c.t, view.from)); i < c.count && c.t[i] < view.to; i++) {
    const x = Math.max(xOf(c.t[i]), Gutter), right = Math.min(xOf(i + 1 < c.count ? c.t[i + 1] : run.end), size.width);
    if (right < Gutter) continue;
    const isLed = c.leader[i] >= 0, isKnown = c.tolerance[i] >= 0, width = Math.max(right - x, 1);
    const worries = (c.healthy[i] ? 0 : 1) + (c.tolerance[i] > 0 ? 0 : 1);
    pen.fillStyle = isKnown ? [colours.healthy, colours.weak, colours.critical][worries] : colours.panel;
    pen.fillRect(x, y, width, ClusterHeight);
    if (!isLed) hatch(pen, x, y, width, ClusterHeight, colours.down, 7);
    pen.fillStyle = colours.back;
    if (width > 3) pen.fillRect(x, y, 1, ClusterHeight);
    if (isLed) {
      pen.fillStyle = colours.text;
      label(pen, [clusterText(i), clusterText(i).split(",")[0]], x + 4, y + 12, width - 8);
    } else {
      drawTag(pen, "no leader", x + 5, y + 12, width - 10);
    }
  }
}

// Under the band of a server: a line while it has a vote, dots while it has none, red while it is unhealthy; and what changes.
function drawMembership(pen, lane) {
  const { t, member } = membership[lane.server], y = bandTop(lane.server) + bandHeight() + 2;
  for (let i = Math.max(0, lastUpTo(t, view.from)); i < t.length && t[i] < view.to; i++) {
    const x = Math.max(xOf(t[i]), Gutter), right = Math.min(xOf(i + 1 < t.length ? t[i + 1] : run.end), size.width);
    if (!member[i] || right < Gutter) continue;
    pen.strokeStyle = member[i].isHealthy ? colours.good : colours.bad;
    drawVote(pen, x, Math.max(right, x + 1), y, member[i].hasVote);
  }
  let free = -Infinity;
  for (let i = lower(news.t, view.from); i < news.t.length && news.t[i] < view.to; i++) {
    if (news.server[i] !== lane.server) continue;
    const x = xOf(news.t[i]), text = MemberWords[news.word[i]].replace(/^is /, "");
    pen.fillStyle = colours.text;
    pen.fillRect(x - 1, bandTop(lane.server) - 2, 2, bandHeight() + 8);
    const width = pen.measureText(text).width;
    if (x < free || size.lane < 44) continue;
    drawTag(pen, text, x + 4, y + 13, size.width - x - 4);
    free = x + width + 10;
  }
}

function drawVote(pen, x, right, y, hasVote) {
  pen.lineWidth = 3;
  pen.setLineDash(hasVote ? [] : [2, 4]);
  pen.beginPath();
  pen.moveTo(x, y);
  pen.lineTo(right, y);
  pen.stroke();
  pen.setLineDash([]);
}
