// What the live page says of the cost of new settings: decided by functions without a page.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Looks, withCluster, withPage } from "./support.mjs";

// Servers s1, s2, …: v votes, n does not; a capital letter is a healthy one. s1 leads.
const stateOf = servers => ({
  Leader: "id1", IsReported: true, Obstacle: "",
  Servers: [...servers].map((kind, i) => {
    const IsFailing = kind === kind.toLowerCase();
    return {
      Id: `id${i + 1}`, Name: `s${i + 1}`, Votes: kind.toLowerCase() === "v", Answers: !IsFailing, IsFailing,
      Health: IsFailing ? "failed" : "healthy" };
  }),
});

const Settings = {
  ServerStabilizationTime: "10s", LastContactThreshold: "100ms", MaxTrailingLogs: "250", MinQuorum: "2", CleanupDeadServers: true,
  EnableRedundancyZones: false, DisableUpgradeMigration: false, EnableCustomUpgrades: false,
};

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

test("The costs follow from the state", () => withCluster(1, ([server]) =>
  withPage(`${server.url}/ui/`, Looks.light, async page => {
    for (const [change, cost] of Changes) {
      const costs = await page.evaluate(
        async all => (await import("./cost.js")).costOfSettings(...all), [stateOf("VVV"), Settings, { ...Settings, ...change }]);
      assert.match(costs.join(" "), cost);
    }
  })));
