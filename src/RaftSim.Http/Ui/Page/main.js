// Puts the page together: follows the server, and shows what it says.

import { showCommits } from "./commits.js";
import { costOfJoin } from "./cost.js";
import { blame, byId, say, show } from "./dom.js";
import { ask, follow, setToken, token } from "./feed.js";
import { openLab, withLabStates } from "./lab.js";
import { steadily } from "./order.js";
import { showEvents, showHour, tickEvents } from "./past.js";
import { confirm } from "./question.js";
import { showServers } from "./servers.js";
import { showSettings } from "./settings.js";
import { showUpgrade } from "./upgrade.js";
import { showVariables } from "./variables.js";
import { judge } from "./verdict.js";
import { clockText, compareNames, spanText, whyNoAddress } from "./words.js";

let access = { NeedsToken: false, MayConfigure: false, MayManage: false };
let now = null;
let past = { States: [], Events: [] };
let isLabOpen = false;
let isPastNew = false;
let receivedAt = 0;
let lostAt = null;

/** The time by the clock of the server. */
const time = () => now.Time + performance.now() - receivedAt;

function take(message) {
  if (message.Access) {
    access = message.Access;
    access.HasLab &&= access.MayConfigure;
    if (access.HasLab && !isLabOpen) {
      isLabOpen = true;
      openLab(showAll);
    }
  }
  past = message.Past ?? past;
  if (message.Now) {
    now = message.Now;
    [now.Servers, now.Gone].forEach(servers => servers.sort((a, b) => compareNames(a.Name, b.Name)));
    receivedAt = performance.now();
    lostAt = null;
  }
  isPastNew ||= message.Past !== undefined;
  if (message.Now) {
    showAll();
  }
}

function showAll() {
  if (!now) {
    return;
  }
  show(byId("entry"), false);
  show(byId("all"), true);
  show(byId("parts"), true);
  say(byId("name"), now.Server);
  say(byId("engine"), `engine ${now.Engine}`);
  show(byId("engine"), Boolean(now.Engine));
  show(byId("forget"), access.NeedsToken && token() !== "");
  show(byId("join"), !now.Silence);
  showSettings(now, access.MayConfigure && !now.Silence);
  showUpgrade(now);
  showVariables(now, access);
  if (isPastNew) {
    isPastNew = false;
    showEvents(past, now.Time, now.Region);
  }
  tick();
}

// Once a second also without news: spans grow.
function tick() {
  if (now) {
    steadily(showPresent);
  }
}

function showPresent() {
  const view = withLabStates(now, time());
  const verdict = lostAt === null ? judge(view, time()) : {
    tone: "old", act: "Not live", title: `No connection to ${now.Server}`, since: lostAt,
    detail: `The data below is from ${clockText(now.Time, time())}.`,
    advice: `Check that ${now.Server} is running, or open the page of another server.`,
  };
  const since = verdict.since === undefined ? "" : ` for ${spanText(time() - verdict.since)}`;
  byId("verdict").dataset.tone = verdict.tone;
  byId("icon").href = `${verdict.tone}.svg`;
  document.title = `${verdict.title} – ${now.Server}`;
  say(byId("act"), verdict.act);
  say(byId("headline"), verdict.title + since);
  say(byId("detail"), verdict.detail);
  say(byId("advice"), verdict.advice);

  // Spoken only when it changes: no screen reader should count seconds.
  const from = verdict.since === undefined ? "" : ` since ${clockText(verdict.since, time())}`;
  say(byId("spoken"), `${verdict.act}. ${verdict.title}${from}.`);
  say(byId("link"), lostAt === null ? "live" : "not live");
  byId("link").className = lostAt === null ? "link" : "link lost";
  byId("all").classList.toggle("old", lostAt !== null || now.Silence !== "" || !view.Leader);
  const isReported = lostAt === null && !now.Silence && view.Leader !== "" && now.KnownAt !== null;
  say(byId("tolerance"), isReported ? String(view.FailureTolerance) : "–");
  say(byId("term"), String(now.Term));
  showServers(view, time(), access, lostAt !== null);
  showCommits(lostAt === null ? now.Commits : null);
  showHour(past, time(), lostAt === null ? time() : now.Time);
  tickEvents(time());
}

async function run() {
  for (;;) {
    const refusal = await follow(take, reason => {
      lostAt ??= now ? time() : null;
      say(byId("link"), reason ? `not live: ${reason}` : "not live");
      tick();
    });
    await askForToken(refusal);
  }
}

/** Asks for a token until one is given. */
function askForToken(reason) {
  show(byId("all"), false);
  show(byId("parts"), false);
  show(byId("entry"), true);
  show(byId("forget"), false);
  say(byId("link"), "no access");
  byId("link").className = "link closed";
  blame(byId("token"), token() ? `${reason}: this token may not read the cluster's state` : "");
  setToken("");
  byId("token").value = "";
  byId("token").focus();
  return new Promise(resolve => {
    byId("entry-form").onsubmit = event => {
      event.preventDefault();
      const secret = byId("token").value.trim();
      const isSecret = /^[\x21-\x7e]+$/.test(secret);
      if (blame(byId("token"), isSecret ? "" : "Enter a token's secret: letters, digits and symbols, without spaces")) {
        setToken(secret);
        resolve();
      }
    };
  });
}

byId("forget").addEventListener("click", () => {
  setToken("");
  location.reload();
});

byId("join-form").addEventListener("submit", event => {
  event.preventDefault();
  const input = byId("address"), address = input.value.trim();
  if (!blame(input, whyNoAddress(address))) {
    input.focus();
    return;
  }
  confirm(`Join ${address}?`, costOfJoin(now, address), "Join", async () => {
    const reply = await ask("PUT", `../v1/agent/join?address=${encodeURIComponent(address)}`);
    const problem = reply.ok ? JSON.parse(reply.text).error : reply.text;
    input.value = problem ? input.value : "";
    return problem;
  });
});

setInterval(tick, 1_000);
run();
