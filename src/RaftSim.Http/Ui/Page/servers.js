// The list of servers. Rows stay the same elements, so that focus and selection survive each update.

import { costOfRemoval, costOfTransfer } from "./cost.js";
import { arrange, byId, enable, make, say, show } from "./dom.js";
import { ask } from "./feed.js";
import { canAddServer, labActions, labOf, pageOf } from "./lab.js";
import { inOrder } from "./order.js";
import { confirm, inform, informOfFailure } from "./question.js";
import {
  clockText, count, groupsOf, lacksText, obstacleText, plainText, shortListText, spansText, spanText,
} from "./words.js";

const Columns = ["Server", "Health", "Vote", "Zone", "Version", "Log", "Contact", "Actions"];
const rows = new Map();
const head = make("div", { role: "row", className: "row head" }, ...Columns.map(column =>
  make("div", { role: "columnheader", className: `cell ${column.toLowerCase()}`, textContent: column })));

// With more servers than this, the rows of healthy ones are short.
const Few = 7;

function makeRow(id) {
  const cells = Columns.map(column =>
    make("div", { role: "cell", className: `cell ${column.toLowerCase()}`, "data-label": column }));
  const element = make("div", { role: "row", className: "row" }, ...cells);
  const [name, health, vote, zone, version, log, contact, actions] = cells;
  const row = { element, id, vote, zone, log, contact,
    release: make("span"), custom: make("div", { className: "small" }), code: make("div", { className: "small" }),
    name: make("a", { className: "name" }),
    badge: make("span", { className: "badge" }), here: make("span", { className: "here" }),
    address: make("span", { className: "small address" }), state: make("span", { className: "state" }),
    reason: make("span", { className: "small reason" }), outlook: make("span", { className: "small outlook" }),
    noVote: make("span", { className: "small outlook" }),
    lead: make("button", { type: "button", textContent: "Make leader" }),
    check: make("button", { type: "button", textContent: "Safe to stop?" }),
    remove: make("button", { type: "button", textContent: "Remove…" }), lab: make("span", { className: "lab" }) };
  name.append(row.name, row.badge, row.here, row.address);
  health.append(row.state, row.reason, row.outlook, row.noVote);
  version.append(row.release, row.custom, row.code);
  actions.append(row.check, row.lead, row.remove, row.lab);
  return row;
}

function fill(row, server, now, time, access) {
  const isLeader = server.Id === now.Leader, canAct = now.IsReported && !now.Obstacle;
  row.element.classList.toggle("ill", server.IsFailing);
  say(row.name, server.Name);
  const page = pageOf(server.Name);
  if (page && server.Name !== now.Server) {
    row.name.href = page;
    row.name.title = `Open the page of ${server.Name}`;
  }
  say(row.badge, isLeader ? "leader" : "");
  say(row.here, server.Name === now.Server ? "this page" : "");
  say(row.address, server.Address);
  say(row.vote, server.IsOutside ? "" : server.Votes ? "yes" : server.IsReadReplica ? "never" : "no");
  row.vote.classList.toggle("weak", !server.Votes);
  fillHealth(row, server, now, time);
  say(row.zone, server.Zone);
  say(row.release, server.Version);
  say(row.custom, server.UpgradeVersion && `UpgradeVersion ${server.UpgradeVersion}`);
  say(row.code, server.IsOutside ? "" : `CodeVersion ${server.CodeVersion ?? "unknown"}`);
  say(row.log, logText(server, now));
  say(row.contact, isLeader ? "" : contactText(server));
  offer(row.lead, access.MayManage && !isLeader && server.Votes && server.Answers && canAct);
  offer(row.check, server.Answers && canAct);
  row.check.setAttribute("aria-label", `Safe to stop? ${server.Name}`);
  row.check.onclick = () => checkStop(server, row.check);
  offer(row.remove, access.MayManage && canAct && !server.IsOutside);
  row.lead.setAttribute("aria-label", `Make leader: ${server.Name}`);
  row.remove.setAttribute("aria-label", `Remove… ${server.Name}`);
  const lead = `Make ${server.Name} the leader`, remove = `Remove ${server.Name}`;
  row.lead.onclick = () => confirm(view => ({ title: `${lead}?`, ...costOfTransfer(view, server) }), lead,
    () => send("PUT", `../v1/operator/raft/transfer-leadership?id=${encodeURIComponent(server.Id)}`));
  row.remove.onclick = () => confirm(view => ({ title: `${remove}?`, ...costOfRemoval(view, server) }), remove,
    () => send("DELETE", `../v1/operator/raft/peer?id=${encodeURIComponent(server.Id)}`));
  labActions(row.lab, server.Name, access.MayConfigure && !now.IsLost);
}

// What the answer of a check depends on.
const basisOf = now => JSON.stringify(
  [now.Leader, now.Obstacle, now.Verdict?.Precautions, now.Servers.map(server => [server.Id, server.Votes, server.IsFailing])]);

// The check is not repeated by itself: each one makes the leader treat the server as stopping, which fails the checks of others.
// While a voter is down, it takes seconds.
async function checkStop(server, button) {
  say(button, "Checking…");
  const reply = await ask("GET", `../v1/operator/safe-to-stop?server=${encodeURIComponent(server.Id)}`);
  say(button, "Safe to stop?");
  const verdict = reply.json?.Verdict;
  if (byId("question").open) {
    return;
  }
  if (verdict) {
    const title = verdict === "NoWorse"
      ? `Stopping ${server.Name} makes nothing worse`
      : `${server.Name} is ${reply.json.SafeToStop ? "safe" : "not safe"} to stop now`;
    let basis = null, isOutdated = false;
    inform(now => {
      basis ??= basisOf(now);
      isOutdated ||= basis !== basisOf(now);
      return isOutdated
        ? { title: `Check again whether ${server.Name} is safe to stop`, obstacle: "The cluster has changed since the check." }
        : { title, costs: [`${plainText(reply.json.Reason, now.Region)}.`, ...now.Verdict?.Precautions ?? []] };
    });
  } else {
    informOfFailure(`Could not check whether ${server.Name} is safe to stop`, reply.text);
  }
}

