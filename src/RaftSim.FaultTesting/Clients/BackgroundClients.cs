using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>
/// A writer and a reader on each server, so that requests are in flight during every fault, and the log grows and is compacted.
/// </summary>
internal sealed class BackgroundClients(ClusterDriver cluster, RequestHistory history)
{
    private volatile bool _isPaused;
    private volatile bool _isStopped;

    /// <summary>Whether no new requests are sent for now.</summary>
    public bool IsPaused
    {
        set => _isPaused = value;
    }

    public void Start(int server)
    {
        Repeat(cluster.WriteIntervalMilliseconds, 0, (count, responded) => Write(server, count, responded));
        Repeat(cluster.ReadIntervalMilliseconds, 0, (_, responded) => history.Read(server, responded));
    }

    public void Stop() => _isStopped = true;

    // Most writes go to a per-server counter and succeed. The shared counter causes contention.
    private void Write(int server, long count, Action<ServerReply> responded)
    {
        if (cluster.BackgroundCommand is { } command && count % 2 == 0)
        {
            // All servers send the same keys, and each of them twice. Faults put them ever further apart.
            history.Send(server, count % 4 == 0 ? command : command with { Key = new($"background {count / 8}") }, responded);
        }
        else
        {
            history.Increment(server, count % 4 == 3 ? "shared" : $"s{server}", responded);
        }
    }

    private void Repeat(int milliseconds, long count, Action<long, Action<ServerReply>> send) => cluster.After(milliseconds, () =>
    {
        if (_isPaused && !_isStopped)
        {
            Repeat(milliseconds, count, send);
        }
        else if (!_isStopped)
        {
            send(count, _ => Repeat(milliseconds, count + 1, send));
        }
    });
}
