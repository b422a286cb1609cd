// Draws the server's verdict on the cluster, or says that the page has none.

import { byId, make, say } from "./dom.js";
import { clockText, plainText, spanText } from "./words.js";

// The tone and the label for each value of Urgency.cs.
const Looks = {
  None: ["good", "Nothing to do"],
  NoRedundancy: ["good", "No redundancy"],
  Wait: ["warn", "Wait a moment"],
  Later: ["warn", "No hurry"],
  Soon: ["warn", "Act soon"],
  Now: ["bad", "Act now"],
  NoCluster: ["warn", "No cluster"],
  AskAnother: ["old", "Check another server"],
};

/** `lost` says since when the server has sent no state, and its error if it has replied. It is null while the page is live. */
export function showBanner(now, time, lost) {
  const banner = lost || !now.Verdict ? outageOf(now, time, lost) : verdictOf(now);
  byId("verdict").dataset.tone = banner.tone;
  byId("icon").href = `${banner.tone}.svg`;
  document.title = `${banner.title} – ${now.Server}`;
  say(byId("act"), banner.act);
  say(byId("headline"), banner.title + (banner.since === null ? "" : ` (for ${spanText(time - banner.since)})`));
  say(byId("detail"), banner.details.join("\n"));
  showSteps(banner.steps.join("\n"));

  // Spoken only when it changes: no screen reader should count seconds.
  const from = banner.since === null ? "" : `, since ${clockText(banner.since, time)}`;
  say(byId("spoken"), `${banner.act}. ${banner.title}${from}.`);
}

// A line that ends with the dash of an option would be typed with a space after it.
function showSteps(text) {
  if (byId("advice").textContent !== text) {
    byId("advice").replaceChildren(...text.split(/(?<= )(-\S+)/).map((part, i) =>
      i % 2 === 0 ? part : make("span", { className: "option", textContent: part })));
  }
}

function verdictOf({ Verdict, Region, NoLeaderSince, IsRemoved, Halt }) {
  const [tone, act] = Looks[Verdict.Urgency];

  // A copied command must reach this cluster, and not the default one. A halted server takes no command.
  const address = Halt ? "URL_OF_ANOTHER_SERVER" : new URL("..", location.href).href.slice(0, -1);
  const addressed = text => text.replaceAll(" -address=URL", () => ` -address=${address}`);
  const details = [
    ...Verdict.Reasons.map(reason => `Reason: ${plainText(reason, Region)}`),
    ...Verdict.Voters ? [`Voters: ${Verdict.Voters}`] : [],
    ...Verdict.Notes.map(note => `Note: ${addressed(note)}`),
  ];
  const steps = Verdict.Next.map(addressed);
  return { tone, act, title: Verdict.Summary, since: IsRemoved ? null : NoLeaderSince, details, steps };
}

function outageOf(now, time, lost) {
  const reason = lost ? lost.reason : now.Silence;
  return {
    tone: "old", act: "Not live", title: `No ${reason ? "data from" : "connection to"} ${now.Server}`, since: lost?.since ?? null,
    details: [`${reason ? `It replies: ${reason}. ` : ""}The cluster's health is unknown.`
      + (lost ? ` The data below is from ${clockText(now.Time, time)}.` : "")],
    steps: [`${lost?.reason ? "Open" : `Check that ${now.Server} is running, or open`} the page of another server.`],
  };
}
