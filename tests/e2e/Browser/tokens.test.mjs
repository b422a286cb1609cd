// A token can always be entered, changed and forgotten, and the page keeps nothing that it may not see.

import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { checkAccess, checkWidth, enterToken, folder, Looks, says, shot, until, withCluster, withPage } from "./support.mjs";

const Rescue = "rescue-rescue-rescue-rescue";
const Reader = "operator { policy = \"read\" }";
const Writer = "operator { policy = \"write\" }\n"
  + "namespace \"default\" {\nvariables {\npath \"db\" { capabilities = [\"read\", \"write\"] }\n}\n}";

const contentOf = page => page.evaluate(() =>
  [document.body.textContent, ...[...document.querySelectorAll("input, textarea")].map(field => field.value)].join());

test("The token can be changed", t => withCluster(2, async ([s1, s2], addServer) => {
  let admin = "";
  const put = async (path, body) => {
    const reply = await fetch(`${s1.url}/v1/${path}`,
      { method: "PUT", body: JSON.stringify(body), headers: { "X-Nomad-Token": admin } });
    return reply.ok ? JSON.parse(await reply.text() || "{}") : null;
  };
  const setPolicy = async (Name, Rules) => assert.ok(await put(`acl/policy/${Name}`, { Name, Rules }));
  await until(async () => admin = (await put("acl/bootstrap"))?.SecretID ?? "");
  await Promise.all([setPolicy("anonymous", Reader), setPolicy("team", Writer), put("var/db", { Items: { a: "hunter2" } })]);
  const team = (await put("acl/token", { Type: "client", Policies: ["team"] })).SecretID;
  const reader = (await put("acl/token", { Type: "client", Policies: ["anonymous"] })).SecretID;
  const part = (name, use) =>
    t.test(name, () => withPage(`${s1.url}/ui/`, Looks.phone, use, /status of (403|500)|net::ERR_/));
  const enter = async (page, secret) => {
    await page.getByRole("button", { name: "Enter token" }).press("Enter");
    assert.equal(await page.evaluate(() => document.activeElement.id), "token");
    await enterToken(page, secret);
  };
  const edit = async (page, secret = team) => {
    await enter(page, secret);
    await page.getByRole("button", { name: /^db/ }).click();
    await page.getByLabel("Value", { exact: true }).fill("hunter22");
    await page.fill("#MaxTrailingLogs", "777");
  };
  const isClean = async page => !/hunter2|elsewhere/.test(await contentOf(page))
    && await page.inputValue("#MaxTrailingLogs") === "250";

  await part("Under an anonymous policy, a wrong token can be forgotten", async page => {
    await says(page, "servers-rights", "that needs a management token");
    await enter(page, "mistyped");
    await says(page, "token-error", "This token is not valid");
    await page.click("#forget");
    await page.getByRole("button", { name: "Enter token" }).waitFor();
    await says(page, "servers-rights", "that needs a management token");
  });

  await part("A new token clears what the last one has read and typed", async page => {
    await edit(page);
    await page.getByRole("button", { name: "Change token" }).click();
    await checkAccess(page);
    await shot(page, "token-change");
    await page.fill("#token", reader);
    await page.keyboard.press("Enter");
    await Promise.all([page.waitForEvent("load"), page.getByRole("button", { name: "Discard" }).click()]);
    await says(page, "no-paths", "that this token may list");
    assert.ok(await isClean(page));
  });

  await part("So does a change of its policy", async page => {
    await edit(page);
    await setPolicy("team", Reader);
    await says(page, "variable-rights", "may not read");
    await until(() => isClean(page));
    await says(page, "variable-result", "Your changes were discarded");
    await says(page, "settings-result", "Your changes were discarded");
    await setPolicy("team", Writer);
  });

  await part("Unsaved changes wait for the next token when the last one stops working", async page => {
    const brief = await put("acl/token", { Type: "client", Policies: ["team"] });
    await edit(page, brief.SecretID);
    await fetch(`${s1.url}/v1/acl/token/${brief.AccessorID}`, { method: "DELETE", headers: { "X-Nomad-Token": admin } });
    await says(page, "entry-cause", "Your changes to db and the settings are not saved.");
    assert.equal(await page.isVisible("#all"), false);
    await shot(page, "token-revoked-during-edit");
    for (const [secret, id, text] of [["mistyped", "token-error", "not valid"], [team, "variable-facts", "Changed at"]]) {
      await page.fill("#token", secret);
      await page.keyboard.press("Enter");
      await says(page, id, text);
    }
    assert.equal(await page.inputValue("#MaxTrailingLogs"), "777");
    await page.click("#variable-save");
    await says(page, "variable-result", "Saved.");
    const saved = await fetch(`${s1.url}/v1/var/db`, { headers: { "X-Nomad-Token": admin } });
    assert.deepEqual((await saved.json()).Items, { a: "hunter22" });
  });

  await part("A server that fails for another reason asks for no token", async page => {
    await page.route("**/ui/state", route => route.fulfill({ status: 500, body: "No cluster leader" }));
    await page.reload();
    await says(page, "outage", "The server replies: No cluster leader");
    assert.equal(await page.isVisible("#entry"), false);
  });

  await part("Nor does a removed server", async page => {
    const s3 = await addServer(), headers = { "X-Nomad-Token": admin };
    const peer = `${s1.url}/v1/operator/raft/peer?address=${s3.address}`;
    await until(async () => (await fetch(`${s3.url}/ui/state`)).ok && (await fetch(peer, { method: "DELETE", headers })).ok);
    await s3.stop();
    await s3.start();
    await until(async () => /^500.*removed/.test(
      await fetch(`${s3.url}/ui/state`).then(async reply => reply.status + await reply.text())));
    await page.goto(`${s3.url}/ui/`);
    await says(page, "outage", "removed");
    assert.equal(await page.isVisible("#entry"), false);
    await page.getByRole("button", { name: "Enter token" }).waitFor();
    await shot(page, "token-removed-server");
    await s3.stop();
  });

  await part("Without a quorum, a restarted server takes a token of its ACL file", async page => {
    const file = join(folder, "rescue.json");
    await writeFile(file, JSON.stringify({ Tokens: [{ Name: "rescue", Secret: Rescue, Type: "management" }] }));
    await enter(page, admin);
    await says(page, "link", "live");
    await s2.stop();
    await s1.stop();
    await s1.start("--acl-file", file);
    await says(page, "token-error", "The server could not check this token.");
    await Promise.all([page.waitForEvent("load"), page.click("#forget")]);
    await says(page, "outage", "The server replies: No cluster leader");
    await says(page, "entry-cause", "--acl-file");
    await checkAccess(page);
    await checkWidth(page);
    await shot(page, "token-without-quorum");
    await enterToken(page, Rescue);
    await says(page, "headline", "No leader: s1 reaches 1 of 2 voters");
    assert.equal(await page.isVisible("#entry"), false);
  });

  await part("While its server is down, the page hides the cluster, and waits with the new token", async page => {
    await page.locator("#entry").waitFor();
    await enterToken(page, Rescue);
    await says(page, "headline", "No leader");
    await s1.stop();
    await page.click("#forget");
    await page.locator("#reloading").waitFor();
    assert.equal(await page.isVisible("#all"), false);
    await page.getByRole("button", { name: "Enter token" }).click();
    await page.fill("#token", Rescue);
    await page.keyboard.press("Enter");
    await Promise.all([page.waitForEvent("load"), s1.start("--acl-file", join(folder, "rescue.json"))]);
    await says(page, "headline", "No leader");
  });
}, "--acl"));
