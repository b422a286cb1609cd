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

// Starts servers, each a process of its own, and hands them to `use` when the cluster is healthy. `url` is the HTTP address of a
// server; `stop` kills its process, and `start` starts it again with its data. The options are those of `raftsim server`.
// `use` also gets a function that starts one more server, with further options, which joins the others.
export async function withCluster(count, use, ...options) {
  const ports = await freePorts(2 * count), home = await mkdtemp(join(folder, "cluster-"));
  const peers = Array.from({ length: count }, (_, i) => `s${i + 1}=127.0.0.1:${ports[2 * i + 1]}`);
  const shared = ["--peers", peers.join(), "--join", peers.map(peer => peer.split("=")[1]).join(), ...options];
  const servers = peers.map((_, i) => makeServer(`s${i + 1}`, ports[2 * i], ports[2 * i + 1], home, shared));
  const init = await raftsim("storage", "init", "--data-dir", join(home, "s1"));
  assert.equal(init.code, 0, init.output);
  try {
    await Promise.all(servers.map(server => server.start()));
    // 403: it asks for a token.
    await until(async () => [200, 403].includes((await fetch(`${servers[0].url}/v1/operator/autopilot/health`)).status));
    await use(servers, async (...more) => {
      const [http, rpc] = await freePorts(2);
      servers.push(makeServer(`s${servers.length + 1}`, http, rpc, home, [...shared, ...more]));
      await servers.at(-1).start();
      return servers.at(-1);
    });
  } finally {
    await Promise.all(servers.map(server => server.stop()));
  }
}

function makeServer(name, http, rpc, home, options) {
  const args = ["server", "--name", name, "--data-dir", name,
    "--http", `127.0.0.1:${http}`, "--rpc", `127.0.0.1:${rpc}`, ...options];
  const server = { name, url: `http://127.0.0.1:${http}`, stop: () => Promise.resolve() };
  server.start = async () => {
    const child = spawn(program, args, { cwd: home, stdio: ["ignore", "pipe", "pipe"] });
    const end = new Promise(resolve => child.once("exit", resolve));
    let log = "", hasEnded = false;
    for (const stream of [child.stdout, child.stderr]) stream.on("data", text => log = (log + text).slice(-4000));
    end.then(() => hasEnded = true);
    server.stop = () => {
      child.kill("SIGKILL");
      return end;
    };
    await until(() => hasEnded || fetch(server.url).then(() => true, () => false));
    assert.ok(!hasEnded, `${name} has ended: ${log}`);
  };
  return server;
}

// Asks again and again, for a minute.
export async function until(isSo) {
  const end = Date.now() + 60_000;
  while (!await isSo()) {
    if (Date.now() > end) throw new Error(`in a minute it did not come to: ${isSo}`);
    await new Promise(resolve => setTimeout(resolve, 100));
  }
}
