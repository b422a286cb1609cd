// The live page of a server.

import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import {
  agree, checkAccess, checkWidth, enterToken, folder, Looks, picture, says, shot, until, withCluster, withPage,
} from "./support.mjs";

const settingsOf = async server => (await fetch(`${server.url}/v1/operator/autopilot/configuration`)).json();
const open = (server, look, use) => withPage(`${server.url}/ui/`, look, async page => {
  await page.waitForSelector("#all:not([hidden])");
  await use(page);
});
const row = (page, name) => page.getByRole("row").filter({ has: page.getByText(name, { exact: true }) });

test("The page reports lost servers, without errors or accessibility problems", () => withCluster(3, async servers => {
  for (const look of Object.values(Looks)) {
    await open(servers[0], look, async page => {
      await says(page, "headline", "Healthy: 3 servers, 3 voters");
      await checkAccess(page);
      await checkWidth(page);
    });
  }

  await open(servers[0], Looks.light, async page => {
    await says(page, "tolerance", "1");
    assert.match(await page.textContent("#term"), /^[1-9]\d*$/);
    await servers[2].stop();
    await says(page, "headline", "Degraded: 1 of 3 servers not healthy (1 failed)");
    await says(page, "act", "Act soon");
    await says(page, "tolerance", "0");
    await says(page, "detail", "2 of 3 healthy, 2 needed");
    assert.match(await row(page, "s3").innerText(), /failed for \d+ s\s+it is marked as failed/);
    await checkAccess(page);
    assert.equal(await page.locator("#table .name").first().textContent(), "s3");
    await picture(page, "page");
    await servers[1].stop();
    await says(page, "headline", "No leader: s1 reaches 1 of 3 voters, and an election needs 2 (for ");
    await says(page, "advice", "has removed it: s2, s3.");
    await says(page, "spoken", "Act now. No leader: s1 reaches 1 of 3 voters, and an election needs 2, since");
    await checkAccess(page);
    await servers[1].start();
    await says(page, "headline", "Degraded: 1 of 3");
  });
}, "--cleanup-dead-servers", "false"));

test("The page says whether a server is safe to stop, and why not", () => withCluster(3, servers =>
  withPage(`${servers[0].url}/ui/`, Looks.light, async page => {
    const check = async () => {
      await page.getByRole("button", { name: "Safe to stop? s2" }).click();
      await page.waitForSelector("#question[open]");
      const text = await page.innerText("#question");
      await page.getByRole("button", { name: "Close", exact: true }).click();
      return text;
    };
    await until(async () => /s2 is safe to stop now\s+2 of 3 voters/.test(await check()));
    await servers[2].stop();
    assert.match(await check(), /s2 is not safe to stop now|Could not check|Check again/);
    await until(async () => /s2 is not safe to stop now[^]*s3 does not respond/.test(await check()));
  }, /status of (429|500)/), "--cleanup-dead-servers", "false"));

test("Invalid input is reported beside its field and changes nothing", () => withCluster(3, async servers => {
  const before = await settingsOf(servers[0]);
  await open(servers[0], Looks.phone, async page => {
    for (const [name, value, rule] of [
      ["LastContactThreshold", "5 minutes", "\"5 minutes\" is not a duration such as 200ms, 10s or 1m30s"],
      ["LastContactThreshold", "0s", "\"0s\" must be more than 0"],
      ["LastContactThreshold", "0.1ns", "\"0.1ns\" is not a whole number of nanoseconds"],
      ["ServerStabilizationTime", "0.1ns", "\"0.1ns\" is not a whole number of nanoseconds"],
      ["ServerStabilizationTime", "3000000h", "\"3000000h\" is longer than 292 years"],
      ["MinQuorum", "-1", "\"-1\" is not a whole number, 0 or more"],
      ["MaxTrailingLogs", "", "Enter a whole number, 0 or more"]]) {
      await page.fill(`#${name}`, value);
      await page.click("#save");
      assert.equal(await page.textContent(`#${name}-error`), rule);
      assert.equal(await page.getAttribute(`#${name}`, "aria-invalid"), "true");
      await checkAccess(page);
      await shot(page, `settings-invalid-${name}`);
      await page.click("#undo");
    }

    // The click that leaves the field must still hit its button.
    await page.fill("#MinQuorum", "many");
    await page.click("#undo");
    assert.equal(await page.inputValue("#MinQuorum"), String(before.MinQuorum));

    await page.fill("#address", servers[1].address);
    await page.click("#join-form button");
    await says(page, "question-cost", "s2 is a member at this address already: no voter is added.");
    await page.keyboard.press("Escape");

    await page.fill("#address", "10.0.0.4");
    await page.click("#join-form button");
    assert.equal(await page.textContent("#address-error"), "\"10.0.0.4\" is not an address and port such as 10.0.0.4:4647");
    assert.deepEqual(await settingsOf(servers[0]), before);
  });
}));

