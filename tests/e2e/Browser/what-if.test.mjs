// The page that `raftsim what-if --html` writes for RaftSim: the result, and below it the timeline of one of its runs.

import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { before, test } from "node:test";
import { pathToFileURL } from "node:url";
import { checkAccess, checkWidth, folder, Looks, raftsim, withCluster, withPage } from "./support.mjs";

const urlOf = name => pathToFileURL(join(folder, `${name}.html`)).href;
const Markup = "<img/src=x>", Long = "a-server-with-a-very-long-name-that-has-to-wrap.eu-central-1.compute.example";
const printed = {};

async function ask(name, ...args) {
  const { output, code } = await raftsim("what-if", ...args, "--html", `${name}.html`);
  assert.equal(code, 0, output);
  printed[name] = output;
}

// The running servers are s1 to s3, which the simulator numbers 0 to 2.
before(async () => {
  await withCluster(3, ([{ url }]) => Promise.all([
    ask("leader", "--from", url, "--stop", "leader", "--duration", "20s", "--seeds", "1..2"),
    ask("lost", "--from", url, "--stop", "2", "--duration", "20s", "--seeds", "1..2"),
  ]));
  await writeFile(join(folder, "names.txt"),
    `servers ${Markup} web-10 web-1 s0 ${Long}\nleads ${Markup}\nfor 20s\nat 10s crash ${Markup}\nat 15s kill s0\n`);
  await ask("names", "names.txt", "--seed", "1");
});

const squeeze = text => text.replace(/\s+/g, " ").trim();
// The last table is that of the timeline's run.
const lastMatch = pattern => Array.from(printed.leader.matchAll(pattern)).at(-1)[1];
const stoppedLeader = () => lastMatch(/(s\d) stops/g);
const newLeader = () => lastMatch(/End of the run: (s\d) is the leader/g);
const nextFrame = page => page.evaluate(() => new Promise(requestAnimationFrame));

// Searches the timeline, and returns the row that it selects: the time, the server and the text.
async function search(page, words) {
  await page.getByRole("searchbox").fill(words);
  await page.keyboard.press("Enter");
  assert.match(await page.locator("#found").textContent(), /^at /, words);
  await nextFrame(page);
  return page.locator("#rows tr.chosen td").allTextContents();
}

// The texts that are drawn on the timeline.
const labelsOf = page => page.evaluate(() => {
  const found = [];
  chart.getContext("2d").fillText = text => found.push(text);
  drawChart();
  return found;
});

for (const name of ["leader", "lost"]) {
  test(`The page shows every line of the terminal: ${name}`, () => withPage(urlOf(name), Looks.light, async page => {
    const shown = squeeze(await page.locator("body").innerText());
    assert.match(printed[name], name === "lost" ? /\nAssumed\n.*\nRecovery\n.*\nAdvice\n/s : /\nAssumed\n/);
    assert.deepEqual(printed[name].split("\n").map(squeeze).filter(line => !shown.includes(line)), []);
  }));
}

test("The page of a lost cluster says so, and never that it passed", () => withPage(urlOf("lost"), Looks.light, async page => {
  assert.doesNotMatch(await page.locator("body").innerText(), /no violations|passed/);
  assert.match(await page.title(), /stop any 2/);
  assert.match(await page.locator(".verdict").first().innerText(), /^Lost/);
}));

test("The chart and the timeline have the names of the cluster", () => withPage(urlOf("leader"), Looks.light, async page => {
  const names = ["s1", "s2", "s3"];
  assert.deepEqual((await page.locator(".lanes b[title]").allTextContents()).slice(2), names);
  assert.deepEqual((await labelsOf(page)).filter(text => /^s\d$/.test(text)), names);
  assert.deepEqual(await page.locator("#servers label").allTextContents(), names);
  assert.equal((await search(page, "asked to stop"))[2], `${stoppedLeader()} is asked to stop`);
  assert.deepEqual((await search(page, "leads in term"))[2].match(/\bs\d\b/g), [newLeader(), newLeader()]);
  await search(page, "is down");
  assert.match(await page.locator("#standing").innerText(), new RegExp(`^${stoppedLeader()}\\sdown`, "m"));
  assert.doesNotMatch(await page.evaluate(() => Array.from(events.t, (_, i) => eventText(i)).join("\n")), /\bs0\b|\.global/);
}));

test("The timeline has the clock of the report", () => withPage(urlOf("leader"), Looks.light, async page => {
  assert.equal((await search(page, "asked to stop"))[0], "10s");
  await page.locator("#readout").filter({ hasText: "cursor at 10s" }).waitFor();
  assert.deepEqual(await page.evaluate(() => [run.from, run.end, events.t[0]]), [0, 20e9, 0]);
}));

test("A tooltip has the same name and clock", () => withPage(urlOf("leader"), Looks.light, async page => {
  await nextFrame(page);
  const position = await page.evaluate(
    server => ({ x: xOf(19e9), y: bandMiddle(server) }), ["s1", "s2", "s3"].indexOf(stoppedLeader()));
  await page.locator("#chart").hover({ position });
  assert.match(await page.locator("#tip").innerText(), new RegExp(`^${stoppedLeader()}: down\\nat: 1[89].*\\nsince: 10\\b`));
}));

test("A time in the report leads to that time on the timeline", () => withPage(urlOf("leader"), Looks.light, async page => {
  // The page writes its first view to the address together with this text, which must not replace the link's address.
  await page.locator("#readout").filter({ hasText: "in view" }).waitFor();
  await page.getByRole("link", { name: "10s", exact: true }).first().click();
  await page.locator("#readout").filter({ hasText: /^8s to 12s.*cursor at 10s$/ }).waitFor();
  assert.ok((await page.locator("#chart").boundingBox()).y < Looks.light.viewport.height / 2);
  assert.match((await page.locator("#rows tr.chosen").allTextContents()).join(), /^10s.*stop/);
  for (const link of await page.locator(".report-lines a").all()) {
    await link.click();
    await nextFrame(page);
    assert.equal(await page.locator("#rows tr.chosen").count(), 1);
  }
}));

