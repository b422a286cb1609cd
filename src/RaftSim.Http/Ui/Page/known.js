// Separates what the page knows of the present from what the server has merely kept. Pure functions.

// The leader looks at the cluster every two seconds.
const ReportAgeMax = 10_000;

/** Whether the page's server is no longer in its cluster, and so hears nothing of it. */
export const isRemoved = now => now.Reasons.some(reason => reason.Kind === "Removed");

/**
 * The state without the parts that are not current, so that nothing on the page can show them. `IsBlind`: the page does not even
 * know which servers run. `IsReported`: a leader has just reported their health.
 */
export function onlyCurrent(now, isLost) {
  const IsBlind = isLost || now.Silence !== "" || isRemoved(now), Leader = IsBlind ? "" : now.Leader;
  if (Leader !== "" && now.KnownAt !== null && now.Time - now.KnownAt <= ReportAgeMax) {
    return { ...now, IsBlind, IsReported: true };
  }
  return {
    ...now, IsBlind, IsReported: false, Leader, FailureTolerance: null, Commits: null, Problem: "", Zones: [], Upgrade: null,
    Reasons: now.Reasons.filter(reason => IsBlind ? reason.Kind === "Removed" : reason.Kind !== "Divergence"),
    Servers: now.Servers.map(server => ({
      ...server, Healthy: null, Since: null, Reason: "", Cause: "", Outlook: "", Contact: null, Divergence: "",
      AwaitsSkip: server.AwaitsSkip && !IsBlind })),
  };
}
