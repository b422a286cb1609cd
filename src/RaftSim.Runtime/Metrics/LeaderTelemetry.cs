using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// Collects the counter and the samples that Nomad's leader reports: the entries that it commits, and its last contact with
/// each voter. Record only from within a round of the server loop; any thread may read.
/// </summary>
internal sealed class LeaderTelemetry
{
    // The leader lease timeout of hashicorp/raft, at which it takes these samples.
    private static readonly Duration _samplingInterval = Duration.Milliseconds(500);

    private readonly Lock _gate = new();
    private readonly Queue<(MonoTime At, long Entries, long[] Contacts)> _recent = new();
    private MonoTime _leaderSince;
    private MonoTime _sampleAt;
    private long _entries;
    private long _sampledEntries;
    private (long Count, long Sum) _contacts;

    /// <summary>Records that this server has become the leader.</summary>
    public void BeginTerm(MonoTime now)
    {
        _sampleAt = now;
        _leaderSince = now;
    }

    /// <summary>Counts entries that this server has committed as the leader.</summary>
    public void AddCommitted(long entries) => Interlocked.Add(ref _entries, entries);

    /// <summary>
    /// Takes the next samples if they are due. A voter that has not responded is measured from the start of this leadership.
    /// </summary>
    public void Sample(IConsensus raft, in RaftStatus status, MonoTime now)
    {
        bool isLeader = status.Role == RaftRole.Leader;
        if (now < _sampleAt || (!isLeader && _entries == _sampledEntries))
        {
            return;
        }

        IReadOnlyList<ProgressStatus> followers = raft.GetProgress();
        ServerId self = status.Self;
        long[] contacts =
        [
            .. status.Configuration.Servers.ToArray()
                .Where(server => isLeader && server.Suffrage == Suffrage.Voter && server.Id != self)
                .Select(server => LastContactOf(followers, server.Id))
                .Select(lastContact => Math.Max(0, (now - lastContact).Nanos / 1_000_000)),
        ];
        lock (_gate)
        {
            _recent.Enqueue((now, _entries - _sampledEntries, contacts));
            _contacts = (_contacts.Count + contacts.Length, _contacts.Sum + contacts.Sum());
            _sampledEntries = _entries;
            _sampleAt = now + _samplingInterval;
            Expire(now);
        }
    }

    /// <summary>Returns the totals, and the statistics of the last interval.</summary>
    public LeaderStats Read(MonoTime now)
    {
        lock (_gate)
        {
            Expire(now);
            long entries = Interlocked.Read(ref _entries);
            long recentEntries = entries - _sampledEntries + _recent.Sum(static item => item.Entries);
            return new(
                entries, recentEntries, [.. _recent.SelectMany(static item => item.Contacts)], _contacts.Count, _contacts.Sum);
        }
    }

    private MonoTime LastContactOf(IReadOnlyList<ProgressStatus> followers, ServerId server) =>
        followers.FirstOrDefault(item => item.Server == server).LastContact ?? _leaderSince;

    private void Expire(MonoTime now)
    {
        while (_recent.TryPeek(out var oldest) && now - oldest.At >= Duration.Seconds(LeaderStats.IntervalSeconds))
        {
            _recent.Dequeue();
        }
    }
}
