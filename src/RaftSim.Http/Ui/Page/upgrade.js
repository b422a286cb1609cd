// How far an upgrade is.

import { byId, say, show } from "./dom.js";
import { count, listText } from "./words.js";

const Steps = {
  "await-new-voters": ["is waiting for more servers of the new version", "Start more servers of the new version."],
  promoting: ["is promoting the new servers", "Autopilot continues automatically."],
  demoting: ["is demoting the old servers", "Autopilot continues automatically."],
  "leader-transfer": ["is transferring leadership to a new server", "Autopilot continues automatically."],
  "await-new-servers": ["has replaced all voters, but has fewer servers than before", "Start more servers of the new version."],
  "await-server-removal": ["is done", "Check that each old server is safe to stop, and remove it"],
};

export function showUpgrade(now) {
  const upgrade = now.Upgrade, step = Steps[upgrade?.Status];
  show(byId("upgrade"), step !== undefined);
  if (!step) {
    return;
  }
  const nameOf = id => now.Servers.find(server => server.Id === id)?.Name ?? id;
  const old = [...upgrade.OldVoters, ...upgrade.OldOthers].map(nameOf);
  const done = upgrade.NewVoters.length, left = upgrade.OldVoters.length;
  say(byId("upgrade-text"), `The upgrade to ${upgrade.TargetVersion} ${step[0]}. `
    + `Voters: ${count(done, "new server")}, ${count(left, "old one")}.`);
  byId("upgrade-bar").max = Math.max(1, done + left);
  byId("upgrade-bar").value = done;
  say(byId("upgrade-next"), upgrade.Status === "await-server-removal" ? `${step[1]}: ${listText(old)}.` : step[1]);
}