// A button that has the focus, or gets it back from an open question, stays while an election is under way.
function offer(button, isOffered) {
  enable(button, isOffered);
  if (isOffered || (button !== document.activeElement && !byId("question").open)) {
    show(button, isOffered);
  }
}

function fillHealth(row, server, now, time) {
  row.state.dataset.state = server.IsFailing ? "bad" : server.Health === "unknown" || server.IsOutside ? "unknown" : "good";
  say(row.state, server.Since === null ? server.Health : `${server.Health} for ${spanText(time - server.Since)}`);
  say(row.reason, plainText(server.Reason, now.Region));
  say(row.outlook, server.Outlook && `Autopilot: ${plainText(server.Outlook, now.Region)}`);
  say(row.noVote, server.NonVoterReason && `No vote: ${server.NonVoterReason}`);
}

function logText(server, now) {
  if (server.LastIndex === null) {
    return "";
  }
  const leader = now.Servers.find(other => other.Id === now.Leader);
  const behind = leader ? leader.LastIndex - server.LastIndex : 0;
  return `${server.LastIndex.toLocaleString("en")}${behind > 0 ? `, ${behind.toLocaleString("en")} behind` : ""}`;
}

// A dead server's last report says nothing of now.
const contactText = server => server.Contact === null || !server.Answers ? ""
  : server.Contact < 1_000 ? `${Math.round(server.Contact)} ms ago` : `${spanText(server.Contact)} ago`;

async function send(method, path) {
  const reply = await ask(method, path);
  return reply.ok ? "" : reply.text;
}

function asOfText(now, time) {
  if (now.IsReported) {
    return "";
  }
  return now.KnownAt === null ? "no leader has reported yet"
    : `${now.IsBlind ? "votes, versions and " : ""}logs as of ${clockText(now.KnownAt, time)}`;
}

const rightsText = access => [
  !access.MayManage && "This token may not transfer leadership or remove servers: that needs a management token.",
  access.HasLab && !access.MayConfigure && lacksText("add, kill, pause or cut off servers", "operator:write"),
].filter(Boolean).join("\n");

const goneText = ({ Gone }, time) => Gone.length === 0 ? ""
  : `${shortListText(Gone.map(server => server.Name))} ${Gone.length === 1 ? "was" : "were"} removed `
    + `${spansText(Gone.map(server => time - server.Time))} ago.`;

function zonesText(now) {
  // Autopilot's figures for zones count a spare even if no leader would be left to promote it.
  if (now.FailureTolerance === 0 && now.Zones.some(zone => zone.FailureTolerance > 0)) {
    return "Zones: the failure of a voter stops the cluster now, so no spare could take over.";
  }
  const zones = groupsOf(now.Zones, zone => zone.FailureTolerance).map(group =>
    `${shortListText(group.map(zone => zone.Name))} can ${group.length > 1 ? "each " : ""}`
    + `lose ${count(group[0].FailureTolerance, "server")}`);
  return zones.length === 0 ? "" : `Zones: ${zones.join("; ")}. If spares have time to take over between failures, `
    + `${count(now.OptimisticFailureTolerance, "server")} can fail.`;
}

/** Shows all servers: first the failing ones, then those that the lab has stopped and the cluster has removed. */
export function showServers(now, time, access) {
  const table = byId("table");
  const outside = labOf().filter(server => !now.Servers.some(member => member.Name === server.Name)).map(server => ({
    Id: server.Name, Name: server.Name, Address: "", Votes: false, Answers: false, IsFailing: false, Since: null, Reason: "",
    Health: now.IsBlind ? "unknown" : "not in the cluster", Outlook: "", NonVoterReason: "", Zone: "", Version: "",
    UpgradeVersion: "", Contact: null, LastIndex: null, IsOutside: true, IsHalted: server.State !== "running" }));
  const all = inOrder([...now.Servers, ...outside], server => server.IsFailing ? 0 : server.IsHalted ? 1 : 2);
  for (const [id, row] of rows) {
    if (!all.some(server => server.Id === id)) {
      if (row.element.contains(document.activeElement)) {
        byId("servers").focus();
      }
      rows.delete(id);
    }
  }
  all.forEach(server => {
    if (!rows.has(server.Id)) {
      rows.set(server.Id, makeRow(server.Id));
    }
    fill(rows.get(server.Id), server, now, time, access);
  });
  arrange(table, [head, ...all.map(server => rows.get(server.Id).element)]);
  table.classList.toggle("many", all.length > Few);
  table.classList.toggle("lab-acts", labOf().length > 0);
  table.classList.toggle("zones", all.some(server => server.Zone));
  table.classList.toggle("acts", access.MayManage || labOf().length > 0);
  say(byId("as-of"), asOfText(now, time));
  say(byId("servers-rights"), rightsText(access));
  show(byId("add"), access.MayConfigure && !now.IsLost && canAddServer());
  say(byId("servers-obstacle"), obstacleText(now));
  say(byId("gone"), goneText(now, time));
  say(byId("zones"), zonesText(now));
}
