// What the live page says of a cluster, and of the cost of an action: decided by functions without a page.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Looks, withCluster, withPage } from "./support.mjs";

// Servers s1, s2, …: v votes, n does not; a capital letter is a healthy one. s1 leads, unless there is no leader.
function stateOf(servers, { leader = true, ...more } = {}) {
  const all = [...servers].map((kind, i) => ({
    Id: `id${i + 1}`, Name: `s${i + 1}`, Votes: kind.toLowerCase() === "v", Healthy: kind !== kind.toLowerCase(),
    Answers: kind !== kind.toLowerCase(), Since: 0, Reason: "silent", Outlook: "to be promoted", IsReadReplica: false }));
  const voters = all.filter(server => server.Votes), healthy = voters.filter(server => server.Healthy);
  return {
    Time: 60_000, KnownAt: 60_000, Server: "s1", Region: "global", Id: "id1", Silence: "", Leader: leader ? "id1" : "",
    NoLeaderSince: leader ? null : 0, FailureTolerance: Math.max(0, healthy.length - Math.floor(voters.length / 2) - 1),
    Servers: all, Gone: [], Reasons: [], Settings: { ServerStabilizationTime: "10s" }, ...more,
  };
}

// The same, but the unhealthy servers run.
function runningOf(servers, more) {
  const state = stateOf(servers, { Settings });
  return { ...state, Servers: state.Servers.map(server => server.Healthy ? server : { ...server, Answers: true, ...more }) };
}

const Settings = {
  ServerStabilizationTime: "10s", LastContactThreshold: "100ms", MaxTrailingLogs: "250", MinQuorum: "2", CleanupDeadServers: true,
  EnableRedundancyZones: false, DisableUpgradeMigration: false, EnableCustomUpgrades: false,
};

// Gives the unhealthy servers these reasons in turn. Each has been unhealthy for a second less than the one before.
function withReasons(state, ...reasons) {
  state.Servers.filter(server => !server.Healthy)
    .forEach((server, i) => Object.assign(server, { Reason: reasons[i % reasons.length], Since: 10_000 + i * 1_000 }));
  return state;
}

const Failed = "it is marked as failed";
const late = contact => `last contact ${contact} ago, more than LastContactThreshold 200ms`;
const many = ill => stateOf("V".repeat(25 - ill) + "v".repeat(ill));

const Verdicts = [
  [withReasons(many(12), Failed), "Act soon", "One more", "s14, s15, s16, s17, s18, s19, s20 and 5 more have been unhealthy for "
    + "39 to 50 s: they are marked as failed. Bring these 12 servers back"],
  [withReasons(many(4), late("1.2s"), Failed, late("900ms"), late("1m2s")), "No hurry", "4 servers are unhealthy",
    `s22, s24 and s25 have been unhealthy for 47 to 50 s: ${late("900ms to 1m2s")}. s23 has been unhealthy for 49 s: ${Failed}.`],
  [withReasons(many(2), Failed, `${Failed}; its disk is full`), "No hurry", "s24 and s25 are unhealthy",
    `s24 has been unhealthy for 50 s: ${Failed}. s25 has been`],
  [{ ...many(15), Leader: "", NoLeaderSince: 0 }, "Act now", "No leader", "Start 3 of the 15 unreachable voters"],
  [stateOf("VV", { Gone: [{ Name: "s3", Time: 30_000 }, { Name: "s4", Time: 0 }] }), "Act soon", "One more failure",
    "s3 and s4 were removed 30 s to 1 min ago."],
  [stateOf("VVNN"), "Act soon", "One more failure", "s3 and s4 are not voters: to be promoted."],
  [runningOf("Vvv", { Cause: "LastContactTooOld", Contact: 130 }), "Act soon", "s2 and s3 are running but", "100ms is too short"],
  [runningOf("VVv", { Cause: "LastContactTooOld", Contact: 900 }), "Act soon", "One more", "between the leader and s3"],
  [runningOf("VVVVv", { Cause: "TooFarBehind", Answers: false }), "No hurry", "s5 is unhealthy", "Let s5 catch up"],
  [runningOf("VVv", { Cause: "OtherTerm" }), "Act soon", "One more", "check the log of s3"],
  [runningOf("VVv", { Cause: "NotAlive" }), "Act soon", "One more", "Bring s3 back"],
  [stateOf("VVV"), "Nothing to do", "The cluster is healthy", "1 server can fail"],
  [stateOf("VVVVv"), "No hurry", "s5 is unhealthy", "1 more server can fail"],
  [stateOf("VVv"), "Act soon", "One more failure stops the cluster", "Bring s3 back"],
  [stateOf("VV", { Gone: [{ Name: "s3", Time: 30_000 }] }), "Act soon", "One more failure", "s3 was removed 30 s ago."],
  [stateOf("VVN"), "Act soon", "One more failure", "s3 is not a voter: to be promoted."],
  [stateOf("V"), "No redundancy", "s1 is the only voter", "needs three voters"],
  [stateOf("Vvv", { leader: false }), "Act now", "No leader", "Start s2 or s3"],
  [stateOf("Vv", { leader: false }), "Act now", "No leader", "Start s2, or repair the network."],
  [stateOf("Vvvvv", { leader: false }), "Act now", "No leader", "Start 2 of s2, s3, s4 and s5"],
  [stateOf("VVV", { leader: false }), "Act now", "No leader", "check the servers' logs"],
  [stateOf("VVV", { leader: false, NoLeaderSince: 58_000 }), "Wait a moment", "Electing a leader", "Writes wait"],
  [stateOf("VVV", { KnownAt: 40_000 }), "Wait a moment", "s1 is not reporting the cluster's health", "is from"],
  [stateOf("VVV", { Silence: "s1 is not running" }), "Check another server", "s1 is not running", "Start s1 again"],
  [stateOf("VVV", { leader: false, Id: "id4", Server: "s4" }), "Check another server", "s4 is not a member", "may have a leader"],
  [runningOf("VVvv", { Cause: "NotAlive", Answers: false }), "Act now", "The quorum is lost", "Bring s3 or s4 back."],
  ...[["Copy", "s1 has a running copy"], ["Refused", "Another server refuses s1"], ["Split", "The cluster has split"]].map(
    ([Kind, title]) => [stateOf("VVV", { Reasons: [{ Kind, Message: "Why", Remedy: "How." }] }), "Act now", title, "Why. How."]),
  [stateOf(""), "Not in use", "s1 is not in a cluster", "with the form below"],
];

