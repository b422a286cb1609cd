using DotNext.IO.Log;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;

namespace RaftSim.DotNext;

// A DotNext leader replicates in rounds. It queues each round for each member, begins the next one when a majority has responded,
// and steps down if a majority has failed. Left alone, a distant member works through rounds that have long ended, and one
// closed connection deposes the leader.
//
// Safety argument (each hazard, and what prevents it):
// 1. A round completes although no majority has responded, because a skipped round counts as a response. It acknowledges no
//    entry. Commits and reads rely on the responses recorded here, not on the outcome of a round (MemberReplicators).
// 2. A leader without a majority never steps down. Rounds fail again for a member that has been silent for an election timeout,
//    or that receives nothing but probes for several of them.
// 3. A probe changes the follower's log or commit index. No log has its previous index, so every follower rejects it.

/// <summary>Decides what each of DotNext's rounds sends to one member, for one term.</summary>
/// <param name="member">DotNext's client of the member.</param>
/// <param name="all">The replicators of this term.</param>
internal sealed class MemberReplicator(IRaftClusterMember member, MemberReplicators all)
{
    // In election timeouts: how long requests with entries may fail in a row, as on a link that drops large packets.
    private const int FailingTimeouts = 5;

    private readonly MonoTime _createdAt = all.Clock();
    private long _round = all.LatestRound;
    private long _confirmedRead;
    private Task _probing = Task.CompletedTask;
    private Task _idleProbe = Task.CompletedTask;
    private volatile bool _isIdle;
    private MonoTime _failedAt;
    private MonoTime? _failingSince;
    private MonoTime _nextProbeAt;
    private CancellationTokenSource? _request;

    /// <summary>Chooses the entries of each request.</summary>
    public AppendSender Sender { get; } = new(all.Log, all.Term, all.HeartbeatInterval.ToTimeSpan());

    /// <summary>The member's match index and last contact.</summary>
    public MemberProgress Progress { get; } = new(all.Clock);

    /// <summary>The shortest time in which the member has stored entries, or 0. Its vote takes at least as long.</summary>
    public Duration LatencyMin { get; private set; }

    /// <summary>The latest read before which the member had not seen a higher term.</summary>
    public long ConfirmedRead => Volatile.Read(ref _confirmedRead);

    // The one result that DotNext counts as a response without moving the member's next index.
    private static Result<ReplicationStatus> Skipped =>
        new() { Term = 0, Value = new() { Result = HeartbeatResult.UnsupportedVersion, LastIndex = 0 } };

    // A request may fail late, because it is large or the member's disk is slow. The probe after it still gets time to connect.
    private bool IsSilent =>
        all.Clock() >= MonoTime.Max(LastContact + all.ElectionTimeout, _failedAt + (all.ElectionTimeout / 2));

    private MonoTime LastContact => Progress.RespondedAt ?? _createdAt;

    private bool KeepsFailing => _failedAt - _failingSince >= all.ElectionTimeout * FailingTimeouts;

    /// <summary>Handles the member's next queued round. Throws if the member is unavailable.</summary>
    /// <param name="client">Sends the entries, and advances DotNext's next index of the member.</param>
    /// <param name="from">That next index.</param>
    /// <param name="token">Cancelled when the leadership or the membership ends.</param>
    public async Task<Result<ReplicationStatus>> ReplicateAsync(
        ILogEntryConsumer<IRaftLogEntry, Result<ReplicationStatus>> client, long from, CancellationToken token)
    {
        token.ThrowIfCancellationRequested();
        if (!all.EnterRound(Interlocked.Increment(ref _round)))
        {
            return Skipped;
        }

        if (!_probing.IsCompleted)
        {
            return IsSilent || KeepsFailing ? throw new MemberUnavailableException(member) : Skipped;
        }

        if (_request is not { IsCancellationRequested: false })
        {
            Volatile.Write(ref _request, CancellationTokenSource.CreateLinkedTokenSource(token));
        }

        _isIdle = false;
        MonoTime sentAt = all.Clock();
        long last = all.Log.LastEntryIndex;
        long read = all.LatestRead;
        try
        {
            Result<ReplicationStatus> response = await Sender.SendAsync(client, from, last, _request.Token).ConfigureAwait(false);
            _failingSince = null;
            Duration latency = all.Clock() - sentAt;
            if (Sender.AckedIndex >= from && (LatencyMin == Duration.Zero || latency < LatencyMin))
            {
                LatencyMin = latency;
            }

            if (Sender.HasLostEntries)
            {
                Progress.RecordLoss();
            }

            RecordResponse(response.Term, Sender.AckedIndex, read);
            _isIdle = true;
            if (response.Term <= all.Term && response.Value.LastIndex < last)
            {
                all.RequestReplicationRound();
            }

            return response;
        }
        catch (Exception e) when (IsFailedRequest(e))
        {
            token.ThrowIfCancellationRequested();
            _failedAt = all.Clock();

            // A request with the snapshot times out for as long as the member fetches it.
            _failingSince = Sender.IsSnapshot ? null : _failingSince ?? _failedAt;
            _probing = ProbeAsync(token);
            return KeepsFailing ? throw new MemberUnavailableException(member) : Skipped;
        }
    }

