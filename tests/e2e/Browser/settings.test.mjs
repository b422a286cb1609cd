// The form for autopilot's settings, while they also change elsewhere.

import assert from "node:assert/strict";
import { test } from "node:test";
import { checkAccess, checkWidth, Looks, says, shot, until, withCluster, withPage } from "./support.mjs";

test("The settings form reports real conflicts, and only those", t => withCluster(1, async ([server]) => {
  const url = `${server.url}/v1/operator/autopilot/configuration`, read = async () => (await fetch(url)).json();
  const change = async values => fetch(url, { method: "PUT", body: JSON.stringify({ ...await read(), ...values }) });
  const part = (name, look, use) => t.test(name, async () => {
    // A new page gets the server's last poll, which may precede the previous part's save.
    const { ModifyIndex } = await read();
    await until(async () => (await (await fetch(`${server.url}/ui/state`)).json()).Now.Settings?.ModifyIndex === ModifyIndex);
    await withPage(`${server.url}/ui/`, look, use);
  });
  const shows = (page, name, value) =>
    page.waitForFunction(([id, text]) => document.getElementById(id).value === text, [name, value]);

  await part("The user's own save is no conflict, however it was spelled", Looks.light, async page => {
    await page.fill("#ServerStabilizationTime", "60s");
    await page.route("**/configuration?cas=*", async route => {
      await page.fill("#MaxTrailingLogs", "300");
      await route.continue();
    }, { times: 1 });
    await page.click("#save");
    await says(page, "settings-result", "Saved.");
    await page.waitForSelector("#save[aria-disabled=false]");
    assert.doesNotMatch(await page.innerText("#settings"), /elsewhere/);
    await shot(page, "settings-own-save");
    await page.click("#save");
    await says(page, "settings-result", "Saved.");
    const { ServerStabilizationTime, MaxTrailingLogs } = await read();
    assert.deepEqual([ServerStabilizationTime, MaxTrailingLogs], ["1m0s", 300]);
  });

  await part("A number may have leading zeros", Looks.light, async page => {
    await page.fill("#MinQuorum", "03");
    await page.click("#save");
    await says(page, "settings-result", "Saved.");
    assert.equal((await read()).MinQuorum, 3);
  });

  await part("A change of another field is taken over", Looks.light, async page => {
    await page.fill("#MaxTrailingLogs", "400");
    await change({ LastContactThreshold: "3s", CleanupDeadServers: false });
    await shows(page, "LastContactThreshold", "3s");
    assert.doesNotMatch(await page.innerText("#settings"), /elsewhere/);
    await page.click("#save");
    await says(page, "settings-result", "Saved.");
    const { LastContactThreshold, CleanupDeadServers, MaxTrailingLogs } = await read();
    assert.deepEqual([LastContactThreshold, CleanupDeadServers, MaxTrailingLogs], ["3s", false, 400]);
  });

  await part("A conflict shows the other value, and stays until the user chooses", Looks.phone, async page => {
    await page.fill("#LastContactThreshold", "9s");
    await page.fill("#MaxTrailingLogs", "70");
    await change({ LastContactThreshold: "5s", MaxTrailingLogs: 500 });
    await page.getByText("This setting was changed elsewhere, to 500.").waitFor();
    await page.fill("#MaxTrailingLogs", "700");
    await page.click("#save");
    await says(page, "settings-result", "Not saved: first choose a value for LastContactThreshold.");
    assert.match(await page.innerText("#settings"), /elsewhere, to 5s\.[^]*elsewhere, to 500\./);
    await checkAccess(page);
    await checkWidth(page);
    await shot(page, "settings-conflict");
    await page.click("#LastContactThreshold-take");
    await page.click("#MaxTrailingLogs-keep");
    await page.click("#save");
    await says(page, "settings-result", "Saved.");
    const { LastContactThreshold, MaxTrailingLogs } = await read();
    assert.deepEqual([LastContactThreshold, MaxTrailingLogs], ["5s", 700]);
  });

  await part("A change during the question is not overwritten", Looks.light, async page => {
    await page.fill("#MaxTrailingLogs", "1");
    await page.click("#save");
    await change({ MaxTrailingLogs: 900 });
    await says(page, "settings", "changed elsewhere");
    await says(page, "question-obstacle", "The settings were changed elsewhere.");
    await page.locator("#question-yes").press("Enter");
    assert.ok(await page.isVisible("#question"));
    assert.equal((await read()).MaxTrailingLogs, 900);
  });
}));