test("Settings are saved, but never overwrite a concurrent change", () => withCluster(1, async ([server]) => {
  await open(server, Looks.light, async page => {
    // A number that JavaScript cannot hold stays as it is.
    await page.fill("#MaxTrailingLogs", "18446744073709551615");
    await page.fill("#ServerStabilizationTime", "12s");

    await page.route("**/configuration?cas=*", route =>
      route.fulfill({ contentType: "text/html", body: "Sign in" }), { times: 1 });
    await page.click("#save");
    await says(page, "settings-result", "Not saved: A proxy responded in place of the server");

    // The live state can show the new settings before the reply does.
    await page.route("**/configuration?cas=*", async route => {
      const response = await route.fetch();
      await page.waitForSelector("#undo[aria-disabled=true]");
      await route.fulfill({ response });
    }, { times: 1 });
    await page.click("#save");
    await says(page, "settings-result", "Saved.");
    const text = await (await fetch(`${server.url}/v1/operator/autopilot/configuration`)).text();
    assert.match(text, /"ServerStabilizationTime":"12s".*"MaxTrailingLogs":18446744073709551615,/);

    await page.fill("#MinQuorum", "3");
    await page.waitForSelector("#save[aria-disabled=false]");
    await page.route("**/configuration?cas=*", async route => {
      await fetch(`${server.url}/v1/operator/autopilot/configuration`, { method: "PUT", body: "{\"MinQuorum\":5}" });
      await route.continue();
    }, { times: 1 });
    await page.click("#save");
    await says(page, "settings-result", "Not saved: the settings were changed elsewhere");
    assert.equal((await settingsOf(server)).MinQuorum, 5);
    await says(page, "MinQuorum-theirs", "changed elsewhere, to 5.");
    await page.click("#undo");
    await page.waitForFunction(() => document.getElementById("MinQuorum").value === "5");
  });
}));

test("A strict setting is saved after its cost was shown, and the advice names it", () => withCluster(3, async servers => {
  await open(servers[0], Looks.light, async page => {
    await says(page, "act", "Nothing to do");
    await page.fill("#LastContactThreshold", "1us");
    await page.click("#save");
    await says(page, "question-cost", "for 1us counts as unhealthy, even if it is running");
    await page.click("#question-no");
    assert.notEqual((await settingsOf(servers[0])).LastContactThreshold, "1µs");

    await page.click("#save");
    await page.click("#question-yes");
    await says(page, "settings-result", "Saved.");
    await says(page, "headline", "2 no-contact");
    await says(page, "advice", "LastContactThreshold 1µs is too short");
  });
}));