test("Enter on a time keeps the filters, and the keys go on from that time", () =>
  withPage(urlOf("leader"), Looks.light, async page => {
    const boxes = ["votes", "heartbeats", "lost only", "s2"].map(name => page.getByRole("checkbox", { name, exact: true }));
    for (const box of boxes) await box.click();
    await page.getByRole("link", { name: "10s", exact: true }).first().press("Enter");
    await page.locator("#readout").filter({ hasText: /^8s to 12s.*cursor at 10s$/ }).waitFor();
    assert.deepEqual(await Promise.all(boxes.map(box => box.isChecked())), [false, true, true, false]);
    assert.deepEqual(
      await page.evaluate(() => [view.groups[0], view.groups[2], view.lostOnly, view.servers[1]]), [false, true, true, false]);
    await page.keyboard.press("ArrowRight");
    assert.equal(await page.evaluate(() => view.from), 8.4e9);
  }));

test("The wheel over the chart scrolls the page; Ctrl zooms", () => withPage(urlOf("leader"), Looks.light, async page => {
  const span = () => page.evaluate(() => view.to - view.from), whole = await span();
  await page.locator("#chart").hover();
  await page.keyboard.down("Control");
  await page.mouse.wheel(0, -100);
  await page.keyboard.up("Control");
  await page.waitForFunction(before => view.to - view.from < before, whole);
  const zoomed = await span(), top = await page.evaluate(() => scrollY);
  await page.mouse.wheel(0, -100);
  await page.waitForFunction(before => scrollY < before, top);
  assert.equal(await span(), zoomed);
}));

test("The report and a search agree on the new leader", () => withPage(urlOf("leader"), Looks.light, async page => {
  assert.match(printed.leader, new RegExp(`because ${stoppedLeader()} transfers leadership before it stops`));
  for (const words of ["new leader", `${newLeader()} becomes the leader`]) {
    assert.match((await search(page, words))[2], new RegExp(`^${newLeader()} is leader .* wins the election`));
  }
}));

test("The key End scrolls the report", () => withPage(urlOf("lost"), Looks.light, async page => {
  await page.keyboard.press("End");
  await page.waitForFunction(() => scrollY > innerHeight);
}));

test("A search for election finds the election", () => withPage(urlOf("leader"), Looks.light, async page => {
  const [time, , text] = await search(page, "election");
  assert.match(time, /^10\b/);
  assert.match(text, new RegExp(`^${newLeader()} is candidate in term \\d+ and starts an election`));
  assert.match((await search(page, "election"))[2], new RegExp(`^${newLeader()} is leader in term \\d+ and wins the election`));
}));

test("A search finds what the page shows, also if a filter hides it", () => withPage(urlOf("names"), Looks.light, async page => {
  const Found = {
    "crash": /crash/, "no leader": /no leader/, "elections": /an election/, "votes": /Vote/, "leader": /leader/,
    "heartbeats": /Heartbeat|Stats|Announcement/, "unhealthy": /unhealthy/,
  };
  for (const [words, text] of Object.entries(Found)) assert.match((await search(page, words))[2] ?? "", text, words);
  for (let match = 0; match < 10; match++) assert.match((await search(page, "web-1"))[2], /web-1\b/);
}));

test("The timeline of simulate keeps the simulator's names and clock, and has the same search", async () => {
  await writeFile(join(folder, "settled.txt"), "settled\nservers a b c\nfor 3s\nat 2s crash leader\n");
  const { output, code } = await raftsim("simulate", "--scenario", "settled.txt", "--html", "simulate.html");
  assert.equal(code, 0, output);
  await withPage(urlOf("simulate"), Looks.light, async page => {
    assert.deepEqual(await page.locator("#servers label").allTextContents(), ["s0", "s1", "s2"]);
    assert.notEqual((await search(page, "scenario crash"))[0], "2s");
    assert.match((await search(page, "wins election"))[2], /^s[012] is leader/);
  });
});

test("A search for snapshot finds one", async () => {
  // In the world of this seed, servers take snapshots often.
  const { output, code } =
    await raftsim("simulate", "--seed", "1", "--faults", "crash", "--duration", "10s", "--html", "snapshots.html");
  assert.equal(code, 0, output);
  await withPage(urlOf("snapshots"), Looks.light, async page => assert.match((await search(page, "snapshot"))[2], /Snapshot/));
});

test("Names stay text, and a line of the scenario stays as it was written", () =>
  withPage(urlOf("names"), Looks.light, async page => {
    assert.equal((await search(page, `${Markup} crashes`))[2].split(";")[0], `${Markup} crashes`);
    assert.equal((await search(page, "scenario kill"))[2], "scenario: at 15s kill s0");
    assert.equal((await search(page, "is killed"))[2], "s0 is killed");
    assert.equal(await page.locator("img").count(), 0);
    const labels = await labelsOf(page);
    assert.ok(labels.includes(Markup) && labels.some(text => /^a-server-with.*…$/.test(text)), labels.join("\n"));
  }));

for (const [name, look] of Object.entries(Looks)) {
  test(`The page is shown without errors, requests or accessibility problems: ${name}`, () =>
    withPage(urlOf("names"), look, async page => {
      await checkAccess(page);
      await checkWidth(page);
    }));
}
