using System.Collections.Concurrent;
using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>Acts as the operator who brings removed servers back. They do not return by themselves.</summary>
internal sealed class Readmissions(ClusterDriver cluster)
{
    private readonly SortedSet<int> _wanted = [];

    // The servers whose join request has no response yet.
    private readonly ConcurrentDictionary<int, bool> _joining = new();

    /// <summary>From now on, asks a server to join whenever it runs outside the configuration.</summary>
    public void Begin(int server) => _wanted.Add(server);

    /// <summary>Undoes <see cref="Begin"/>.</summary>
    public void End(int server) => _wanted.Remove(server);

    /// <summary>Sends the join requests that are due.</summary>
    public void Poll()
    {
        if (_wanted.Count == 0 || cluster.Leader is not int leader)
        {
            return;
        }

        foreach (int server in _wanted.Where(cluster.IsRunning))
        {
            if (cluster.StateOf(server).EntryIn(cluster.StateOf(leader).Configuration) is null && server != leader
                && _joining.TryAdd(server, true))
            {
                cluster.Send(server, new JoinRequest([cluster.AddressOf(leader)]), _ => _joining.TryRemove(new(server, true)));
            }
        }
    }
}
