// The variables on the live page.

import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { checkAccess, checkWidth, enterToken, folder, Looks, picture, says, withCluster, withPage } from "./support.mjs";

const Admin = "admin-admin-admin-admin";

async function send(server, method, path, body) {
  const reply = await fetch(`${server.url}/v1/var/${path}`,
    { method, body: JSON.stringify(body), headers: { "X-Nomad-Token": Admin } });
  assert.ok(reply.ok || (method === "GET" && reply.status === 404), `${method} ${path}: ${reply.status}`);
  return reply.status === 200 ? reply.json() : null;
}

const put = (server, path, Items) => send(server, "PUT", path, { Items });
const itemsOf = async (server, path) => (await send(server, "GET", path))?.Items;
const lists = (page, ...paths) => page.waitForFunction(
  wanted => [...document.querySelectorAll("#paths .path")].map(path => path.textContent).join() === wanted, paths.join());
const shows = (page, ...values) => page.waitForFunction(
  wanted => [...document.querySelectorAll("#items textarea")].map(field => field.value).join() === wanted, values.join());
const field = (page, name, place = 0) => page.locator("#items").getByLabel(name, { exact: true }).nth(place);
const choose = (page, path) => page.locator("#paths").getByText(path, { exact: true }).click();

// Types a text, and presses Tab and Enter for its tabs and line breaks.
async function type(page, text) {
  for (const part of text.split(/(\t)/)) await (part === "\t" ? page.keyboard.press("Tab") : page.keyboard.type(part));
}

