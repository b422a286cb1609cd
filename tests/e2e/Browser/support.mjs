// What the tests of all pages share: runs of the program, a cluster, pages that must not complain, and pictures.

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { mkdtemp, mkdir, rm } from "node:fs/promises";
import { createRequire } from "node:module";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after } from "node:test";
import { promisify } from "node:util";

const packages = createRequire(process.env.BROWSER_PACKAGES);
const { chromium } = packages("playwright-core");
const axe = packages("axe-core").source;
const program = process.env.TESTED_PROGRAM;

// Each test of a page should hold in all of these.
export const Looks = {
  light: { colorScheme: "light", viewport: { width: 1280, height: 800 } },
  dark: { colorScheme: "dark", viewport: { width: 1280, height: 800 } },
  phone: { colorScheme: "light", viewport: { width: 390, height: 844 }, isMobile: true, hasTouch: true },
};

// A folder for this file's tests.
export const folder = await mkdtemp(join(tmpdir(), "raftsim-browser-"));
const browser = await chromium.launch({
  executablePath: "/usr/bin/chromium",
  args: ["--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"],
});

after(async () => {
  await browser.close();
  await rm(folder, { recursive: true, force: true });
});

// Runs `raftsim ARGUMENTS` in the directory and returns its output and exit code.
export async function raftsim(...args) {
  try {
    const { stdout } = await promisify(execFile)(program, args, { cwd: folder, maxBuffer: 1 << 26 });
    return { output: stdout, code: 0 };
  } catch (error) {
    if (typeof error.code !== "number") throw error;
    return { output: error.stdout + error.stderr, code: error.code };
  }
}

const assertNone = (title, found) => assert.ok(found.length === 0, [`${title}:`, ...found].join("\n"));

// Opens a page in one of the looks and hands it to `use`. Fails when the page reports an error or asks another host for anything.
// Chromium itself reports each reply that is an error: a test that wants one names it in `expected`.
export async function withPage(url, look, use, expected = /^$/) {
  const context = await browser.newContext(look);
  // A limit only ends a test that hangs. On a busy machine, a page can take longer to load than Playwright's 30 s.
  context.setDefaultTimeout(120_000);
  const problems = [];
  await context.route(address => /^(https?|wss?):$/.test(address.protocol) && address.hostname !== "127.0.0.1", route => {
    problems.push(`asks for ${route.request().url()}`);
    return route.abort();
  });
  try {
    const page = await context.newPage();
    page.on("pageerror", error => problems.push(error.stack ?? String(error)));
    page.on("console", message => {
      const text = message.text();
      if (message.type() === "error" && !expected.test(text)) problems.push(`${text} (${message.location().url})`);
    });
    await page.goto(url);
    await use(page);
    assertNone("the page reports errors", problems);
  } finally {
    await context.close();
  }
}

// Waits until the element with this id contains a text.
export const says = (page, id, text) => page.waitForFunction(
  ([place, part]) => document.getElementById(place).textContent.includes(part), [id, text], { timeout: 60_000 });

// Enters a token, and waits for the page that is loaded with it.
export async function enterToken(page, secret) {
  await page.fill("#token", secret);
  await Promise.all([page.waitForEvent("load"), page.keyboard.press("Enter")]);
}

// Confirms the open question, also if it asks again: on a busy machine, a server can be unhealthy for a moment.
export const agree = page => page.waitForFunction(() => {
  const read = document.getElementById("question-read"), yes = document.getElementById("question-yes");
  if (!read.checked) read.click();
  const isEnabled = yes.ariaDisabled === "false";
  if (isEnabled) yes.click();
  return isEnabled;
});

// Contrast, names, roles and the like, by the rules of axe-core.
export async function checkAccess(page) {
  await page.evaluate(axe);
  const { violations } = await page.evaluate(() => globalThis.axe.run());
  const found = violations.flatMap(({ id, help, nodes }) =>
    nodes.map(({ target, any }) => `${id}: ${target.join(" ")}: ${any[0]?.message ?? help}`));
  assertNone("axe-core finds barriers", found);
}

// Nothing may be wider than the window: on a phone, that hides what lies to the right.
export async function checkWidth(page) {
  const { inside, outside } = await page.evaluate(() => ({
    inside: document.documentElement.scrollWidth, outside: document.documentElement.clientWidth,
  }));
  assert.ok(inside <= outside, `the page is ${inside} pixels wide in a window of ${outside}`);
}

// Makes the window 360 pixels wide and the browser's default text twice as large. A picture of the whole page undoes that.
export async function enlargeText(page) {
  await page.setViewportSize({ width: 360, height: 740 });
  await (await page.context().newCDPSession(page)).send("Page.setFontSizes", { fontSizes: { standard: 32, fixed: 26 } });
  await page.waitForFunction(() => getComputedStyle(document.documentElement).fontSize === "32px");
}

// No ordinary word may be split over two lines.
export async function checkWords(page) {
  assertNone("words break in the middle", await page.evaluate(() => {
    const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT), broken = [], range = new Range();
    while (texts.nextNode()) {
      if (texts.currentNode.parentElement.closest(".unseen")) continue;
      for (const word of texts.currentNode.data.matchAll(/\b[A-Za-z]{2,14}\b/g)) {
        range.setStart(texts.currentNode, word.index);
        range.setEnd(texts.currentNode, word.index + word[0].length);
        if (new Set([...range.getClientRects()].map(box => box.top)).size > 1) broken.push(word[0]);
      }
    }
    return broken;
  }));
}

