// Separates what the page knows of the present from what it has merely kept. Pure functions.

/**
 * The state without the parts that are not current, so that nothing on the page can show them. `IsBlind`: the page does not even
 * know which servers run. `Obstacle`: why the page's server cannot carry out an action; empty if it can.
 */
export function onlyCurrent(now, isLost) {
  if (!isLost && now.Verdict && !now.IsRemoved) {
    return { ...now, IsBlind: false, IsLost: false, Obstacle: now.Halt && `${now.Server} is ${now.Halt}` };
  }
  return {
    ...now, IsBlind: true, IsReported: false, Leader: "", FailureTolerance: null, Commits: null, Zones: [], Upgrade: null,
    IsLost: isLost, Obstacle: `${now.Server} ${!isLost && now.IsRemoved ? "was removed from its cluster" : "is not available"}`,
    Servers: now.Servers.map(server => ({
      ...server, Health: "unknown", IsFailing: false, Since: null, Reason: "", Outlook: "", NonVoterReason: "", Contact: null })),
  };
}
