// What an action costs the cluster, said before it is done. Pure functions.

import { majorityOf, names, UsualContact, votersOf } from "./verdict.js";
import { count, millisecondsOf } from "./words.js";

const healthyOf = voters => voters.filter(server => server.Healthy !== false).length;
const toleranceOf = (voters, healthy) => healthy - majorityOf(voters);
const survives = tolerance => tolerance === 0 ? "survives no further failure" : `survives ${count(tolerance, "more failure")}`;

export function costOfRemoval(now, server) {
  const voters = votersOf(now), left = voters.filter(other => other.Id !== server.Id);
  const before = toleranceOf(voters.length, healthyOf(voters)), after = toleranceOf(left.length, healthyOf(left));
  const costs = [];
  if (!server.Votes) {
    costs.push(`${server.Name} has no vote: the cluster survives as many failures without it.`);
  } else if (left.length === 0) {
    costs.push(`${server.Name} has the only vote: it cannot be removed.`);
  } else if (after < 0) {
    costs.push(`${server.Name} votes. Without it too few healthy voters are left, and the cluster stops.`);
  } else {
    costs.push(`${server.Name} votes. Without it the cluster ${survives(after)}${after === before ? ", as now" : ""}.`);
  }
  if (server.Id === now.Leader && left.length > 0) {
    costs.push(`${server.Name} leads. Writes wait for about a second, until another server leads.`);
  }
  if (server.Answers) {
    costs.push(`${server.Name} is running. Stop it first: if --peers lists it, it comes back without a vote.`);
  }
  return costs;
}

export function costOfTransfer(now, server) {
  const leader = now.Servers.find(other => other.Id === now.Leader);
  const costs = [`Writes wait for a moment, until ${server.Name} leads${leader ? ` in place of ${leader.Name}` : ""}.`];
  if (server.Healthy === false) {
    costs.push(`${server.Name} is unhealthy: it may not be able to take over. Then everything stays as it is.`);
  }
  return costs;
}

export function costOfJoin(now, address) {
  const voters = votersOf(now);
  if (voters.length === 0) {
    return [`${now.Server} becomes a member of the cluster of ${address}, and takes over its state.`];
  }
  const healthy = healthyOf(voters), before = toleranceOf(voters.length, healthy);
  const after = toleranceOf(voters.length + 1, healthy + 1);
  return [
    `The server at ${address} gets a copy of everything, and no vote yet.`,
    `Autopilot gives it a vote once it has been healthy for ${now.Settings?.ServerStabilizationTime ?? "a while"}. `
      + `With ${voters.length + 1} voters the cluster ${survives(Math.max(0, after))}${after === before ? ", as now" : ""}.`,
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
    "The spare servers of each zone get a vote. One zone may then hold a majority.",
    "Only one server of each zone keeps its vote. With fewer than three zones, the failure of one can stop the cluster."],
  DisableUpgradeMigration: [
    "Once there are enough servers of a newer version, they take over the votes and the leadership.",
    "Servers of a newer version get votes like all others, and the old ones keep theirs."],
  EnableCustomUpgrades: [
    "Upgrades go by the version of the program again. Votes may move to other servers.",
    "Upgrades go by the version that each server's tags name. Votes may move to other servers."],
};

/** Empty if the change costs nothing: it only makes autopilot a little more patient. */
export function costOfSettings(now, before, after) {
  const costs = costOfStrictness(now, before, after);
  const [waited, waits] = [before, after].map(settings => millisecondsOf(settings.ServerStabilizationTime));
  if (waits < waited) {
    costs.push(`A server gets a vote after only ${after.ServerStabilizationTime} of health, even if it fails often.`);
  } else if (waits > waited && waits > StabilizationLong) {
    costs.push(`A new or returning server waits ${after.ServerStabilizationTime} for its vote. Until then it replaces no voter.`);
  }
  const voters = votersOf(now).length, [kept, keeps] = [before, after].map(settings => Number(settings.MinQuorum));
  if (keeps < kept) {
    costs.push(`Clean-up may leave fewer than ${count(kept, "voter")}, and the cluster then survives fewer failures.`);
  } else if (voters > 1 && kept < voters && voters <= keeps) {
    costs.push(`A dead voter stays in the cluster until more than ${after.MinQuorum} servers vote. Now ${voters} do.`);
  }
  return costs.concat(Object.keys(Switches).filter(name => before[name] !== after[name])
    .map(name => Switches[name][Number(after[name])]));
}

function costOfStrictness(now, before, after) {
  const followers = now.Servers.filter(server => server.Id !== now.Leader && server.Healthy);
  const costs = [], silence = millisecondsOf(after.LastContactThreshold);
  if (silence < millisecondsOf(before.LastContactThreshold)) {
    const late = followers.filter(server => server.Contact > silence);
    costs.push(`A server that has not heard from the leader for ${after.LastContactThreshold} counts as unhealthy, `
      + "even if it runs. "
      + (late.length > 0 ? `That would now be true of ${names(late)}.` : `The default is ${UsualContact}ms.`));
  }
  if (Number(after.MaxTrailingLogs) < Number(before.MaxTrailingLogs)) {
    costs.push(`A server that is more than ${after.MaxTrailingLogs} log entries behind counts as unhealthy, even if it runs.`);
  }
  return costs.length === 0 ? costs : [...costs,
    "An unhealthy server gets no vote and does not count as a spare, and the health check of the cluster fails."];
}
