namespace RaftSim.Autopilot;

/// <summary>
/// Derives the stats that the API shows from those that the servers reported. The last contact of a server that does not respond
/// grows, and the last index is a committed one. The health rule uses neither. Source: Nomad HTTP API, "Read Health".
/// </summary>
internal sealed class PublishedStatsTracker
{
    private SortedDictionary<ServerId, Entry> _entries = [];

    /// <summary>Records the end of a round of stats requests.</summary>
    /// <param name="state">The state that the round has produced.</param>
    /// <param name="hasResponded">Whether a server responded in this round.</param>
    /// <param name="departed">The servers that have left since the previous round. One that is back counts as new.</param>
    /// <param name="commit">The leader's commit index.</param>
    /// <param name="start">When the round began.</param>
    /// <param name="now">The time.</param>
    public void Record(
        AutopilotState state, Predicate<ServerId> hasResponded, SortedSet<ServerId> departed, LogIndex commit, MonoTime start,
        MonoTime now)
    {
        SortedDictionary<ServerId, Entry> entries = [];
        foreach (AutopilotServerState server in state.Servers)
        {
            ServerId id = server.Server.Id;
            ServerStats stats = server.Stats;
            Entry fresh = new(stats with { LastIndex = stats.LastIndex < commit ? stats.LastIndex : commit }, start);

            // A server that has never responded to this leader counts from the first round that it missed.
            Entry previous = departed.Contains(id) ? fresh : _entries.GetValueOrDefault(id, fresh);
            entries[id] = hasResponded(id) ? fresh : previous.AgedTo(now);
        }

        _entries = entries;
    }

    /// <summary>Returns the state with <see cref="AutopilotServerState.PublishedStats"/> filled in.</summary>
    public AutopilotState Publish(AutopilotState state) => state with { Servers = [.. state.Servers.Select(WithPublishedStats)] };

    /// <summary>Forgets all servers.</summary>
    public void Clear() => _entries.Clear();

    private AutopilotServerState WithPublishedStats(AutopilotServerState server) =>
        _entries.TryGetValue(server.Server.Id, out Entry entry) && entry.Stats != server.Stats
            ? server with { PublishedStats = entry.Stats }
            : server;

    private readonly record struct Entry(ServerStats Stats, MonoTime At)
    {
        // A negative last contact means never. The sum saturates, because the value comes from another server.
        public Entry AgedTo(MonoTime now)
        {
            Duration aged = new((long)Int128.Min((Int128)Stats.LastContact.Nanos + (now - At).Nanos, long.MaxValue));
            return Stats.LastContact < Duration.Zero ? this : new(Stats with { LastContact = aged }, now);
        }
    }
}
