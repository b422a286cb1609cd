// What an action costs the cluster, shown before it is done. Pure functions. The verdict has the costs of an action on a server.
// Those of the settings are found here, because they depend on values that only the form has.

import { count, millisecondsOf, obstacleText, shortListText, whyNoChange } from "./words.js";

// The costs of an action on a server, or its obstacle.
function about(now, { Id, Name }, describe) {
  const server = now.Servers.find(other => other.Id === Id);
  if (now.Obstacle) {
    return { obstacle: obstacleText(now) };
  }
  if (!now.IsReported) {
    return { obstacle: "No leader reports the health of the servers, so the consequences are not known." };
  }
  return server ? describe(server) : { obstacle: `${Name} is no longer in the cluster.` };
}

export const costOfRemoval = (now, chosen) => about(now, chosen, server =>
  ({ obstacle: server.RemovalObstacle, costs: [...now.Verdict.Precautions, ...server.RemovalCosts] }));

export const costOfTransfer = (now, chosen) => about(now, chosen, server =>
  ({ obstacle: server.TransferObstacle, costs: server.TransferCosts }));

/** Why no server can be joined; empty if one can. A server without a cluster needs no leader, because it joins the other one. */
export const whyNoJoin = now => now.Servers.length === 0 ? obstacleText(now) : whyNoChange(now);

export function costOfJoin(now, address) {
  const member = now.Servers.find(server => server.Address === address), obstacle = whyNoJoin(now);
  if (obstacle) {
    return { obstacle };
  }
  return { costs: member ? [`${member.Name} is a member at this address already: no voter is added.`] : now.Verdict.JoinCosts };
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

/**
 * Empty if the change costs nothing: it only makes autopilot a little more patient. The times of contact differ with every
 * report, so they are those of `first`, the state in which the user chose to save.
 */
export function costOfSettings(now, before, after, first = now) {
  const costs = costOfStrictness(first, before, after);
  const [waited, waits] = [before, after].map(settings => millisecondsOf(settings.ServerStabilizationTime));
  if (waits < waited) {
    costs.push(`A server is promoted after being healthy for only ${after.ServerStabilizationTime}, even if it fails often.`);
  } else if (waits > waited && waits > StabilizationLong) {
    costs.push(`A new or returning server waits ${after.ServerStabilizationTime} to be promoted, even if a voter is down.`);
  }
  const voters = now.Servers.filter(server => server.Votes).length;
  const [kept, keeps] = [before, after].map(settings => Number(settings.MinQuorum));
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
      + "even if it is running."
      + (late.length > 0 ? ` That was true of ${shortListText(late)} when you chose Save.` : ""));
  }
  if (Number(after.MaxTrailingLogs) < Number(before.MaxTrailingLogs)) {
    costs.push(`A server that is more than ${after.MaxTrailingLogs} log entries behind is unhealthy, even if it is running.`);
  }
  return costs.length === 0 ? costs : [...costs,
    "An unhealthy server is not promoted, does not count towards the failure tolerance, and fails the cluster's health check."];
}
