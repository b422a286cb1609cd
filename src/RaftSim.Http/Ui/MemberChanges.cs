namespace RaftSim.Http.Ui;

/// <summary>
/// Records which servers join the Raft configuration and leave it, whatever the cause: autopilot reports only its own changes.
/// </summary>
internal sealed class MemberChanges
{
    private const int GoneMax = 20;

    // A removal that autopilot reported within this window is not recorded again.
    private const long RecentSpan = 15_000;

    private readonly List<GoneView> _gone = [];
    private IReadOnlyList<ServerView>? _members;

    /// <summary>The servers removed in the last hour, oldest first.</summary>
    public IReadOnlyList<GoneView> Gone => [.. _gone];

    /// <summary>Compares the membership with that of the previous poll, and records the changes.</summary>
    public void Note(IReadOnlyList<ServerView> members, PastHour past, long now)
    {
        // Neither cluster formation nor the membership at the first poll counts as a change.
        IReadOnlyList<ServerView> before = _members is { Count: > 0 } known ? known : members;
        foreach (ServerView left in Without(before, members))
        {
            _gone.Add(new GoneView(left.Id, left.Name, now));
            if (!past.Events.Any(told => told.Kind is "action" && IsSame(told.Server, left.Id) && told.Time > now - RecentSpan))
            {
                past.Add(new PastEvent(now, "member", left.Id, $"{left.Name} is no longer in the cluster"));
            }
        }

        foreach (ServerView came in Without(members, before))
        {
            past.Add(new PastEvent(now, "member", came.Id, $"{came.Name} joined the cluster"));
        }

        _gone.RemoveAll(gone => gone.Time < now - PastHour.SpanMax || members.Any(server => IsSame(server.Id, gone.Id)));
        if (_gone.Count > GoneMax)
        {
            _gone.RemoveRange(0, _gone.Count - GoneMax);
        }

        _members = members;
    }

    private static IEnumerable<ServerView> Without(IReadOnlyList<ServerView> servers, IReadOnlyList<ServerView> others) =>
        servers.Where(server => !others.Any(other => IsSame(server.Id, other.Id)));

    private static bool IsSame(string id, string other) => string.Equals(id, other, StringComparison.Ordinal);
}
