// What an operator needs to know first: whether to act, and why. Pure functions of what the server sent.

import { grouped, names } from "./causes.js";
import { clockText, count, listText, plainText, spansText } from "./words.js";

// An election takes about a second: no reason to alert an operator.
const ElectionMax = 5_000;

// The default of LastContactThreshold. A server that has heard from the leader within it is not slow.
export const UsualContact = 200;

export const votersOf = now => now.Servers.filter(server => server.Votes);
export const majorityOf = voters => Math.floor(voters / 2) + 1;

// Up to this many servers are named in the title and the advice, too.
const Few = 3;

const verb = (servers, one, many) => servers.length === 1 ? one : many;
const subjectOf = servers =>
  `${servers.length > Few ? `${servers.length} servers` : names(servers)} ${verb(servers, "is", "are")}`;

// `IsHalted` comes from the lab.
const isDown = server => server.IsHalted || (server.Cause === "NotAlive" && !server.Answers);

/** Whether too many voters are known to be down, even if the leader has not stepped down yet. */
export function isQuorumLost(now) {
  const voters = votersOf(now), down = voters.filter(isDown).length;
  return down > 0 && voters.length - down < majorityOf(voters.length);
}

// The title for each kind of reason that outweighs the servers' health. The server sends the cause and the remedy.
const Alarms = {
  Copy: name => `${name} has a running copy, and their writes may differ`,
  Refused: name => `Another server refuses ${name}`,
  Split: () => "The cluster has split, and the writes of its sides may differ",
  Skip: () => "Servers wait to skip a poison command",
  Divergence: () => "The servers' states have diverged",
};

/**
 * Judges the state that `onlyCurrent` returns.
 * `tone` is good, warn, bad or old; `act` says whether to do something; `title`, `detail` and `advice` say what and why.
 * `since` is the time that the title ends with.
 */
export function judge(now, time) {
  const voters = votersOf(now), removal = now.Reasons.find(reason => reason.Kind === "Removed");
  const alarm = now.Reasons.find(reason => reason.Kind in Alarms);

  // In a lab another server answers for one that was killed.
  const witness = now.Servers.find(server => server.Id === now.Id)?.Name ?? now.Server;
  if (now.Silence) {
    return {
      tone: "old", act: "Check another server", title: `${now.Server} is not running`,
      detail: "The other servers may still be running. Their health is unknown here.",
      advice: `Start ${now.Server} again, or open the page of another server.`,
    };
  }
  if (removal) {
    return {
      tone: "old", act: "Check another server", title: `${witness} was removed from its cluster`,
      detail: "It still runs, but hears nothing of the cluster, which may be healthy.", advice: removal.Remedy,
    };
  }
  if (alarm) {
    return {
      tone: "bad", act: "Act now", title: Alarms[alarm.Kind](witness),
      detail: `${plainText(alarm.Message, now.Region)}.${now.Leader ? "" : ` ${witness} knows no leader.`}`,
      advice: alarm.Remedy,
    };
  }
  if (voters.length === 0) {
    return {
      tone: "old", act: "Not in use", title: `${now.Server} is not in a cluster`,
      detail: "It is waiting to be admitted.", advice: "Join it to a cluster with the form below.",
    };
  }
  if (!now.Leader && !now.Servers.some(server => server.Id === now.Id)) {
    return {
      tone: "old", act: "Check another server", title: `${witness} is not a member of its cluster`,
      detail: "The cluster may have a leader, which this server does not hear.",
      advice: `Open the page of another server, or join ${witness} with the form below.`,
    };
  }
  if (isQuorumLost(now)) {
    const down = voters.filter(isDown), needed = majorityOf(voters.length), left = voters.length - down.length;
    return {
      tone: "bad", act: "Act now", title: "The quorum is lost",
      detail: `${subjectOf(down)} down or cut off, and the cluster needs ${needed} of its ${count(voters.length, "voter")}. `
        + "Nothing can be written.",
      advice: `Bring ${missingText(down.map(server => server.Name), needed - left)} back.`,
    };
  }
  return now.Leader ? judgeLed(now, time, voters) : judgeLeaderless(now, time, voters, witness);
}

/** The verdict while the server sends no state. `reason` is its error, if it has replied. */
export const judgeLost = (now, time, { since, reason }) => ({
  tone: "old", act: "Not live", title: `No ${reason ? "data from" : "connection to"} ${now.Server}`, since,
  detail: `${reason ? `It replies: ${reason}. ` : ""}The cluster's health is unknown. `
    + `The data below is from ${clockText(now.Time, time)}.`,
  advice: `${reason ? "Open" : `Check that ${now.Server} is running, or open`} the page of another server.`,
});

function judgeLeaderless(now, time, voters, witness) {
  const heard = voters.filter(server => server.Answers), silent = voters.filter(server => !server.Answers);
  const needed = majorityOf(voters.length);
  if (time - now.NoLeaderSince < ElectionMax) {
    return {
      tone: "warn", act: "Wait a moment", title: "Electing a leader", detail: "Writes wait until there is one.", advice: "",
    };
  }
  const isCut = heard.length < needed;
  return {
    tone: "bad", act: "Act now", title: "No leader", since: now.NoLeaderSince,
    detail: `${witness} can reach ${heard.length} of ${count(voters.length, "voter")}, and an election needs ${needed}. `
      + (isCut && silent.length >= needed
        ? `Either the others are down and nothing can be written, or ${witness} is cut off and they continue without it.`
        : "Until then nothing can be written."),
    advice: isCut
      ? `Start ${missingText(silent.map(server => server.Name), needed - heard.length)}, or repair the network.`
      : "If this continues, check the servers' logs.",
  };
}

