// What an action costs the cluster, shown before it is done. Pure functions.

import { count, millisecondsOf, shortListText } from "./words.js";

// The default of LastContactThreshold.
const UsualContact = 200;

const votersOf = now => now.Servers.filter(server => server.Votes);
const healthyOf = voters => voters.filter(server => !server.IsFailing).length;
const toleranceOf = (voters, healthy) => healthy - Math.floor(voters / 2) - 1;
const survives = tolerance => tolerance === 0 ? "survives no further failure" : `survives ${count(tolerance, "more failure")}`;

export function costOfRemoval(now, server) {
  const voters = votersOf(now), left = voters.filter(other => other.Id !== server.Id);
  const before = toleranceOf(voters.length, healthyOf(voters)), after = toleranceOf(left.length, healthyOf(left));
  const costs = [...now.Verdict?.Precautions ?? []];
  if (!server.Votes) {
    costs.push(`${server.Name} is not a voter: removing it does not change the failure tolerance.`);
  } else if (left.length === 0) {
    costs.push(`${server.Name} is the only voter: it cannot be removed.`);
  } else if (after < 0) {
    costs.push(`${server.Name} is a voter. Without it too few healthy voters are left, and the cluster stops.`);
  } else {
    costs.push(`${server.Name} is a voter. Without it the cluster ${survives(after)}${after === before ? ", as before" : ""}.`);
  }
  if (server.Id === now.Leader && left.length > 0) {
    costs.push(`${server.Name} is the leader. Writes pause for about a second, until another is elected.`);
  }
  if (server.Answers) {
    costs.push(`${server.Name} keeps running outside the cluster. "raftsim server leave" removes and stops it.`);
  }
  return costs;
}

export function costOfTransfer(now, server) {
  const leader = now.Servers.find(other => other.Id === now.Leader);
  const costs = [`Writes pause briefly while ${server.Name} takes over${leader ? ` from ${leader.Name}` : ""}.`];
  if (server.IsFailing) {
    costs.push(`${server.Name} is unhealthy: it may not be able to take over. In that case nothing changes.`);
  }
  return costs;
}

export function costOfJoin(now, address) {
  const voters = votersOf(now);
  if (voters.length === 0) {
    return [`${now.Server} joins the cluster of ${address} and receives its state.`];
  }
  const healthy = healthyOf(voters), before = toleranceOf(voters.length, healthy);
  const after = toleranceOf(voters.length + 1, healthy + 1);
  const outcome = ` With ${voters.length + 1} voters the cluster ${survives(Math.max(0, after))}`
    + `${after === before ? ", as before" : ""}.`;
  return [
    `The server at ${address} joins as a non-voter and receives a copy of all data.`,
    `Autopilot promotes it once it has been healthy for ${now.Settings?.ServerStabilizationTime ?? "a while"}.`
      + (now.IsReported ? outcome : ""),
  ];
}

// Longer than this, waiting for a vote leaves a cluster without a spare for a noticeable time.
const StabilizationLong = 60_000;

// What each switch costs when it is turned off, and on.
const Switches = {
  CleanupDeadServers: [
    "Dead servers stay voters until you remove them. Each one makes the majority harder to reach.",
    "Servers that are dead, now or later, are removed from the cluster."],
  EnableRedundancyZones: [
    "The spare servers of each zone become voters. One zone may then hold a majority.",
    "Only one server per zone remains a voter. With fewer than three zones, the failure of one can stop the cluster."],
  DisableUpgradeMigration: [
    "Once there are enough servers of a newer version, they replace the old voters and the leader.",
    "Servers of a newer version are promoted like any others, and the old ones remain voters."],
  EnableCustomUpgrades: [
    "Upgrades use the build version again. The set of voters may change.",
    "Upgrades use the version in each server's tags. The set of voters may change."],
};

/** Empty if the change costs nothing: it only makes autopilot a little more patient. */
export function costOfSettings(now, before, after) {
  const costs = costOfStrictness(now, before, after);
  const [waited, waits] = [before, after].map(settings => millisecondsOf(settings.ServerStabilizationTime));
  if (waits < waited) {
    costs.push(`A server is promoted after being healthy for only ${after.ServerStabilizationTime}, even if it fails often.`);
  } else if (waits > waited && waits > StabilizationLong) {
    costs.push(`A new or returning server waits ${after.ServerStabilizationTime} to be promoted, even if a voter is down.`);
  }
  const voters = votersOf(now).length, [kept, keeps] = [before, after].map(settings => Number(settings.MinQuorum));
  if (keeps < kept) {
    costs.push(`Cleanup may leave fewer than ${count(kept, "voter")}, and the cluster then survives fewer failures.`);
  } else if (voters > 1 && kept < voters && voters <= keeps) {
    costs.push(`A dead voter stays in the cluster until there are more than ${after.MinQuorum} voters. There are ${voters} now.`);
  }
  return costs.concat(Object.keys(Switches).filter(name => before[name] !== after[name])
    .map(name => Switches[name][Number(after[name])]));
}

function costOfStrictness(now, before, after) {
  const followers = now.Servers.filter(server => server.Id !== now.Leader && server.Health === "healthy");
  const costs = [], silence = millisecondsOf(after.LastContactThreshold);
  if (silence < millisecondsOf(before.LastContactThreshold)) {
    const late = followers.filter(server => server.Contact > silence).map(server => server.Name);
    costs.push(`A server that has not heard from the leader for ${after.LastContactThreshold} counts as unhealthy, `
      + "even if it is running. "
      + (late.length > 0 ? `That would now be true of ${shortListText(late)}.` : `The default is ${UsualContact}ms.`));
  }
  if (Number(after.MaxTrailingLogs) < Number(before.MaxTrailingLogs)) {
    costs.push(`A server that is more than ${after.MaxTrailingLogs} log entries behind is unhealthy, even if it is running.`);
  }
  return costs.length === 0 ? costs : [...costs,
    "An unhealthy server is not promoted, does not count towards the failure tolerance, and fails the cluster's health check."];
}
