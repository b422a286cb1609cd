using RaftSim.Server;

namespace RaftSim.Http.Ui;

/// <summary>
/// Records which servers join the Raft configuration and leave it, whatever the cause: autopilot reports only its own changes.
/// </summary>
internal sealed class ConfigurationChangeTracker
{
    private const int RemovedMax = 20;

    // A removal that autopilot reported within this window is not recorded again.
    private const long DedupWindowMs = 15_000;

    private readonly List<RemovedServer> _removed = [];
    private IReadOnlyList<ServerLabel>? _members;

    /// <summary>The servers removed in the last hour, oldest first.</summary>
    public IReadOnlyList<RemovedServer> Removed => [.. _removed];

    /// <summary>Compares the membership with that of the previous poll, and records the changes.</summary>
    public void Observe(IReadOnlyList<ServerLabel> members, ClusterHistory history, long now)
    {
        // Neither cluster formation nor the membership at the first poll counts as a change.
        IReadOnlyList<ServerLabel> before = _members is { Count: > 0 } previous ? previous : members;
        foreach (ServerLabel left in Except(before, members))
        {
            _removed.Add(new RemovedServer(left.Id, NameOf(left), now));
            bool isReportedByAutopilot = history.Events.Any(
                logged => logged.Kind is "action" && IsSame(logged.Server, left.Id) && logged.Time > now - DedupWindowMs);
            if (!isReportedByAutopilot)
            {
                history.Add(new HistoryEvent(now, "member", left.Id, $"{NameOf(left)} is no longer in the cluster"));
            }
        }

        foreach (ServerLabel joined in Except(members, before))
        {
            history.Add(new HistoryEvent(now, "member", joined.Id, $"{NameOf(joined)} joined the cluster"));
        }

        _removed.RemoveAll(
            removed => removed.Time < now - ClusterHistory.RetentionMs || members.Any(server => IsSame(server.Id, removed.Id)));
        if (_removed.Count > RemovedMax)
        {
            _removed.RemoveRange(0, _removed.Count - RemovedMax);
        }

        _members = members;
    }

    private static IEnumerable<ServerLabel> Except(
        IReadOnlyList<ServerLabel> servers, IReadOnlyList<ServerLabel> others) =>
        servers.Where(server => !others.Any(other => IsSame(server.Id, other.Id)));

    private static string NameOf(ServerLabel server) => server.Name.Length > 0 ? server.Name : server.Id;

    private static bool IsSame(string id, string other) => string.Equals(id, other, StringComparison.Ordinal);
}
