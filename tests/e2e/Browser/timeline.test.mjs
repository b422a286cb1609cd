// The page that `raftsim simulate --html` writes.

import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { before, test } from "node:test";
import { pathToFileURL } from "node:url";
import { checkAccess, checkWidth, folder, Looks, picture, raftsim, withPage } from "./support.mjs";

const urlOf = file => pathToFileURL(join(folder, file)).href;
const run = urlOf("run.html"), failed = urlOf("failed.html"), named = urlOf("named.html");
const Scenario = "seed 7\nfor 8s\nat 2s crash leader\nat 5s expect voters 5\n";

before(async () => {
  const passed = await raftsim("simulate", "--seed", "42", "--faults", "crash,partition,drop", "--html", "run.html");
  assert.equal(passed.code, 0, passed.output);
  await writeFile(join(folder, "voters.scenario"), Scenario);
  const broken = await raftsim("simulate", "--scenario", "voters.scenario", "--html", "failed.html");
  assert.equal(broken.code, 1, broken.output);
});

const chosen = page => page.locator("#rows tr.chosen");
const isWhole = page => page.evaluate(() => view.from <= run.from && view.to >= run.end);
const isChecked = (page, name) => page.getByRole("checkbox", { name, exact: true }).isChecked();

for (const [name, look] of Object.entries(Looks)) {
  test(`A run is shown without errors, requests or accessibility problems: ${name}`, () => withPage(run, look, async page => {
    assert.match(await page.locator(".verdict").textContent(), /^passed no violations/);
    await checkAccess(page);
    await checkWidth(page);
  }));
}

test("A run opens whole, at its first fault and without heartbeats", () => withPage(run, Looks.light, async page => {
  assert.ok(await isWhole(page));
  assert.match(await chosen(page).textContent(), /fault \S+, no\. 1$/);
  assert.equal(await isChecked(page, "heartbeats"), false);
  assert.equal(await isChecked(page, "appends"), true);
  const times = await page.locator("#rows td:first-child").allTextContents();
  for (const time of times) assert.match(time, /^\d+(\.\d{1,4})?(µs|ms|s)$/);
}));

test("Messages are hidden until the user zooms in", () => withPage(run, Looks.light, async page => {
  await page.locator("#shown").filter({ hasText: "messages" }).waitFor();
  assert.equal(await page.evaluate(() => drawn.items.length), 0);
  assert.match(await page.locator("#shown").textContent(), /hidden: zoom in/);
  await picture(page, "timeline");
  await page.evaluate(() => show(20e9, 22e9));
  await page.locator("#shown").filter({ hasText: /\d messages in view$/ }).waitFor();
  assert.ok(await page.evaluate(() => drawn.items.length > 0));
}));

for (const name of ["light", "phone"]) {
  test(`Rows are named, and no label is cut: ${name}`, () => withPage(run, Looks[name], async page => {
    const labels = await page.evaluate(() => {
      const pen = chart.getContext("2d"), found = [];
      pen.fillText = (text, x) => found.push({ text, fits: x >= 0 && x + pen.measureText(text).width <= size.width });
      drawChart();
      return found;
    });
    assert.deepEqual(labels.filter(({ text, fits }) => !fits || text.endsWith("…")), []);
    for (const row of ["faults", "health"]) assert.ok(labels.some(({ text }) => text === row), row);
  }));
}

test("A run that fails opens whole, and v zooms in on the violation", () => withPage(failed, Looks.dark, async page => {
  assert.match(await page.locator(".verdict").textContent(), /^FAILED after 5s: scenario: expect voters 5: but there are 3/);
  assert.match(await chosen(page).textContent(), /FAILED scenario/);
  assert.ok(await isWhole(page));
  await checkAccess(page);
  await page.keyboard.press("v");
  assert.equal(await isWhole(page), false);
}));

test("The cluster's health follows the loss of a server", () => withPage(failed, Looks.light, async page => {
  const healths = page.evaluate(() => Array.from(run.cluster.t, (_, i) => clusterText(i)).join("; "));
  assert.match(await healths, /^no leader; .*healthy, 1 can fail; no leader; .*unhealthy, none can fail/);
  assert.match(await page.locator("#standing").textContent(), /yes, unhealthy/);
}));

test("A log index leads to the history of its entry", () => withPage(`${run}#t=24s&span=1s`, Looks.light, async page => {
  await page.keyboard.press("/");
  await page.keyboard.type("answers acknowledged applied at");
  await page.keyboard.press("Enter");
  const link = chosen(page).locator(".entry"), index = await link.textContent();
  await link.click();
  await page.getByRole("heading", { name: `Entry ${index}` }).waitFor();
  assert.match(await page.locator("#details").textContent(), /requested.*proposed.* by s\d in term \d+.*acknowledged/);
  // An entry is stored by a majority, then committed, then applied, and only then acknowledged.
  const life = await page.evaluate(() => view.entry);
  const first = field => Math.min(...life.servers.map(one => one[field]).filter(time => time > 0));
  const stored = life.servers.map(one => one.stored).sort((a, b) => a - b)[Math.floor(life.servers.length / 2)];
  const answered = await page.evaluate(i => run.requests.end[i], life.request);
  const moments = [life.from, life.proposed, stored, first("committed"), first("applied"), answered];
  assert.deepEqual(moments, moments.toSorted((a, b) => a - b));
}));

