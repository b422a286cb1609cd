// The live page of `raftsim cluster`, whose servers can be killed and cut off.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import {
  checkAccess, checkWidth, checkWords, enlargeText, enterToken, folder, Looks, says, shot, until, withPage,
} from "./support.mjs";

// Starts a cluster of three, hands the address of s1's page to `use`, and stops it.
async function withLab(use, ...options) {
  const args = ["cluster", "--ephemeral", "--base-port", "0", ...options];
  const cluster = spawn(process.env.TESTED_PROGRAM, args, { cwd: folder, stdio: ["ignore", "pipe", "inherit"] });
  try {
    let output = "";
    for await (const text of cluster.stdout.iterator({ destroyOnReturn: false })) {
      output += text;
      if (output.includes("Ctrl+C")) break;
    }
    cluster.stdout.resume();
    await use(`${/https?:\/\/127\.0\.0\.1:\d+/.exec(output)[0]}/ui/`);
  } finally {
    cluster.kill("SIGKILL");
    await once(cluster, "exit");
  }
}

test("The page of a killed server works, and can restart it", () => withLab(url => withPage(url, Looks.phone, async page => {
  const button = name => page.getByRole("button", { name, exact: true });
  assert.ok((await fetch(new URL("/v1/var/greeting", url), { method: "PUT", body: '{"Items":{"a":"hello"}}' })).ok);
  await button("Kill s1").click();
  await button("Start s1").waitFor();
  await page.waitForFunction(() => /\bs1\b/.test(document.getElementById("advice").textContent), null, { timeout: 60_000 });
  await says(page, "servers-obstacle", "s1 is stopped, so use the page of another server");
  await page.fill("#MaxTrailingLogs", "300");
  const actions = page.getByRole("button", { name: /^(Safe to stop|Make leader|Remove…|Join|Save)/, disabled: false });
  assert.deepEqual(await actions.allTextContents(), []);
  await page.getByRole("button", { name: /^greeting/ }).click();
  assert.equal(await page.getByLabel("Value").inputValue(), "hello");
  await page.getByLabel("Value").fill("still here");
  await page.click("#variable-save");
  await says(page, "variable-result", "Saved.");
  await checkAccess(page);
  await checkWidth(page);
  await button("Start s1").click();
  await button("Cut off s1").click();
  await button("Reconnect s1").click();
  await button("Pause s1").focus();
  assert.ok((await fetch(`${url}lab`, { method: "POST", body: JSON.stringify({ Action: "cut-off", Server: "s1" }) })).ok);
  await button("Reconnect s1").waitFor();
  assert.equal(await page.evaluate(() => document.activeElement.id), "servers", "no other action gets the focus");
  await button("Reconnect s1").click();
  await button("Pause s1").waitFor();

  await button("Add a server").click();
  await button("Kill s4").waitFor({ timeout: 60_000 });
  assert.equal(await page.textContent("#lab-error"), "");

  // Reading the variables fails while the leader is being replaced.
}, /status of 500/)));

test("A killed server is shown as down at once", () => withLab(url => withPage(url, Looks.light, async page => {
  for (const name of ["s1", "s2"]) {
    await says(page, "act", "Nothing to do");
    const start = page.getByRole("button", { name: `Start ${name}` });
    await page.getByRole("button", { name: `Kill ${name}` }).click();
    const row = page.getByRole("row").filter({ has: start });
    await row.getByText("it is stopped").waitFor();
    assert.doesNotMatch(await row.innerText(), /leader|\bhealthy|alive/);
    assert.notEqual(await page.textContent("#act"), "Nothing to do");
    await start.click();
  }
}, /status of 500/), "--failure-timeout", "1h"));

