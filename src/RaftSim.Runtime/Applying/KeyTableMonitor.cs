using Microsoft.Extensions.Logging;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// Warns before and when the table of idempotency keys is full. Only the leader that has proposed an entry does: its limit
/// decides, and a log that is replayed says nothing about the present.
/// </summary>
/// <param name="logger">The logger.</param>
/// <param name="server">The server's name.</param>
/// <param name="isLeaderInTerm">Whether this server is the leader in a given term.</param>
internal sealed class KeyTableMonitor(ILogger logger, string server, Func<Term, bool> isLeaderInTerm)
{
    private const int NearlyFullPercent = 80;

    // A table at its limit changes between the two states with every key that expires.
    private static readonly TimeSpan _warningInterval = TimeSpan.FromMinutes(5);

    private TimeSpan _nextNearlyFullAt = TimeSpan.MinValue;
    private TimeSpan _nextFullAt = TimeSpan.MinValue;

    /// <summary>Checks the number of live keys after an entry was applied.</summary>
    public void Check(in AppliedEntry entry, int count)
    {
        if (entry.Key is not { KeysMax: int max } || count * 100L < max * (long)NearlyFullPercent || !isLeaderInTerm(entry.Term))
        {
            return;
        }

        if (count >= max && entry.ClusterTime >= _nextFullAt)
        {
            _nextFullAt = entry.ClusterTime + _warningInterval;
            _nextNearlyFullAt = _nextFullAt;
            ServerLog.KeyTableFull(logger, server, count, max, KeyTable.CountMax);
        }
        else if (count < max && entry.ClusterTime >= _nextNearlyFullAt)
        {
            _nextNearlyFullAt = entry.ClusterTime + _warningInterval;
            ServerLog.KeyTableNearlyFull(logger, server, count, max, KeyTable.CountMax);
        }
    }
}
