// The live page claims nothing that it does not know: without a connection, a cluster, a reply or a permission.

import assert from "node:assert/strict";
import { test } from "node:test";
import { agree, checkAccess, enterToken, Looks, says, shot, until, withCluster, withPage } from "./support.mjs";

const states = page => page.locator("#table .state").allTextContents();
const button = (page, name) => page.getByRole("button", { name, exact: true });
const actionsIn = names => names.filter(name => !/^(Cancel|Undo|Show )/.test(name));

test("A page that hears nothing of its cluster says so", t => withCluster(2, async ([s1, s2], join) => {
  const s3 = await join();
  await t.test("A removed server gives its reason, and no verdict on the cluster", () =>
    withPage(`${s3.url}/ui/`, Looks.light, async page => {
      await until(async () => (await states(page)).filter(state => state.startsWith("healthy")).length === 3);
      const { Id } = (await (await fetch(`${s3.url}/ui/state`)).json()).Now;
      await until(async () => (await fetch(`${s1.url}/v1/operator/raft/peer?id=${Id}`, { method: "DELETE" })).ok);
      await says(page, "headline", "s3 was removed from its cluster");
      assert.equal(await page.textContent("#act"), "Check another server");
      assert.match(await page.textContent("#advice"), /To bring it back, run 'raftsim server join /);
      assert.doesNotMatch(await page.innerText("#table"), /leader|healthy|reachable/);
      assert.doesNotMatch(await page.innerText("#verdict"), /without a leader/);
      await shot(page, "removed-server");
    }, /status of 500/));

  await t.test("Each member says that the removed server still runs", async () => {
    for (const member of [s1, s2]) {
      await withPage(`${member.url}/ui/`, Looks.light, page =>
        says(page, "headline", "Degraded: 1 removed server still running"));
    }
  });

  await t.test("Without a quorum no change is offered, and the errors of that time end with it", () =>
    withPage(`${s1.url}/ui/`, Looks.light, async page => {
      const Buttons = ["save", "variable-save", "variable-new", "join-button"];
      const areDisabled = value => page.waitForFunction(
        ([ids, wanted]) => ids.every(id => document.getElementById(id).ariaDisabled === wanted), [Buttons, String(value)]);
      await page.fill("#MaxTrailingLogs", "300");
      await page.click("#variable-new");
      await page.fill("#path", "a");
      await page.getByLabel("Key", { exact: true }).fill("k");
      await page.route("**/*?cas=*", route => route.fulfill({ status: 500, body: "No cluster leader" }));
      for (const [id, result] of [["save", "settings-result"], ["variable-save", "variable-result"]]) {
        await page.click(`#${id}`);
        await says(page, result, "No cluster leader");
      }
      await s2.stop();
      await areDisabled(true);
      for (const id of ["settings-notice", "variables-obstacle", "join-rights"]) await says(page, id, "there is no leader");
      await shot(page, "no-quorum");
      await s2.start();
      await areDisabled(false);
      assert.doesNotMatch(await page.innerText("#settings") + await page.innerText("#variable"), /No cluster leader/);
      assert.equal(await page.inputValue("#MaxTrailingLogs"), "300");
    }, /status of 500/));

  await t.test("Without a connection, health is unknown", () => withPage(`${s1.url}/ui/`, Looks.light, async page => {
    await until(async () => (await states(page)).map(state => state.split(" ")[0]).join() === "healthy,healthy");
    await page.fill("#MaxTrailingLogs", "300");
    await button(page, "Remove… s2").click();
    await s1.stop();
    await says(page, "question-obstacle", "s1 is not available");
    assert.deepEqual(await page.getByRole("button", { disabled: false }).allTextContents().then(actionsIn), []);
    await page.keyboard.press("Escape");
    await page.focus("#prefix");
    await button(page, "Remove… s2").waitFor({ state: "hidden" });
    await says(page, "headline", "No connection to s1");
    assert.deepEqual(await states(page), ["unknown", "unknown"]);
    assert.doesNotMatch(await page.innerText("#table"), /leader|healthy|alive|ago|Safe to stop|Remove/);
    assert.deepEqual(await page.locator("#commits dd").allTextContents(), ["–", "–", "–", "–", "–"]);
    await says(page, "settings-notice", "may be outdated");
    await says(page, "variables-stale", "may be outdated");
    await checkAccess(page);
    await shot(page, "no-connection");
    await s1.start();
    await says(page, "table", "healthy for");
  }, /net::ERR_|status of 500/));
}));

test("The page shows a verdict as text, and its precautions before a stop", () => withCluster(1, async ([server]) => {
  const read = async () => (await fetch(`${server.url}/ui/state`)).json();
  await until(async () => (await read()).Now.IsReported);
  const state = await read(), [real] = state.Now.Servers, step = "The <b>first</b> step.";
  const Servers = [real, {
    ...real, Id: "3", Name: "s3", Health: "diverged", IsFailing: true, Reason: "its state differs", RemovalObstacle: "" }];
  const Verdict = {
    Urgency: "Now", Summary: "The <b>verdict</b>", Voters: null, Reasons: ["<b>cause</b>"], Notes: ["<b>note</b>"],
    Next: [step, "The second."], Precautions: [step] };
  await withPage("about:blank", Looks.light, async page => {
    await page.addInitScript(() => Object.defineProperty(document, "hidden", { value: true }));
    await page.route("**/ui/state", route => route.fulfill({ json: { ...state, Now: { ...state.Now, Servers, Verdict } } }));
    await page.goto(`${server.url}/ui/`);
    await says(page, "detail", "Reason: <b>cause</b>\nNote: <b>note</b>");
    assert.equal(await page.textContent("#act"), "Act now");
    assert.equal(await page.textContent("#headline"), Verdict.Summary);
    assert.equal(await page.innerText("#advice"), `${step}\nThe second.`);
    assert.match(await page.innerText(".row.ill"), /s3[^]*diverged.*\s+its state differs/);
    for (const name of ["Remove… s3", "Safe to stop? s1"]) {
      await button(page, name).click();
      await page.getByRole("dialog").getByText(step).waitFor();
      await page.keyboard.press("Escape");
    }
  }, /status of 429/);
}));

const Failures = [
  [route => route.abort(), "No response from this server."],
  [route => route.fulfill({ status: 502 }), "responded with status 502."],
  [route => route.fulfill({ status: 504, contentType: "text/html", body: "<h1>Timeout</h1>" }), "responded with status 504."],
  [route => route.fulfill({ status: 429, json: { message: "slow down" } }), "slow down"],
  [route => route.fulfill({ status: 500, body: "No cluster leader" }), "No cluster leader"],
];

test("A failed request is shown as a failure", t => withCluster(2, async ([server]) => {
  const part = (name, use) =>
    t.test(name, () => withPage(`${server.url}/ui/`, Looks.light, use, /net::ERR_FAILED|status of (429|50[024])/));

  await part("It is no verdict on a stop", async page => {
    for (const [fail, text] of Failures) {
      await page.route("**/safe-to-stop?*", fail, { times: 1 });
      await button(page, "Safe to stop? s1").click();
      await page.waitForSelector("#question[open]");
      assert.equal(await page.textContent("#question-title"), "Could not check whether s1 is safe to stop");
      await says(page, "question-error", text);
      await shot(page, "safe-to-stop-failed");
      await page.keyboard.press("Escape");
    }
  });

  await part("A slow check shows that it is under way", async page => {
    const { promise: held, resolve } = Promise.withResolvers();
    await page.route("**/safe-to-stop?*", resolve);
    await button(page, "Safe to stop? s1").click();
    const route = await held;
    assert.equal(await button(page, "Safe to stop? s1").textContent(), "Checking…");
    await route.abort();
    await says(page, "question-title", "Could not check");
    await page.keyboard.press("Escape");
    assert.equal(await button(page, "Safe to stop? s1").textContent(), "Safe to stop?");
  });

  await part("It is no success, even if the question was closed meanwhile", async page => {
    await button(page, "Remove… s1").click();
    for (const [fail, text] of Failures) {
      await page.route("**/raft/peer?*", fail, { times: 1 });
      await agree(page);
      await says(page, "question-error", text);
    }
    await page.route("**/raft/peer?*", async route => {
      await page.keyboard.press("Escape");
      await route.abort();
    });
    await agree(page);
    await says(page, "question-title", "Remove s1: the request failed");
    await says(page, "question-error", "may have succeeded");
  });

  await part("It does not say that the settings are unchanged", async page => {
    await page.route("**/configuration?cas=*", route => route.abort());
    await page.fill("#MaxTrailingLogs", "300");
    await page.click("#save");
    await says(page, "settings-result", "The request failed: No response from this server. The action may have succeeded");
  });
}));

test("The page says which permission a token lacks, and when it is not valid", t => withCluster(1, async ([server]) => {
  const send = async (method, path, body, secret = "") => {
    const reply = await fetch(`${server.url}/v1/acl/${path}`,
      { method, body: JSON.stringify(body), headers: { "X-Nomad-Token": secret } });
    return reply.ok ? JSON.parse(await reply.text() || "{}") : null;
  };
  let admin = null;
  await until(async () => admin = (await send("PUT", "bootstrap"))?.SecretID);
  const [reader, other] = await Promise.all(["operator", "node"].map(async Name => {
    await send("PUT", `policy/${Name}`, { Name, Rules: `${Name} { policy = "read" }` }, admin);
    return send("PUT", "token", { Type: "client", Policies: [Name] }, admin);
  }));
  const part = (name, secret, use) => t.test(name, () => withPage(`${server.url}/ui/`, Looks.light, async page => {
    await enterToken(page, secret);
    await use(page);
  }, /status of 403/));

  await part("A token without operator:read", other.SecretID, async page => {
    await says(page, "token-error", "This token lacks the permission operator:read.");
    await shot(page, "token-without-permission");
  });

  await part("A token with only operator:read", reader.SecretID, async page => {
    await says(page, "headline", "Healthy: 1 server, 1 voter");
    for (const text of [
      "transfer leadership or remove servers: that needs a management token.",
      "change the settings: that needs the permission operator:write.",
      "join servers: that needs the permission agent:write.",
      "create variables: that needs the permission variables:write."]) {
      await page.getByText(`This token may not ${text}`).waitFor();
    }
    assert.equal(await page.locator("#settings input:enabled, #join-form :enabled").count(), 0);
    await checkAccess(page);
    await shot(page, "token-read-only");
  });

  await part("A token that is deleted", reader.SecretID, async page => {
    await page.clock.install();
    await page.reload();
    await says(page, "headline", "Healthy: 1 server, 1 voter");
    await send("DELETE", `token/${reader.AccessorID}`, undefined, admin);
    await page.waitForSelector("#entry:not([hidden])");
    await page.clock.runFor(2_000);
    assert.equal(await page.title(), "A token is needed – RaftSim");
    assert.equal(await page.textContent("#link"), "no access");
    assert.equal(await page.textContent("#token-error"), "This token is not valid: it is mistyped, has expired or was deleted.");
    await shot(page, "token-revoked");
  });
}, "--acl"));