test("Leadership moves by keyboard, after its cost was shown", () => withCluster(3, async servers => {
  await open(servers[0], Looks.light, async page => {
    const other = page.getByRole("button", { name: /^Make leader: / }).first();
    const name = (await other.getAttribute("aria-label")).split(": ")[1];
    await other.focus();
    await page.keyboard.press("Enter");
    await says(page, "question-cost", `Writes pause briefly while ${name} takes over`);
    assert.equal(await page.evaluate(() => document.activeElement.id), "question-no");
    await checkAccess(page);
    await page.keyboard.press("Escape");
    assert.equal(await page.locator("#question").isVisible(), false);
    assert.equal(await page.evaluate(() => document.activeElement.ariaLabel), `Make leader: ${name}`);

    // On a busy machine a server can be unhealthy for a moment, and the question then asks again.
    await until(async () => {
      await page.getByRole("button", { name: `Make leader: ${name}`, exact: true, disabled: false }).press("Enter");
      if (!await page.locator("#question").isVisible()) return false;
      for (const key of ["Tab", "Enter"]) await page.keyboard.press(key);
      const isSent = await page.textContent("#question-yes") === "Working…";
      if (!isSent) await page.keyboard.press("Escape");
      await page.waitForSelector("#question:not([open])", { state: "attached" });
      return isSent;
    });
    await row(page, name).getByText("leader", { exact: true }).waitFor();
  });
}));

test("A removal states its cost and is carried out", () => withCluster(3, async servers => {
  await servers[2].stop();
  await open(servers[0], Looks.light, async page => {
    await page.getByRole("button", { name: "Remove… s2" }).click();
    await says(page, "question-obstacle", "s2 cannot be removed now");
    assert.equal(await page.getAttribute("#question-yes", "aria-disabled"), "true");
    await says(page, "advice", `raftsim server force-leave s3 -address=${servers[0].url}`);
    await says(page, "detail", "Note: kept s3");
    await page.keyboard.press("Escape");
    await page.getByRole("button", { name: "Remove… s3" }).click();
    await says(page, "question-cost", "s3 is a voter. Without it");
    await agree(page);
    await says(page, "gone", "s3 was removed");
    assert.equal(await row(page, "s3").count(), 0);
  });
}, "--cleanup-dead-servers", "false"));

test("The page asks for a token, keeps it in the tab only, and hides forbidden actions", async () => {
  const file = join(folder, "tokens.json");
  await writeFile(file, JSON.stringify({
    Policies: { board: "operator { policy = \"read\" }" },
    Tokens: [{ Name: "board", Secret: "read-read-read-read", Policies: ["board"] }],
  }));
  await withCluster(1, ([server]) => withPage(`${server.url}/ui/`, Looks.light, async page => {
    await enterToken(page, "wrong-wrong-wrong-wrong");
    await says(page, "token-error", "This token is not valid");
    await checkAccess(page);
    await shot(page, "token-mistyped");
    await enterToken(page, "read-read-read-read");
    await says(page, "headline", "Healthy: 1 server, 1 voter");
    assert.equal(await page.locator("#save").isVisible(), false);
    assert.equal(await page.getByRole("button", { name: /^Remove/ }).count(), 0);
    assert.equal(await page.evaluate(() => localStorage.length + document.cookie.length), 0);
    await page.reload();
    await says(page, "headline", "Healthy: 1 server, 1 voter");
    await page.click("#forget");
    await page.waitForSelector("#entry:not([hidden])");
  }, /status of 403/), "--acl-file", file);
});

test("A page in the background holds no connection, and is live again when it is visible", () => withCluster(1, ([server]) =>
  open(server, Looks.light, async page => {
    for (const [isHidden, form] of [[true, "application/json"], [false, "text/event-stream"]]) {
      const asked = page.waitForRequest(request => request.url().endsWith("/ui/state") && request.headers().accept === form);
      await page.evaluate(hidden => {
        Object.defineProperty(document, "hidden", { configurable: true, get: () => hidden });
        document.dispatchEvent(new Event("visibilitychange"));
      }, isHidden);
      await asked;
      assert.equal(await page.textContent("#link"), "live");
    }
  })));