// Which of the silent servers would be enough.
const missingText = (silent, missing) => silent.length > Few + 1 ? `${missing} of the ${silent.length} unreachable voters`
  : missing === silent.length ? listText(silent)
  : missing === 1 ? listText(silent, "or")
  : `${missing} of ${listText(silent)}`;

function judgeLed(now, time, voters) {
  const leader = now.Servers.find(server => server.Id === now.Leader)?.Name ?? "the leader";
  if (!now.IsReported) {
    return {
      tone: "warn", act: "Wait a moment", title: `${leader} is not reporting the cluster's health`,
      detail: now.KnownAt === null
        ? "It has just become the leader."
        : `Its last report is from ${clockText(now.KnownAt, time)}.`,
      advice: "",
    };
  }
  const ill = now.Servers.filter(server => server.Healthy === false);
  const illText = grouped(ill, server => plainText(server.Reason, now.Region), (group, reason) =>
    `${names(group)} ${verb(group, "has", "have")} been unhealthy for ${spansText(group.map(server => time - server.Since))}: `
    + `${reason}.`);
  if (voters.length === 1) {
    return {
      tone: ill.length > 0 ? "warn" : "good", act: "No redundancy", title: `${voters[0].Name} is the only voter`,
      detail: `If it fails, the cluster stops. ${illText}`,
      advice: "To survive a failure, a cluster needs three voters.",
    };
  }
  if (ill.length > 0 && ill.every(server => causeOf(server) === "threshold")) {
    return {
      tone: "warn", act: now.FailureTolerance === 0 ? "Act soon" : "No hurry",
      title: `${subjectOf(ill)} running but unhealthy`,
      detail: illText, advice: adviceFor(ill, now),
    };
  }
  if (now.FailureTolerance === 0) {
    const next = grouped(
      now.Servers.filter(server => !server.Votes && !server.IsReadReplica && server.Healthy),
      server => plainText(server.Outlook, now.Region),
      (group, outlook) => `${names(group)} ${verb(group, "is not a voter", "are not voters")}: ${outlook}.`);
    return {
      tone: "warn", act: "Act soon", title: "One more failure stops the cluster",
      detail: [illText, goneText(now, time)].filter(Boolean).join(" ") || `${names(voters)} vote, and all are needed.`,
      advice: ill.length > 0 ? adviceFor(ill, now)
        : next || `Join another server: with ${voters.length + 1} voters, one can fail.`,
    };
  }
  const spare = `${count(now.FailureTolerance, "more server")} can fail without stopping the cluster.`;
  return ill.length > 0
    ? { tone: "warn", act: "No hurry", title: `${subjectOf(ill)} unhealthy`,
        detail: `${illText} ${spare}`, advice: adviceFor(ill.filter(server => causeOf(server) !== "down"), now) }
    : { tone: "good", act: "Nothing to do", title: "The cluster is healthy",
        detail: `${count(now.Servers.length, "server")}, all healthy. ${leader} is the leader. `
          + spare.replace("more server", "server"),
        advice: "" };
}

// The leader's report takes precedence: it may reach a server that this server cannot reach.
function causeOf(server) {
  if (server.Cause === "LastContactTooOld") {
    return server.Contact <= UsualContact ? "threshold" : "slow";
  }
  if (server.Cause === "TooFarBehind") {
    return "behind";
  }
  return server.Cause === "NotAlive" || !server.Answers ? "down" : "other";
}

const Advice = {
  down: who => `Bring ${who} back, or join another server.`,
  threshold: (who, settings) => `LastContactThreshold ${settings?.LastContactThreshold} is too short for ${who}: `
    + `raise it in the settings below. The default is ${UsualContact}ms.`,
  slow: who => `Check the network between the leader and ${who}, and the load on these machines.`,
  behind: (who, settings) => `Let ${who} catch up. If that does not happen, check the disk and the network, `
    + `or raise MaxTrailingLogs from ${settings?.MaxTrailingLogs}.`,
  other: who => `If this continues, check the log of ${who}.`,
};

// One sentence for each cause.
function adviceFor(ill, now) {
  const all = now.Servers.filter(server => server.Healthy === false).length;
  const who = servers => servers.length > Few && servers.length === all ? `these ${all} servers` : names(servers);
  return Object.entries(Advice)
    .map(([cause, advise]) => [ill.filter(server => causeOf(server) === cause), advise])
    .filter(([servers]) => servers.length > 0)
    .map(([servers, advise]) => advise(who(servers), now.Settings)).join(" ");
}

/** Which servers are no longer in the cluster, and since when. */
export const goneText = (now, time) => now.Gone.length === 0 ? ""
  : `${names(now.Gone)} ${verb(now.Gone, "was", "were")} removed ${spansText(now.Gone.map(server => time - server.Time))} ago.`;
