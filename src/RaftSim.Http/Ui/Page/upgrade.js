// How far an upgrade is. The verdict has the step that it waits for.

import { byId, say, show } from "./dom.js";
import { count } from "./words.js";

export function showUpgrade({ Upgrade }) {
  show(byId("upgrade"), Upgrade !== null);
  if (!Upgrade) {
    return;
  }
  const { Summary, NewVoters, OldVoters } = Upgrade;
  say(byId("upgrade-text"), `${Summary[0].toUpperCase()}${Summary.slice(1)}.`);
  byId("upgrade-bar").max = Math.max(1, NewVoters + OldVoters);
  byId("upgrade-bar").value = NewVoters;
  say(byId("upgrade-voters"),
    NewVoters + OldVoters === 0 ? "" : `Voters: ${count(NewVoters, "new server")}, ${count(OldVoters, "old one")}.`);
}