// Each part has paths of its own on one server.
test("Variables are shown and edited", t => withCluster(1, async ([server]) => {
  const part = (name, look, prefix, use) => t.test(name, () => withPage(`${server.url}/ui/`, look, async page => {
    await page.fill("#prefix", prefix);
    await use(page);
  }, /status of 40[09]/));

  await part("The list has pages and a search, and is live", Looks.dark, "list/", async page => {
    await says(page, "no-paths", "No variables with this prefix.");
    const paths = Array.from({ length: 11 }, (_, i) => `list/${10 + i}`);
    await Promise.all(paths.map(path => put(server, path, { a: "1" })));
    await lists(page, ...paths.slice(0, 10));
    await page.click("#page-next");
    await lists(page, "list/20");
    await checkAccess(page);
    await send(server, "DELETE", "list/20");
    await lists(page, ...paths.slice(0, 10));
    await page.fill("#prefix", "list/12");
    await lists(page, "list/12");
  });

  await part("A variable is created and deleted by keyboard", Looks.light, "app/", async page => {
    await page.locator("#variable-new:visible").press("Enter");
    await type(page, "a b\n");
    await says(page, "path-error", "\"app/a b\" is not a path");
    await page.fill("#path", "app/db");
    await page.keyboard.press("Enter");
    await says(page, "variable-result", "needs at least one item");
    await type(page, "\tuser\tadmin\t\t\nuser\tone\ntwo");
    await page.locator("#variable-save").press("Enter");
    await page.getByText("Another item has this key").waitFor();
    await field(page, "Key", 1).fill("x".repeat(1 << 16));
    await page.keyboard.press("Enter");
    await says(page, "variable-result", "64KiB");
    assert.equal(await page.textContent("#variable-result"), "variables are limited to 64KiB in total size");
    await field(page, "Key", 1).fill("hosts");
    await page.keyboard.press("Enter");
    await says(page, "variable-result", "Saved.");
    await lists(page, "app/db");
    assert.deepEqual(await itemsOf(server, "app/db"), { user: "admin", hosts: "one\ntwo" });
    await checkAccess(page);

    await page.locator("#variable-delete").press("Enter");
    await put(server, "app/db", { user: "root" });
    await says(page, "question-change", "This has changed");
    await page.locator("#question-yes").press("Enter");
    await shows(page, "root");
    assert.deepEqual(await itemsOf(server, "app/db"), { user: "root" });
    await page.locator("#question-read").press("Space");
    await page.locator("#question-yes").press("Enter");
    await lists(page);
    assert.equal(await page.evaluate(() => document.activeElement.id), "prefix");
  });

  await part("Odd keys and values are shown as text and kept exactly", Looks.phone, "odd/", async page => {
    const odd = Object.fromEntries([["", "no key"], [" a ", "\n two \n\n"], ["__proto__", "<img src=x><b>é😀</b>"],
      ["crlf", "a\r\nb\0"], ["empty", ""], ["k\ney", "\"quoted\\n\""], ["z", "w".repeat(300)]]);
    const path = `odd/${"p".repeat(100)}`;
    await put(server, path, odd);
    await choose(page, path);
    assert.equal(await field(page, "Value", 3).inputValue(), "\"a\\r\\nb\\u0000\"");
    assert.equal(await page.locator("#variables b, #variables img").count(), 0);
    await field(page, "Value", 3).fill("\"a\\r");
    await page.click("#variable-save");
    await page.getByText("Enter a JSON string").waitFor();
    await checkAccess(page);
    await checkWidth(page);
    await field(page, "Value", 3).fill("\"a\\r\"");
    await page.click("#variable-save");
    await says(page, "variable-result", "Saved.");
    assert.deepEqual(await itemsOf(server, path), { ...odd, crlf: "a\r" });
  });

  await part("A change elsewhere neither destroys typed text nor is overwritten silently", Looks.light, "web/", async page => {
    await put(server, "web/limits", { connections: "100" });
    await put(server, "web/banner", { text: "Welcome" });
    await send(server, "PUT", "web/deployer?lock-acquire", { Lock: { TTL: "1h" } });
    await choose(page, "web/limits");
    await shows(page, "100");
    await put(server, "web/limits", { connections: "200" });
    await shows(page, "200");
    await field(page, "Value").fill("30");
    await put(server, "web/limits", { connections: "400" });
    await says(page, "conflict-items", "400");
    await page.keyboard.type("0");
    await picture(page.locator("#variables"), "variables");
    await page.click("#variable-save");
    await says(page, "variable-result", "Not saved: the variable was changed elsewhere.");
    assert.deepEqual(await itemsOf(server, "web/limits"), { connections: "400" });
    await checkAccess(page);
    await choose(page, "web/banner");
    await page.click("#question-no");
    await page.click("#overwrite");
    await says(page, "variable-result", "Saved.");
    assert.deepEqual(await itemsOf(server, "web/limits"), { connections: "300" });

    await field(page, "Value").fill("500");
    await send(server, "DELETE", "web/limits");
    await says(page, "conflict-text", "deleted elsewhere");
    await shows(page, "500");
    await page.click("#variable-undo");
    await page.click("#variable-new");
    await type(page, "banner\ttext\tHello");
    await page.click("#variable-save");
    await says(page, "conflict-text", "exists already");
    assert.deepEqual(await itemsOf(server, "web/banner"), { text: "Welcome" });

    await page.locator("#paths").getByText("locked").click();
    await page.click("#question-yes");
    await says(page, "variable-lock", "Locked, with a TTL of 1h0m0s");
    assert.equal(await page.isDisabled("#variable-delete"), true);
  });

  await part("The caret stays in its item while others come and go", Looks.light, "db/", async page => {
    await put(server, "db/main", { host: "h", port: "80" });
    await choose(page, "db/main");
    await field(page, "Value", 1).selectText();
    await put(server, "db/main", { admin: "a", host: "h", port: "81" });
    await shows(page, "a", "h", "81");
    await page.keyboard.type("90");
    await page.click("#variable-save");
    await says(page, "variable-result", "Saved.");
    assert.deepEqual(await itemsOf(server, "db/main"), { admin: "a", host: "h", port: "90" });

    await page.click("#item-add");
    await put(server, "db/main", { host: "h", port: "90", x: "1", y: "2" });
    await shows(page, "h", "90", "1", "2", "");
    await type(page, "user\tme");
    await page.click("#variable-save");
    await says(page, "variable-result", "Saved.");
    assert.deepEqual(await itemsOf(server, "db/main"), { host: "h", port: "90", x: "1", y: "2", user: "me" });

    await field(page, "Value").focus();
    await put(server, "db/main", { port: "90" });
    await shows(page, "90");
    await page.keyboard.type("zz");
    await shows(page, "90");
  });

  await t.test("Without a leader, a variable that the server lacks is not called deleted", () =>
    withPage(`${server.url}/ui/`, Looks.light, async page => {
      await page.addInitScript(() => Object.defineProperty(document, "hidden", { value: true }));
      await page.route("**/ui/state", async route => {
        const state = await (await route.fetch()).json();
        await route.fulfill({ json: { ...state, Now: { ...state.Now, Leader: "" } } });
      });
      await page.reload();
      await page.fill("#prefix", "db/");
      await lists(page, "db/main");
      await page.route("**/v1/var/db/main?stale", route => route.fulfill({ status: 404 }));
      await choose(page, "db/main");
      await says(page, "variable-facts", "It cannot be read now.");
      await page.fill("#prefix", "none/");
      await says(page, "no-paths", "No variables");
      await page.route("**/v1/vars?*", route => route.fulfill({ status: 500, body: "the log is not applied yet" }));
      await page.fill("#prefix", "db/");
      await says(page, "variables-error", "Cannot read the variables: the log is not applied yet");
      assert.doesNotMatch(await page.innerText("#variables"), /deleted|No variables/);
    }, /status of (404|500)/));

  await t.test("A server without variables has no such section", () => withPage("about:blank", Looks.light, async page => {
    await page.addInitScript(() => Object.defineProperty(document, "hidden", { value: true }));
    await page.route("**/ui/state", async route => {
      const state = await (await route.fetch()).json();
      await route.fulfill({ json: { ...state, Access: { ...state.Access, Variables: "" } } });
    });
    await page.goto(`${server.url}/ui/`);
    await page.waitForSelector("#all:not([hidden])");
    assert.equal(await page.getByText("Variables", { exact: true }).filter({ visible: true }).count(), 0);
  }));
}));