// Writes docs/images/NAME.png when the tests run with --pictures.
export async function picture(page, name) {
  if (!process.env.PICTURES) return;
  await mkdir(process.env.PICTURES, { recursive: true });
  await page.screenshot({ path: join(process.env.PICTURES, `${name}.png`) });
}

// Writes the whole page to $SHOTS/NAME.png, if that variable is set.
export async function shot(page, name) {
  if (process.env.SHOTS) await page.screenshot({ path: join(process.env.SHOTS, `${name}.png`), fullPage: true });
}

// Free ports of 127.0.0.1. They are below those that the system chooses for port 0, so no other test takes them meanwhile.
let nextPort = 30_100 + process.pid % 25 * 100;
async function freePorts(count) {
  const ports = [];
  while (ports.length < count) {
    const port = nextPort++;
    const isFree = await new Promise(resolve => {
      const server = createServer().once("error", () => resolve(false));
      server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
    });
    if (isFree) ports.push(port);
  }

  return ports;
}

// How a program is told its name, addresses and peers. `prefix` is the path under which it serves the API.
const Command = {
  file: program, prefix: "",
  argsOf: (name, http, rpc, peers) => ["server", "--name", name, "--data-dir", name, "--http", http, "--rpc", rpc,
    "--peers", peers.join(), "--join", peers.map(peer => peer.split("=")[1]).join()],
};
const Host = {
  file: process.env.BROWSER_HOST, prefix: "/admin/raft",
  argsOf: (name, http, rpc, peers) => [`--Raft:Name=${name}`, `--Raft:DataFolder=${name}`, `--urls=http://${http}`,
    `--Raft:Bind=${rpc}`, "--Logging:LogLevel:Default=Warning",
    ...peers.flatMap((peer, i) => [`--Raft:Peers:${i}=${peer}`, `--Raft:Join:${i}=${peer.split("=")[1]}`])],
};

// Starts servers, each a process of its own, and hands them to `use` when the cluster is healthy. `url` is the HTTP address of a
// server, `address` its Raft address, `data` its data directory, and `log` the end of its output. `stop` kills its process, and
// `start` starts it again with its data and any further options. The options are those of `raftsim server`.
// `use` also gets a function that starts one more server, with further options, which joins the others.
export const withCluster = (count, use, ...options) => withServers(Command, count, true, use, options);

// The same, but nobody has asked for a cluster yet.
export const withWaitingServers = (count, use) => withServers(Command, count, false, use, []);

// The same as withCluster, with the program in the directory Host.
export const withHosts = (count, use, ...options) => withServers(Host, count, true, use, options);

async function withServers(kind, count, isInitialized, use, options) {
  const ports = await freePorts(2 * count), home = await mkdtemp(join(folder, "cluster-"));
  const peers = Array.from({ length: count }, (_, i) => `s${i + 1}=127.0.0.1:${ports[2 * i + 1]}`), servers = [];
  const add = ([http, rpc], ...more) => {
    const name = `s${servers.length + 1}`, address = `127.0.0.1:${rpc}`;
    const server = { name, address, url: `http://127.0.0.1:${http}${kind.prefix}`, data: join(home, name) };
    const args = [...kind.argsOf(name, `127.0.0.1:${http}`, address, peers), ...options, ...more];
    servers.push(Object.assign(server, { stop: () => Promise.resolve(), start: (...last) => start(server, [...args, ...last]) }));
    return server;
  };
  const start = (server, args) => watch(server, spawn(kind.file, args, { cwd: home, stdio: ["ignore", "pipe", "pipe"] }));
  peers.forEach((_, i) => add(ports.slice(2 * i)));
  if (isInitialized) {
    const init = await raftsim("storage", "init", "--data-dir", servers[0].data);
    assert.equal(init.code, 0, init.output);
  }
  try {
    await Promise.all(servers.map(server => server.start()));
    // 403: it asks for a token.
    const health = `${servers[0].url}/v1/operator/autopilot/health`;
    await until(async () => !isInitialized || [200, 403].includes((await fetch(health)).status));
    await use(servers, async (...more) => {
      const server = add(await freePorts(2), ...more);
      await server.start();
      return server;
    });
  } finally {
    await Promise.all(servers.map(server => server.stop()));
  }
}

// Follows a new process of a server, and waits until it listens.
async function watch(server, child) {
  const end = new Promise(resolve => child.once("exit", resolve));
  let hasEnded = false;
  server.log = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", text => server.log = (server.log + text).slice(-16_000));
  end.then(() => hasEnded = true);
  server.stop = () => {
    child.kill("SIGKILL");
    return end;
  };
  await until(() => hasEnded || fetch(server.url).then(() => true, () => false));
  assert.ok(!hasEnded, `${server.name} has ended: ${server.log}`);
}

// Asks again and again, for a minute.
export async function until(isSo) {
  const end = Date.now() + 60_000;
  while (!await isSo()) {
    if (Date.now() > end) throw new Error(`in a minute it did not come to: ${isSo}`);
    await new Promise(resolve => setTimeout(resolve, 100));
  }
}
