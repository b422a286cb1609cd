// Rare states of a cluster, on real servers: the page says what `raftsim status` says.

import assert from "node:assert/strict";
import { test } from "node:test";
import { agree, Looks, raftsim, says, shot, until, withHosts, withPage, withWaitingServers } from "./support.mjs";

const row = (page, name) => page.getByRole("row").filter({ has: page.getByText(name, { exact: true }) });

test("Servers that wait for init say so, and the page follows their start", () => withWaitingServers(2, ([s1]) =>
  withPage(`${s1.url}/ui/`, Looks.light, async page => {
    await says(page, "advice", "storage init");
    assert.equal(await page.textContent("#act"), "No cluster");
    assert.ok(await page.isEnabled("#join-button"), "a server without a cluster can join one");
    await shot(page, "waits-for-init");
    assert.equal((await raftsim("storage", "init", "--data-dir", s1.data)).code, 0);
    await says(page, "headline", "Healthy: 2 servers, 2 voters");
  }, /status of 500/)));

test("A program serves the page under a path prefix", t => withHosts(3, async (servers, join) => {
  const [s1, s2, s3] = servers;
  const post = (server, path) => fetch(new URL(path, server.url), { method: "POST" });
  const part = (name, use) => t.test(name, () => withPage(`${s1.url}/ui`, Looks.light, use, /status of (429|500)|net::ERR_/));

  await part("It shows two builds, and removes the newer server", async page => {
    const s4 = await join("--Raft:Version=1.1.0");
    await says(page, "upgrade-text", "(3 on 1.0.0, 1 on 1.1.0)");
    await says(page, "advice", "To continue the upgrade to 1.1.0, start");
    await row(page, "s4").getByText("No vote: the migration to 1.1.0 awaits more servers").waitFor();
    await row(page, "s4").getByText("1.1.0", { exact: true }).waitFor();
    await row(page, "s1").getByText("1.0.0", { exact: true }).waitFor();
    assert.notEqual(await page.textContent("#act"), "Nothing to do");
    await shot(page, "two-builds");
    await page.getByRole("button", { name: "Remove… s4" }).click();
    await agree(page);
    await says(page, "gone", "s4 was removed");
    await s4.stop();
  });

  await part("It shows a divergence, and its remedy before a removal", async page => {
    await post(s3, "/drift");
    await until(async () => (await post(s1, "/count")).ok);
    await says(page, "detail", "s3 has diverged");
    await row(page, "s3").getByText(/^diverged/).waitFor();
    await says(page, "act", "Act now");
    await shot(page, "divergence");
    await page.getByRole("button", { name: "Remove… s3" }).click();
    await says(page, "question-cost", "Do not restart or wipe any server yet");
  });

  await part("It shows a pending skip", async page => {
    // The servers end before they reply.
    const skipOf = () => servers.map(server => /SkipCommands=\S+(?=\s)/.exec(server.log)?.[0]).find(Boolean);
    await until(async () => {
      await post(s1, "/fail").catch(() => null);
      return skipOf();
    });
    const skip = skipOf();
    await Promise.all(servers.map(server => server.stop()));
    await Promise.all([s1, s2].map(server => server.start(`--Raft:${skip}`)));
    await says(page, "headline", "Degraded: servers wait to skip a failed command");
    await says(page, "advice", skip);
    await row(page, "s2").getByText(/^awaits-skip/).waitFor();
    await shot(page, "pending-skip");
  });
}, "--Raft:Version=1.0.0", "--Raft:InitialAutopilot:CleanupDeadServers=false"));
