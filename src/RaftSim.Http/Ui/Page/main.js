// Puts the page together: follows the server, and shows what it says.

import { showBanner } from "./banner.js";
import { showCommits } from "./commits.js";
import { costOfJoin, whyNoJoin } from "./cost.js";
import { blame, byId, clearTransientErrors, enable, say, show } from "./dom.js";
import { acceptToken, askForToken, offerLocalToken } from "./entry.js";
import { ask, follow } from "./feed.js";
import { onlyCurrent } from "./known.js";
import { openLab } from "./lab.js";
import { steadily } from "./order.js";
import { showEvents, showHour, tickEvents } from "./past.js";
import { confirm, showQuestion } from "./question.js";
import { showServers } from "./servers.js";
import { showSettings } from "./settings.js";
import { showUpgrade } from "./upgrade.js";
import { showVariables } from "./variables.js";
import { compareNames, lacksText, whyNoAddress } from "./words.js";

let access = { NeedsToken: false, MayConfigure: false, MayManage: false, MayJoin: false };
let now = null;
let past = { States: [], Events: [] };
let isLabOpen = false;
let isPastNew = false;
let receivedAt = 0;

// Since when the server has sent no state, and its error if it has replied; null while the page is live.
let lost = null;

// The leader and its term as last shown; empty without a leader.
let leadership = "";

/** The time by the clock of the server. */
const time = () => now.Time + performance.now() - receivedAt;

const current = () => onlyCurrent(now, lost !== null);

function take(message) {
  if (message.Access) {
    access = message.Access;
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
    lost = null;
    acceptToken(access.NeedsToken);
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
  show(byId("outage"), false);
  show(byId("all"), true);
  show(byId("parts"), true);
  say(byId("name"), now.Server);
  say(byId("engine"), `engine ${now.Engine}`);
  show(byId("engine"), Boolean(now.Engine));
  const view = current(), before = leadership;
  leadership = view.Leader && `${view.Leader} ${view.Term}`;
  if (leadership && leadership !== before) {
    clearTransientErrors();
  }
  show(byId("join"), !view.IsBlind);
  byId("address").disabled = byId("join-button").disabled = !access.MayJoin;
  enable(byId("join-button"), !whyNoJoin(view));
  say(byId("join-rights"), access.MayJoin ? whyNoJoin(view) : lacksText("join servers", "agent:write"));
  showSettings(view, access.MayConfigure);
  showUpgrade(view);
  showVariables(view, access);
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
  const view = current();
  showBanner(now, time(), lost);
  say(byId("link"), lost ? "not live" : "live");
  byId("link").className = lost ? "link lost" : "link";
  byId("all").classList.toggle("old", !view.IsReported);
  say(byId("tolerance"), String(view.FailureTolerance ?? "–"));
  say(byId("term"), view.IsBlind ? "–" : String(view.Term));
  showServers(view, time(), access);
  showQuestion(view);
  showCommits(view.Commits);
  show(byId("hour"), !view.IsRemoved);
  showHour(past.States, time(), lost ? now.Time : time());
  tickEvents(time());
}

function lose(reason, isUnchecked) {
  if (reason !== undefined) {
    offerLocalToken(isUnchecked);
  }
  if (now) {
    lost = { since: lost?.since ?? time(), reason };
    showAll();
  } else {
    say(byId("link"), "not live");
    say(byId("outage"), `${reason ? `The server replies: ${reason}` : "The server does not respond"}\nThis page keeps trying.`);
    show(byId("outage"), true);
  }
}

async function run() {
  for (;;) {
    const refusal = await follow(take, lose);
    now = null;
    await askForToken(refusal);
  }
}

byId("join-form").addEventListener("submit", event => {
  event.preventDefault();
  const input = byId("address"), address = input.value.trim();
  if (!blame(input, whyNoAddress(address))) {
    input.focus();
    return;
  }
  confirm(view => ({ title: `Join ${address}?`, ...costOfJoin(view, address) }), "Join", async () => {
    const reply = await ask("PUT", `../v1/agent/join?address=${encodeURIComponent(address)}`);
    const problem = reply.ok ? JSON.parse(reply.text).error : reply.text;
    input.value = problem ? input.value : "";
    return problem;
  });
});

setInterval(tick, 1_000);
run();
