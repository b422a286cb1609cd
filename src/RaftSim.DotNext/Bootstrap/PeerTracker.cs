using Microsoft.Extensions.Logging;
using RaftSim.Raft;
using RaftSim.Runtime;

namespace RaftSim.DotNext;

/// <summary>Tracks peer state from <see cref="PeerHeartbeat"/>s and their responses. Used only by the server loop.</summary>
/// <param name="server">The name of the server.</param>
/// <param name="logger">Receives the warnings.</param>
/// <param name="electionTimeout">The election timeout.</param>
internal sealed class PeerTracker(string server, ILogger logger, Duration electionTimeout)
{
    // With TLS, connecting takes five round trips and must finish within two election timeouts.
    private const int RoundTripsPerTimeout = 3;
    private const int LeaderlessTimeouts = 5;

    // The minimum round-trip time to each server in the current leaderless period, and the start of that period.
    private readonly Dictionary<DiskId, Duration> _roundTrips = [];
    private MonoTime? _leaderlessSince;
    private bool _hasWarned;

    /// <summary>The server's own stalls, which do not count against the network.</summary>
    public StallMonitor Stalls { get; init; } = new();

    /// <summary>The latest heartbeat of the leader with the highest term.</summary>
    public (ServerId From, Term Term, MonoTime At)? LeaderHeartbeat { get; private set; }

    /// <summary>The last server to report that it won an election but has not yet committed an entry.</summary>
    public ServerId LeaderElect { get; private set; }

    /// <summary>Records a heartbeat.</summary>
    public void RecordHeartbeat(in RaftMessage message, PeerHeartbeat heartbeat, Term localTerm, MonoTime now)
    {
        bool isStale = heartbeat.LeaderTerm < LeaderHeartbeat?.Term;
        if (heartbeat.LeaderTerm != Term.Zero && !isStale)
        {
            LeaderHeartbeat = (message.From, heartbeat.LeaderTerm, now);
        }

        if (heartbeat.ElectedTerm != Term.Zero && heartbeat.ElectedTerm >= localTerm)
        {
            LeaderElect = message.From;
        }
    }

    /// <summary>Records a response.</summary>
    public void RecordResponse(in RaftMessage message, MonoTime now)
    {
        MonoTime sentAt = PeerHeartbeat.SentAtOf(message);
        if (sentAt >= _leaderlessSince && sentAt <= now)
        {
            Duration roundTrip = Stalls.Elapsed(sentAt, now);
            if (!_roundTrips.TryGetValue(message.Disk, out Duration shortest) || roundTrip < shortest)
            {
                _roundTrips[message.Disk] = roundTrip;
            }
        }
    }

    /// <summary>Warns once per leaderless period if network latency is too high for DotNext's elections.</summary>
    public void WarnIfTooSlow(bool hasLeader, MonoTime now)
    {
        if (hasLeader)
        {
            _leaderlessSince = null;
            _hasWarned = false;
            _roundTrips.Clear();
            return;
        }

        _leaderlessSince ??= now;
        Duration slowest = _roundTrips.Values.DefaultIfEmpty().Max();
        if (!_hasWarned && Stalls.Elapsed(_leaderlessSince.Value, now) >= electionTimeout * LeaderlessTimeouts
            && slowest * RoundTripsPerTimeout > electionTimeout)
        {
            _hasWarned = true;
            Duration step = Duration.Milliseconds(100);
            long wholeSteps = (slowest * RoundTripsPerTimeout).Nanos / step.Nanos;
            Duration needed = step * (wholeSteps + 1);
            EngineLog.RoundTripTooLong(logger, server, slowest.Rounded(), electionTimeout, needed);
        }
    }
}