const Costs = [
  ["costOfRemoval", "VVV", 1, "s2 is a voter. Without it the cluster survives no further failure."],
  ["costOfRemoval", "VVVVV", 1, "s2 is a voter. Without it the cluster survives 1 more failure."],
  ["costOfRemoval", "VVVV", 1, "s2 is a voter. Without it the cluster survives 1 more failure, as before."],
  ["costOfRemoval", "VVv", 1, "s2 is a voter. Without it too few healthy voters are left, and the cluster stops."],
  ["costOfRemoval", "VVv", 2, "s3 is a voter. Without it the cluster survives no further failure, as before."],
  ["costOfRemoval", "V", 0, "s1 is the only voter: it cannot be removed."],
  ["costOfRemoval", "VVVN", 3, "s4 is not a voter: removing it does not change the failure tolerance."],
  ["costOfTransfer", "VVV", 1, "Writes pause briefly while s2 takes over from s1."],
];

const Changes = [
  [{ LastContactThreshold: "1m0.5s", MaxTrailingLogs: "251", ServerStabilizationTime: "1m" }, /^$/],
  [{ LastContactThreshold: "900µs" }, /for 900µs counts as unhealthy.*health check/],
  [{ MaxTrailingLogs: "0" }, /more than 0 log entries behind/],
  [{ ServerStabilizationTime: "0" }, /even if it fails often/],
  [{ ServerStabilizationTime: "1h" }, /waits 1h to be promoted/],
  [{ MinQuorum: "0" }, /fewer than 2 voters/],
  [{ MinQuorum: "3" }, /A dead voter stays/],
  [{ CleanupDeadServers: false, EnableRedundancyZones: true }, /Dead servers stay voters.*Only one server per zone/],
];

test("The first line and the costs follow from the state", () => withCluster(1, ([server]) =>
  withPage(`${server.url}/ui/`, Looks.light, async page => {
    for (const [state, act, title, part] of Verdicts) {
      const verdict = await page.evaluate(async now =>
        (await import("./verdict.js")).judge((await import("./known.js")).onlyCurrent(now, false), now.Time), state);
      assert.equal(verdict.act, act);
      assert.ok(verdict.title.startsWith(title), verdict.title);
      assert.ok(`${verdict.detail} ${verdict.advice}`.includes(part), `${part}: ${verdict.detail} ${verdict.advice}`);
    }

    for (const [action, servers, which, cost] of Costs) {
      const [first] = await page.evaluate(
        async ([name, now, i]) => (await import("./cost.js"))[name](now, now.Servers[i]), [action, stateOf(servers), which]);
      assert.equal(first, cost);
    }

    for (const [change, cost] of Changes) {
      const costs = await page.evaluate(
        async all => (await import("./cost.js")).costOfSettings(...all), [stateOf("VVV"), Settings, { ...Settings, ...change }]);
      assert.match(costs.join(" "), cost);
    }
  })));
