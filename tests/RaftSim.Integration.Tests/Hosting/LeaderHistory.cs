using System.Collections.Concurrent;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Records the leaders of a cluster, for claims that must hold however often it elects one.</summary>
internal sealed class LeaderHistory : IDisposable
{
    private readonly ConcurrentDictionary<Term, ServerId> _leaders = new();
    private readonly LocalCluster _cluster;
    private readonly IDisposable _subscription;

    public LeaderHistory(LocalCluster cluster)
    {
        _cluster = cluster;
        _subscription = cluster.Subscribe((server, _) => Record(server));
        cluster.Servers.ToList().ForEach(Record);
    }

    /// <summary>The present leader if there is one, and all later ones, in the order of their terms.</summary>
    public ServerId[] Leaders
    {
        get
        {
            // The events of the latest election may not have arrived yet.
            _cluster.Servers.ToList().ForEach(Record);
            return [.. _leaders.ToArray().OrderBy(static pair => pair.Key).Select(static pair => pair.Value)];
        }
    }

    public void Dispose() => _subscription.Dispose();

    private void Record(LocalServer server)
    {
        if (server.Status is { Leader.IsNone: false } status)
        {
            _leaders[status.Term] = status.Leader;
        }
    }
}
