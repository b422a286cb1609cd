using RaftSim.Runtime;

namespace RaftSim.DotNext;

/// <summary>Runs a <see cref="NonVoterReplicator"/> for each non-voter. Used only by the server loop.</summary>
/// <param name="node">The node.</param>
/// <param name="settings">The settings for DotNext.</param>
/// <param name="services">The services that the server provides.</param>
internal sealed class NonVoterReplicators(DotNextNode node, NodeSettings settings, EngineServices services) : IAsyncDisposable
{
    private readonly Dictionary<Target, (NonVoterReplicator Replicator, CancellationTokenSource Stop)> _running = [];

    // Includes replicators that are stopping, because the connections must outlive their requests.
    private readonly List<Task> _tasks = [];

    /// <summary>Starts and stops replicators, so that exactly these servers have one.</summary>
    public void Update(long term, IEnumerable<(string Name, DiskId Disk)> servers)
    {
        Target[] desired = [.. servers.Select(server => new Target(term, server.Name, server.Disk))];
        foreach (Target target in _running.Keys.Except(desired).ToArray())
        {
            using CancellationTokenSource stop = _running[target].Stop;
            _running.Remove(target);
            stop.Cancel();
        }

        _tasks.RemoveAll(static task => task.IsCompleted);
        foreach (Target target in desired.Where(target => !_running.ContainsKey(target)))
        {
            NonVoterReplicator replicator = new(node, term, settings.HeartbeatInterval, services.Clock);
            CancellationTokenSource stop = new();
            _running[target] = (replicator, stop);
            string localName = node.Name!;
            CancellationToken token = stop.Token;
            _tasks.Add(Task.Run(() => RunAsync(replicator, localName, target.Name, token), CancellationToken.None));
        }
    }

    /// <summary>Returns a non-voter's replication progress; <see langword="null"/> if it has no replicator.</summary>
    public MemberProgress? ProgressOf(string name) =>
        _running.FirstOrDefault(pair => string.Equals(pair.Key.Name, name, StringComparison.Ordinal)).Value.Replicator?.Progress;

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        Update(0, []);
        await Task.WhenAll(_tasks).ConfigureAwait(false);
    }

    private async Task RunAsync(NonVoterReplicator replicator, string localName, string name, CancellationToken token)
    {
        try
        {
            RpcClient client = new(settings, localName, name);
            await using (client.ConfigureAwait(false))
            {
                await replicator.RunAsync(await client.OpenAsync(token).ConfigureAwait(false), token).ConfigureAwait(false);
            }
        }
        catch (Exception e)
        {
            if (!token.IsCancellationRequested)
            {
                services.Fail(e);
            }
        }
    }

    private readonly record struct Target(long Term, string Name, DiskId Disk);
}
