// How many entries the leader commits, and how long that takes.

import { byId, say } from "./dom.js";
import { numberText, spanText } from "./words.js";

const Unknown = "–";

const latencyText = milliseconds => milliseconds === null ? Unknown
  : milliseconds < 1_000 ? `${numberText(milliseconds)} ms` : `${numberText(milliseconds / 1_000)} s`;

/** Shows the figures; `null` if there are no current ones. */
export function showCommits(commits) {
  say(byId("commit-rate"), commits ? numberText(commits.Count / commits.Span * 1_000) : Unknown);
  say(byId("commit-mean"), latencyText(commits?.Mean ?? null));
  say(byId("commit-longest"), latencyText(commits?.Longest ?? null));
  say(byId("commit-help"), commits
    ? `Log entries of the last ${spanText(commits.Span)}, timed by the leader until a majority has stored them.`
    : "No current statistics of commits are known.");
}
