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

test("The token can be changed", t => withCluster(2, async ([s1, s2]) => {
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
  const edit = async page => {
    await enter(page, team);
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
