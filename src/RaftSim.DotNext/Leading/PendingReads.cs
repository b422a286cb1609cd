namespace RaftSim.DotNext;

/// <summary>Linearizable reads that are waiting for a majority to confirm leadership (dissertation §6.4).</summary>
/// <param name="replicators">The replicators of the leader's term.</param>
internal sealed class PendingReads(MemberReplicators replicators)
{
    private readonly Queue<(ulong Context, long Number)> _reads = new();

    /// <summary>Adds a read. Only responses to requests that are sent from now on confirm it.</summary>
    public void Add(ulong context) => _reads.Enqueue((context, replicators.BeginRead()));

    /// <summary>Removes and returns the confirmed reads.</summary>
    public ulong[] TakeConfirmed()
    {
        if (_reads.Count == 0)
        {
            return [];
        }

        long confirmed = replicators.ConfirmedRead;
        List<ulong> contexts = [];
        while (_reads.TryPeek(out (ulong Context, long Number) read) && read.Number <= confirmed)
        {
            contexts.Add(_reads.Dequeue().Context);
        }

        return [.. contexts];
    }
}