test("A violation marks the events that it names", async () => {
  // The servers cause no violation, so the test plants one in the page.
  const page = await readFile(join(folder, "run.html"), "utf8");
  const violation = { at: 30e9, checker: "made-up", text: "server 1 leads term 20, but server 2 has another entry at index 60" };
  await writeFile(join(folder, "named.html"), page.replace('"violation":null', `"violation":${JSON.stringify(violation)}`));
  await withPage(named, Looks.light, async page => {
    const texts = await page.evaluate(() => Array.from(globalThis.eval("named"), event => eventText(event)));
    assert.ok(texts.length >= 2, texts.join("\n"));
    for (const text of texts) assert.match(text, /^s[12] is /);
    await page.locator("#details .time").first().click();
    await page.locator("#rows tr.chosen.named").waitFor();
  });
});

test("The keyboard steps from event to event", () => withPage(run, Looks.light, async page => {
  const text = () => chosen(page).textContent();
  const first = await text();
  await page.keyboard.press("n");
  await page.waitForFunction(text => document.querySelector("#rows tr.chosen")?.textContent !== text, first);
  await page.keyboard.press("p");
  await page.waitForFunction(text => document.querySelector("#rows tr.chosen")?.textContent === text, first);
}));

test("A step or a search goes on from the view, not from an event outside it", () => withPage(run, Looks.light, async page => {
  for (const act of ["step(1)", "step(-1)", "find('append', 1)", "find('append', -1)"]) {
    const cursor = await page.evaluate(`showFirst(); show(40e9, 44e9); ${act}; view.cursor`);
    assert.ok(cursor >= 39e9 && cursor <= 45e9, `${act}: ${cursor}`);
  }
}));

test("A new search replaces the last one", () => withPage(run, Looks.light, async page => {
  for (const key of ["/", "a", "Escape", "/", "b"]) await page.keyboard.press(key);
  assert.equal(await page.getByRole("searchbox").inputValue(), "b");
}));

test("A search moves to an event that has all its words", () => withPage(run, Looks.light, async page => {
  await page.keyboard.press("/");
  await page.keyboard.type("leader term");
  await page.keyboard.press("Enter");
  await page.locator("#found").filter({ hasText: "at " }).waitFor();
  assert.match(await chosen(page).textContent(), /leader.*term|term.*leader/);
}));

test("The URL holds the view", () => withPage(`${run}#t=20s&span=2s&hide=votes`, Looks.light, async page => {
  assert.deepEqual(await page.evaluate(() => [view.from, view.to]), [19e9, 21e9]);
  assert.deepEqual([await isChecked(page, "votes"), await isChecked(page, "heartbeats")], [false, true]);
}));

test("The checkboxes follow the URL", () => withPage(`${run}#t=20s&hide=votes&servers=0`, Looks.light, async page => {
  await page.locator("#readout").filter({ hasText: "in view" }).waitFor();
  await page.evaluate(() => location.hash = "t=30s&span=2s");
  await page.locator("#readout").filter({ hasText: "cursor at 30s" }).waitFor();
  assert.deepEqual(await Promise.all(["votes", "heartbeats", "s1"].map(name => isChecked(page, name))), [true, false, true]);
}));

test("Enter on a time or on a log index keeps the focus in its list", () => withPage(run, Looks.light, async page => {
  const next = page.locator("#rows tr.chosen + tr"), text = await next.textContent();
  await next.locator(".time").press("Enter");
  await chosen(page).filter({ hasText: text }).waitFor();
  assert.equal(await page.locator("#rows tr.chosen .time:focus").count(), 1);
  await page.locator("#standing .entry").first().press("Enter");
  await page.locator(".side:focus-within #life table").waitFor();
}));

test("A search scrolls to the lane of the server that it finds", async () => {
  await writeFile(join(folder, "nine.scenario"), "servers 9\nfor 2s\nat 1s crash s8\n");
  const { output, code } = await raftsim("simulate", "--scenario", "nine.scenario", "--html", "nine.html");
  assert.equal(code, 0, output);
  await withPage(urlOf("nine.html"), { viewport: { width: 1280, height: 600 } }, async page => {
    // The second search finds the event that is already selected.
    for (const words of ["s8 crashes", "s8 crashes", "scenario crash s8"]) {
      await page.evaluate(() => new Promise(requestAnimationFrame));
      assert.equal(await page.evaluate(() => (stage.scrollTop = 0, isLaneInView(8))), false);
      await page.getByRole("searchbox").fill(words);
      await page.keyboard.press("Enter");
      await page.waitForFunction(() => isLaneInView(8));
    }
  });
});

test("Escape keeps the search, and Tab passes through the list at the cursor", () => withPage(run, Looks.light, async page => {
  await chosen(page).waitFor();
  await page.getByRole("searchbox").fill("leader");
  for (const key of ["Escape", "Tab", "Tab"]) await page.keyboard.press(key);
  assert.equal(await page.getByRole("searchbox").inputValue(), "leader");
  assert.equal(await page.locator("#rows tr.chosen .time:focus").count(), 1);
  await page.keyboard.press("Tab");
  assert.equal(await page.locator(".side:focus").count(), 1);
}));