test("The page offers only what its token may do with each variable", async () => {
  const file = join(folder, "paths.json");
  const rule = (path, ...names) => `path "${path}" { capabilities = ${JSON.stringify(names)} }`;
  const rules = [rule("own", "read", "write"), rule("read", "read"), rule("seen", "list", "destroy")];
  await writeFile(file, JSON.stringify({
    Policies: { team: `operator { policy = "read" }\nnamespace "default" {\nvariables {\n${rules.join("\n")}\n}\n}` },
    Tokens: [
      { Name: "admin", Secret: Admin, Type: "management" }, { Name: "team", Secret: "team-team-team-team", Policies: ["team"] }],
  }));
  await withCluster(1, ([server]) => withPage(`${server.url}/ui/`, Looks.light, async page => {
    const offered = async () => (await page.locator("#variable .bottom button:visible").allTextContents()).join();
    await Promise.all(["hidden", "own", "read"].map(path => put(server, path, { a: path })));
    await send(server, "PUT", "seen?lock-acquire", { Lock: { TTL: "1h" } });
    await enterToken(page, "team-team-team-team");
    await lists(page, "own", "read", "seen");
    await choose(page, "read");
    await shows(page, "read");
    assert.deepEqual([await offered(), await field(page, "Value").isEditable()], ["", false]);
    await says(page, "variable-rights", "change or delete it: that needs the permissions variables:write and variables:destroy.");
    await choose(page, "seen");
    await says(page, "variable-rights", "read or change it: that needs the permissions variables:read and variables:write.");
    assert.equal(await offered(), "Delete…");
    await page.click("#variable-delete");
    await page.click("#question-yes");
    await says(page, "question-error", "Not deleted: the variable is locked.");
    await page.keyboard.press("Escape");
    await choose(page, "own");
    await shows(page, "own");
    assert.equal(await offered(), "Save,Undo");

    // Only a management token sees a lock before it writes.
    await send(server, "PUT", "own?lock-acquire", { Items: { a: "held" }, Lock: { TTL: "1h" } });
    await shows(page, "held");
    await field(page, "Value").fill("mine");
    await page.click("#variable-save");
    await says(page, "variable-result", "Not saved: the variable is locked.");
    await page.click("#variable-undo");
    await page.click("#variable-new");
    await type(page, "other\ta\t1");
    await page.click("#variable-save");
    await says(page, "variable-result", "Permission denied: this needs the permission variables:write");
  }, /status of 40[39]/), "--acl-file", file);
});
