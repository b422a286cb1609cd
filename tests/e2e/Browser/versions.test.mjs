// The builds that the live page shows.

import assert from "node:assert/strict";
import { test } from "node:test";
import { checkWidth, Looks, says, shot, until, withCluster, withPage } from "./support.mjs";

test("The table shows each server's CodeVersion", () => withCluster(3, async servers => {
  for (const look of Object.values(Looks)) {
    await withPage(`${servers[0].url}/ui/`, look, async page => {
      const cells = page.getByRole("cell").getByText("CodeVersion 2", { exact: true }).filter({ visible: true });
      await until(async () => await cells.count() === 3);
      await checkWidth(page);
    });
  }
}));

test("An upgrade shows each build, why a server has no vote, and the step that it waits for", () =>
  withCluster(1, async ([s1], join) => {
    await join("--upgrade-version", "2.0.0", "--non-voting-server");
    await withPage(`${s1.url}/ui/`, Looks.phone, async page => {
      await says(page, "advice", "To continue the upgrade to 2.0.0, start");
      await says(page, "upgrade-text", "To 2.0.0: autopilot waits until there are enough new servers");
      await says(page, "table", "No vote: read replica");
      const cell = page.getByRole("cell").filter({ hasText: "UpgradeVersion 2.0.0" });
      assert.match(await cell.textContent(), /^0\.\d+\.\d+/);
      await checkWidth(page);
      await shot(page, "upgrade");
    });
  }, "--enable-custom-upgrades"));

test("A migration with zones names the old read replica that it waits for, and promises no failover to a spare", () =>
  withCluster(1, async ([s1], join) => {
    await s1.stop();
    await s1.start("--redundancy-zone", "a", "--upgrade-version", "1.0.0");
    await join("--redundancy-zone", "b", "--upgrade-version", "1.0.0", "--non-voting-server");
    await join("--redundancy-zone", "a", "--upgrade-version", "2.0.0");
    await withPage(`${s1.url}/ui/`, Looks.light, async page => {
      await says(page, "advice", "read replica");
      assert.notEqual(await page.textContent("#act"), "Nothing to do");
      await says(page, "zones", "no spare could take over");
    }, /status of 500/);
  }, "--enable-redundancy-zones", "--enable-custom-upgrades", "--server-stabilization-time", "1s"));