// Shows a state of 25 servers that is made from the real one of a single server. `fail` makes some of them unhealthy.
async function withMany(server, look, use) {
  const read = async () => (await fetch(`${server.url}/ui/state`)).json();
  await until(async () => (await read()).Now.Servers[0]?.Health === "healthy");
  const { Access, Now } = await read(), [real] = Now.Servers;
  const Past = { States: [{ Since: Now.Time - 90_000, State: "led", FailureTolerance: 12 }], Events: [] };
  const Commits = { Span: 10_000, Count: 12_345, Mean: 1.234, Longest: 2_500 };
  await withPage("about:blank", look, async page => {
    await page.addInitScript(() => {
      const state = new ReadableStream({ start: feed => globalThis.feed = feed }).pipeThrough(new TextEncoderStream());
      const ask = fetch;
      globalThis.fetch = (path, options) => path === "state" ? new Response(state) : ask(path, options);
    });
    await page.goto(`${server.url}/ui/`);
    await use(page, async (...ill) => {
      const Servers = Array.from({ length: 25 }, (_, i) => `s${i + 1}`).sort().map(Name => ({
        ...real, Name, Id: Name === "s1" ? real.Id : Name, IsFailing: ill.includes(Name), Answers: !ill.includes(Name),
        Health: ill.includes(Name) ? "failed" : "healthy" }));
      Past.Events = ill.map(name => ({ Time: Now.Time, Kind: "health", Server: name, Text: `${name} is unhealthy: it is slow` }));
      const Verdict = { ...Now.Verdict, Next: ill.map(name => `Start ${name}.`) };
      const message = { Access, Past, Now: { ...Now, Verdict, Servers, Commits, FailureTolerance: 12 - ill.length } };
      await page.evaluate(text => globalThis.feed.enqueue(`data: ${text}\n\n`), JSON.stringify(message));
      await page.waitForFunction(count => document.querySelectorAll("#table .row").length === 26
        && document.querySelectorAll(".row.ill").length === count, ill.length);
    });
  });
}

test("Of many servers the failing ones come first, but no row moves under the pointer", () => withCluster(1, async ([server]) => {
  const first = async page => (await page.locator("#table .name").allTextContents()).slice(0, 4).join(" ");
  await withMany(server, { ...Looks.dark, viewport: { width: 1000, height: 800 } }, async (page, fail) => {
    await fail();
    assert.equal(await first(page), "s1 s2 s3 s4");
    const button = page.getByRole("button", { name: "Remove… s20" });
    await button.focus();
    await fail("s20", "s9");
    assert.equal(await first(page), "s9 s20 s1 s2");
    assert.equal(await page.evaluate(() => document.activeElement.ariaLabel), "Remove… s20");
    assert.equal(await page.textContent("#events .text"), "s9 and s20 are unhealthy: they are slow");
    assert.ok(await page.evaluate(() => [...document.querySelectorAll(".row")].every(one => one.scrollWidth <= one.clientWidth)));

    await button.hover();
    const { y } = await button.boundingBox();
    await fail("s20", "s9", "s3", "s4", "s5", "s6", "s7");
    assert.equal(await first(page), "s9 s20 s1 s2");
    assert.ok(Math.abs((await button.boundingBox()).y - y) <= 1);
    await page.mouse.move(0, 0);
    await page.waitForFunction(() => document.querySelector("#table .name").textContent === "s3");
  });
  await withMany(server, Looks.phone, async (page, fail) => {
    await fail("s20", "s9");
    await checkAccess(page);
    await checkWidth(page);
    assert.deepEqual(await page.locator("dd[id^=commit-]").allTextContents(), ["1,235", "1.2 ms", "2.5 s"]);
    assert.match(await page.textContent("#hour-start"), /^1 min \d+ s ago$/);
    assert.ok(Math.abs(await page.getAttribute("#strip rect", "width") - 3_600) < 1);
    assert.equal(await page.getByLabel("MinQuorum").getAttribute("id"), "MinQuorum");
  });
}));

test("A server's name is shown as text", () => withCluster(1, ([server]) => open(server, Looks.light, async page => {
  await page.getByText("<b>zone</b>", { exact: true }).waitFor();
  assert.equal(await page.locator("b").count(), 0);
}), "--enable-redundancy-zones", "--redundancy-zone", "<b>zone</b>"));
