using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>
/// Checks that the entries in a server's memory cost at most <see cref="Server.CommonServerOptions.LogMemoryBytes"/> and four
/// entries. It counts those that the log holds, and those that wait for the state machine.
/// </summary>
/// <param name="boundOf">Returns a server's setting, by its number.</param>
/// <param name="nodeOf">Returns a server's engine.</param>
internal sealed class LogMemoryChecker(Func<int, long> boundOf, Func<int, Raft.RaftNode> nodeOf) : IChecker
{
    private const int EntryOverheadBytes = 64;
    private const int ExtraEntries = 4;

    private long _largest;

    /// <inheritdoc/>
    public string Name => "log-memory";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        ReplicaLog log = observation.Log;
        for (LogIndex index = observation.ChangedFrom; index <= log.LastIndex; index = index.Next)
        {
            _largest = Math.Max(_largest, CostOf(log.EntryAt(index)));
        }

        // Counting takes time, so it is left out while the whole log would fit twice, and in steps that add nothing.
        long bound = boundOf(observation.Server);
        if ((long)log.LastIndex.Value * _largest <= bound / 2
            || (observation.ChangedFrom > log.LastIndex && observation.Now.HandedOut == observation.Before.HandedOut))
        {
            return;
        }

        HasJudged = true;
        long bytes = 0;
        foreach (ReadOnlyMemory<LogEntry> entries in nodeOf(observation.Server).EntriesInMemory)
        {
            foreach (ref readonly LogEntry entry in entries.Span)
            {
                bytes += CostOf(entry);
            }
        }

        for (LogIndex index = observation.Now.Applied.Next; index <= observation.Now.HandedOut; index = index.Next)
        {
            bytes += CostOf(log.EntryAt(index));
        }

        if (bytes > bound + (ExtraEntries * _largest))
        {
            throw new ViolationException(Name, $"server {observation.Server} has {bytes} bytes of entries in memory, but may "
                + $"have {bound} and {ExtraEntries} entries of at most {_largest}");
        }
    }

    private static long CostOf(in LogEntry entry) => entry.Payload.Length + EntryOverheadBytes;
}