test("With two of four voters killed, the page says at once that the quorum is lost", () => withLab(url =>
  withPage(url, Looks.light, async page => {
    await says(page, "headline", "Healthy: 4 servers, 4 voters");
    // The history dates a failure back to an earlier poll, so only a span of several polls is sure to stay.
    await page.waitForFunction(() => {
      const strip = document.getElementById("strip"), bar = strip.querySelector(".safe");
      const start = document.getElementById("hour-start").textContent;
      const [, minutes = 0, seconds = 0] = /^(?:(\d+) min )?(?:(\d+) s )?/.exec(start);
      return bar?.getBoundingClientRect().width / strip.clientWidth * (minutes * 60 + Number(seconds)) >= 3;
    }, null, { timeout: 60_000 });
    const followers = page.getByRole("row").filter({ hasText: "healthy" }).filter({ hasNot: page.locator(".badge:not(:empty)") });
    const names = (await followers.locator(".name").allTextContents()).slice(-2);
    for (const name of names) {
      await page.getByRole("button", { name: `Kill ${name}` }).click();
      await page.getByRole("button", { name: `Start ${name}` }).waitFor();
    }
    await says(page, "headline", "reaches 2 of 4 voters, and an election needs 3");
    assert.equal(await page.textContent("#act"), "Act now");
    assert.match(await page.textContent("#advice"), new RegExp(`^Start whichever is stopped.*: ${names.join(", ")}\\.`));
    assert.doesNotMatch(await page.innerText("#table"), /leader|healthy/);
    await says(page, "hour-text", "without a leader");
    assert.ok(await page.locator("#strip .safe").first().isVisible());
    await shot(page, "quorum-lost");
  }, /status of 500/), "--servers", "4", "--failure-timeout", "1h"));

test("A question follows the cluster, also on a phone with large text", () => withLab(url =>
  withPage(url, Looks.light, async page => {
    const act = async (Action, Server) => assert.ok(
      (await fetch(`${url}lab`, { method: "POST", body: JSON.stringify({ Action, Server }) })).ok, `${Action} ${Server}`);
    const press = name => page.getByRole("button", { name, exact: true, disabled: false }).press("Enter");
    const checkLayout = async () => {
      await checkWidth(page);
      await checkWords(page);
    };
    await enlargeText(page);
    await says(page, "headline", "Healthy: 5 servers, 5 voters");
    const followers = page.getByRole("row").filter({ has: page.locator(".badge:empty") });
    const [chosen, other] = (await followers.locator(".name").allTextContents()).slice(-2);

    await press(`Remove… ${chosen}`);
    await says(page, "question-cost", "survives 1 more failure.");
    await act("kill", other);
    await says(page, "question-cost", "survives no further failure.");
    await says(page, "question-change", "This has changed");
    await page.locator("#question-yes").press("Enter");
    assert.equal(await page.textContent("#question-yes"), `Remove ${chosen}`);
    await checkAccess(page);
    await checkLayout();
    await page.keyboard.press("Escape");
    await checkLayout();

    // The check can fail on a busy machine, and then has no verdict that could become outdated.
    await until(async () => {
      await press(`Safe to stop? ${chosen}`);
      await page.waitForSelector("#question[open]");
      const hasFailed = (await page.textContent("#question-title")).startsWith("Could not check");
      if (hasFailed) await page.keyboard.press("Escape");
      return !hasFailed;
    });
    await act("start", other);
    await says(page, "question-title", `Check again whether ${chosen} is safe to stop`);
    await page.keyboard.press("Escape");

    await says(page, "headline", "Healthy: 5 servers, 5 voters");
    await press(`Remove… ${chosen}`);
    const { Id } = (await (await fetch(`${url}state`)).json()).Now.Servers.find(server => server.Name === chosen);
    await until(async () => (await fetch(`${url}../v1/operator/raft/peer?id=${Id}`, { method: "DELETE" })).ok);
    await says(page, "question-obstacle", `${chosen} is no longer in the cluster.`);
    await page.keyboard.press("Escape");
    await page.waitForFunction(() => document.activeElement.id === "servers");
  }, /status of (429|500)/), "--servers", "5", "--cleanup-dead-servers", "false"));

test("Over HTTPS the page accepts a token, is live, and links to the other servers", async () => {
  const file = join(folder, "secure.json");
  await writeFile(file, JSON.stringify({ Tokens: [{ Name: "admin", Secret: "admin-admin-admin-admin", Type: "management" }] }));
  const look = { ...Looks.light, ignoreHTTPSErrors: true };
  await withLab(url => withPage(url, look, async page => {
    assert.equal(new URL(url).protocol, "https:");
    await enterToken(page, "admin-admin-admin-admin");
    await page.getByRole("button", { name: "Kill s1", exact: true }).waitFor({ timeout: 60_000 });
    const other = await page.getByRole("link", { name: "s2", exact: true }).getAttribute("href");
    assert.match(other, /^https:/);
    await page.goto(other);
    await page.waitForSelector("#entry:not([hidden])");
  }, /status of 403/), "--tls", "--acl-file", file);
});
