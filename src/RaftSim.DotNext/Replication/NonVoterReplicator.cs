using DotNext.IO.Log;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;

namespace RaftSim.DotNext;

// Safety argument (each hazard, and what prevents it):
// 1. A commit that counts a non-voter. DotNext and GatedLog count only members, and never see these responses.
// 2. A deposed leader that overwrites entries. It sends only committed entries, which every later leader has, too.
// 3. A non-voter with a higher term, which would reject every message. The leader adopts that term, as for a member.

/// <summary>Replicates the committed log to one non-voter for one term, because DotNext replicates only to members.</summary>
internal sealed class NonVoterReplicator : ILogEntryConsumer<IRaftLogEntry, Result<ReplicationStatus>>
{
    private readonly DotNextNode _node;
    private readonly long _term;
    private readonly AppendLimits _limits;
    private IRaftClusterMember? _client;

    // The message in flight: the entry before its first one, and the commit index.
    private (long PreviousIndex, long PreviousTerm, long Commit) _message;
    private long _ackedIndex;

    // After a failed request, only an empty one is sent. Otherwise the leader would read the same entries again and again.
    private bool _hasFailed;

    /// <summary>Prepares the replication.</summary>
    public NonVoterReplicator(DotNextNode node, long term, AppendLimits limits, Func<MonoTime> clock)
    {
        _node = node;
        _term = term;
        _limits = limits;
        Progress = new(clock);
    }

    /// <summary>The non-voter's match index and last contact.</summary>
    public MemberProgress Progress { get; }

    private GatedLog Log => _node.Log;

    private long CommitIndex =>
        Log.DisabledGuards.HasFlag(LogGuards.CommittedOnly) ? Log.LastEntryIndex : Log.LastCommittedEntryIndex;

    /// <summary>Replicates until it is cancelled, or the server reports a higher term.</summary>
    public async Task RunAsync(IRaftClusterMember client, TimeSpan heartbeat, CancellationToken token)
    {
        _client = client;
        long next = CommitIndex + 1;
        Task committed = Task.CompletedTask;
        while (!token.IsCancellationRequested)
        {
            Result<ReplicationStatus>? response = await TrySendAsync(next, token).ConfigureAwait(false);
            if (response?.Term > _term)
            {
                await _node.ObserveTermAsync(response.Value.Term).ConfigureAwait(false);
                return;
            }

            if (response is not { Value.LastIndex: long last } || (_ackedIndex == 0 && next == 1))
            {
                await Task.Delay(heartbeat, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                continue;
            }

            // After a rejection, the leader lowers the next index until the logs match (dissertation §3.5).
            Progress.RecordResponse(_ackedIndex);
            next = _ackedIndex > 0 ? _ackedIndex + 1 : Math.Min(next - 1, last + 1);
            if (next > CommitIndex)
            {
                committed = committed.IsCompleted ? Log.WaitForApplyAsync(next, token).AsTask() : committed;
                await committed.WaitAsync(heartbeat, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    /// <inheritdoc/>
    public async ValueTask<Result<ReplicationStatus>> ReadAsync<TEntry, TList>(
        TList entries, long? snapshotIndex, CancellationToken token)
        where TEntry : IRaftLogEntry
        where TList : IReadOnlyList<TEntry>
    {
        if (snapshotIndex is not { } end)
        {
            return await _client!.AppendEntriesAsync<TEntry, TList>(
                _term, entries, _message.PreviousIndex, _message.PreviousTerm, _message.Commit, token).ConfigureAwait(false);
        }

        (MemberList members, long version) = _node.Members.Current;
        Result<HeartbeatResult> response =
            await _client!.InstallSnapshotAsync(_term, entries[0], end, members, version, token).ConfigureAwait(false);
        return new() { Term = response.Term, Value = new() { Result = response.Value, LastIndex = end } };
    }

    // Returns null if the server has not responded.
    private async Task<Result<ReplicationStatus>?> TrySendAsync(long next, CancellationToken token)
    {
        try
        {
            long[] terms =
                next > 1 ? await Log.ReadAsync(TermReader.Instance, next - 1, next - 1, token).ConfigureAwait(false) : [0];
            _message = (next - 1, terms[0], CommitIndex);
            AppendRpc request = new(this, _term, _hasFailed ? AppendLimits.Probe : _limits) { NeverHoldsLock = true };
            Result<ReplicationStatus> response = await Log.SendAsync(request, next, _message.Commit, token).ConfigureAwait(false);
            _ackedIndex = request.AckedIndex;
            _hasFailed = false;
            return response;
        }
        catch (Exception e) when (e is MemberUnavailableException or OperationCanceledException)
        {
            _hasFailed = true;
            return null;
        }
    }
}