    /// <summary>
    /// Sends a heartbeat to a member that has responded, while its round waits for slower ones. Only the server loop may call
    /// this.
    /// </summary>
    public void ProbeIfIdle(CancellationToken token)
    {
        if (_isIdle && _idleProbe.IsCompleted
            && all.Clock() - Progress.RespondedAt > all.HeartbeatInterval + (all.ElectionTimeout / 4))
        {
            _idleProbe = Task.Run(() => TryProbeAsync(expectedIndex: 0, token), CancellationToken.None);
        }
    }

    /// <summary>Cancels the request in flight if it has held up this many rounds, so that the queue does not overflow.</summary>
    public void CancelIfBehind(long latestRound, int rounds)
    {
        if (latestRound - Volatile.Read(ref _round) >= rounds)
        {
            _ = Volatile.Read(ref _request)?.CancelAsync();
        }
    }

    // DotNext disposes the client of a removed member before it cancels the member's task.
    private static bool IsFailedRequest(Exception e) =>
        e is MemberUnavailableException or OperationCanceledException or ObjectDisposedException;

    // Probes until the member responds. No round waits for that.
    private async Task ProbeAsync(CancellationToken token)
    {
        long? lastIndex = null;
        while (lastIndex is null && !token.IsCancellationRequested)
        {
            MonoTime now = all.Clock();
            Duration delay = MonoTime.Max(_nextProbeAt, now) - now;
            await Task.Delay(delay.ToTimeSpan(), token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _nextProbeAt = all.Clock() + all.HeartbeatInterval;
            lastIndex = await TryProbeAsync(Sender.DurableIndex, token).ConfigureAwait(false);
        }

        _isIdle = true;
        if (lastIndex == Sender.SentThrough)
        {
            // The entries have arrived, and wait for the member's disk. Another leader would do no better.
            _failingSince = null;
        }
    }

    // Sends an empty request, which does not wait for the member's disk. Returns its last index, if it has responded. Only a
    // caller that excludes other requests may expect an index. A snapshot would hide the loss, because its response has none.
    private async Task<long?> TryProbeAsync(long expectedIndex, CancellationToken token)
    {
        try
        {
            long read = all.LatestRead;
            Result<ReplicationStatus> response = await member
                .AppendEntriesAsync<EmptyLogEntry, EmptyLogEntry[]>(all.Term, [], long.MaxValue, 0, 0, token)
                .ConfigureAwait(false);
            if (response.Term <= all.Term && response.Value.LastIndex < expectedIndex)
            {
                Sender.ForgetAcknowledgements();
                Progress.RecordLoss();
            }

            RecordResponse(response.Term, ackedIndex: 0, read);
            return response.Value.LastIndex;
        }
        catch (Exception e) when (IsFailedRequest(e))
        {
            return null;
        }
        catch (InvariantException e)
        {
            all.Fail(e);
            return null;
        }
    }

    private void RecordResponse(long term, long ackedIndex, long read)
    {
        Progress.RecordResponse(ackedIndex);
        if (term > all.Term)
        {
            // DotNext ignores every response that arrives after those of a majority.
            all.HigherTermSeen(term);
        }
        else
        {
            Volatile.Write(ref _confirmedRead, Math.Max(ConfirmedRead, read));
            all.CountResponses();
        }
    }
}
