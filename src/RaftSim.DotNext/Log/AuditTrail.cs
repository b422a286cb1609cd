using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using DotNext.IO;
using DotNext.IO.Log;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;
using RaftSim.Raft;
using DotNextLog = DotNext.Net.Cluster.Consensus.Raft.StateMachine.WriteAheadLog;

namespace RaftSim.DotNext;

/// <summary>Implements what DotNext expects of its log on a <see cref="NodeLog"/>. DESIGN.md has that contract.</summary>
/// <remarks>
/// <see cref="IPersistentState.ConfigurationStorage"/> has an internal setter, which only a class of DotNext can implement. So
/// this one inherits that property from DotNext's log, and implements every other member again. It runs no constructor, because
/// that of the base class would create files and start tasks. It owns nothing, and must not be disposed.
/// </remarks>
internal sealed class AuditTrail : DotNextLog, IPersistentState
{
    private static readonly AsyncLocal<MemberReplicator?> _replicator = new();

    private DotNextNode _node = null!;

    // The term of the last campaign that is durable, and began with all committed member lists in use.
    private long _eligibleTerm;

    // Whether the next commit index comes from a leader's message. DotNext's last round may still call while the node stores a
    // higher term or stops, so neither the term nor the node's state can tell.
    private volatile bool _follows;
    private volatile bool _isStoringOwnVote;

    private AuditTrail()
        : base(null!, null!)
    {
    }

    long IPersistentState.Term => Log.Term;

    // DotNext refuses a pre-vote from a higher version. A candidate asks for votes only when its own is durable, and a server
    // that got its pre-vote until then would split the vote.
    int IPersistentState.Version => _isStoringOwnVote ? -1 : 0;

    bool IAuditTrail.IsLogEntryLengthAlwaysPresented => true;

    long IAuditTrail.LastEntryIndex => Log.LastEntryIndex;

    long IAuditTrail.LastCommittedEntryIndex => Log.LastCommittedEntryIndex;

    private NodeLog Log => _node.Log;

    /// <summary>Creates the log of a node.</summary>
    public static IPersistentState Of(DotNextNode node)
    {
        var trail = (AuditTrail)RuntimeHelpers.GetUninitializedObject(typeof(AuditTrail));
        trail._node = node;
        return trail;
    }

    /// <summary>
    /// Sets the replicator for the task that this thread starts next. DotNext starts one task for each member, and its calls do
    /// not name the member.
    /// </summary>
    public static void ReplicateThrough(MemberReplicator replicator) => _replicator.Value = replicator;

    Task IAuditTrail.InitializeAsync(CancellationToken token) => Task.CompletedTask;

    // A candidate waits for all responses, so a server that could not store its vote refuses at once.
    bool IPersistentState.IsVotedFor(in ClusterMemberId id) =>
        !_node.IsDiskStalled && (Log.Vote.IsNone || Log.Vote == EngineState.VoteFor(id));

    // A campaign begins. DotNext takes a committed member list into use on another thread. Without the check:
    // LostWriteTests.A_candidate_uses_old_members_until_it_applies_new_ones.
    async ValueTask<long> IPersistentState.IncrementTermAsync(ClusterMemberId member, CancellationToken token)
    {
        long term = Log.Term + 1;
        _follows = false;
        bool isEligible = _node.UsesStoredMembers;
        _isStoringOwnVote = true;
        Log.SetHardState(term, EngineState.VoteFor(member));

        // Cancelled when the node stops. DotNext would log an exception as critical, so the campaign goes on, but cannot win.
        // DotNext cancels its own token only after a pending change of members, which waits for this call.
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(token, _node.Stopping);
        Task durable = Log.WhenDurableAsync(0, stopping.Token).AsTask();
        await durable.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _isStoringOwnVote = false;
        if (isEligible && durable.IsCompletedSuccessfully)
        {
            Volatile.Write(ref _eligibleTerm, term);
        }

        return term;
    }

    // The term need not be durable before the vote or the acknowledgement that follows.
    ValueTask IPersistentState.UpdateTermAsync(long term, bool resetLastVote, CancellationToken token)
    {
        Log.DeferNextWrite();
        MemberAdvertisement.PrepareForTerm(_node, term);
        Log.SetHardState(term, resetLastVote ? default : Log.Vote);
        return ValueTask.CompletedTask;
    }

    ValueTask IPersistentState.UpdateVotedForAsync(ClusterMemberId member, CancellationToken token)
    {
        Log.SetHardState(Log.Term, EngineState.VoteFor(member));
        return Log.WhenDurableAsync(0, token);
    }

    // Handles AppendEntries on a follower. A message that is cut off changes nothing. DotNext's own log does not wait for the
    // disk here: LostWriteTests.A_follower_acknowledges_before_it_syncs.
    async ValueTask IAuditTrail<IRaftLogEntry>.AppendAsync<TEntry>(
        ILogEntryProducer<TEntry> entries, long startIndex, bool skipCommitted, CancellationToken token)
    {
        _follows = true;
        _node.OnLeaderContact();
        List<LogEntry> received = [];
        for (LogIndex index = new((ulong)startIndex); await entries.MoveNextAsync().ConfigureAwait(false); index = index.Next)
        {
            TEntry entry = entries.Current;
            byte[] payload = await entry.ToByteArrayAsync(token: token).ConfigureAwait(false);
            received.Add(new(index, new((ulong)entry.Term), EntryKinds.KindOf(entry.CommandId), payload));
        }

        Log.AppendAsFollower(CollectionsMarshal.AsSpan(received));
        await Log.WhenDurableAsync(startIndex + received.Count - 1, token).ConfigureAwait(false);
    }

    // Handles InstallSnapshot on a follower.
    ValueTask IAuditTrail<IRaftLogEntry>.AppendAsync<TEntry>(TEntry entry, long startIndex, CancellationToken token)
    {
        _node.OnLeaderContact();
        return Log.InstallAsync(new(new((ulong)startIndex), new((ulong)entry.Term)), token);
    }

    // The winner of an election appends the empty entry that begins its term.
    ValueTask<long> IAuditTrail<IRaftLogEntry>.AppendAsync<TEntry>(TEntry entry, CancellationToken token)
    {
        if (entry.Term != Volatile.Read(ref _eligibleTerm))
        {
            // DotNext would remain a candidate forever. The StandbyController makes it a follower again.
            _ = _node.SetStandByAsync(true);
            return ValueTask.FromException<long>(new NotLeaderException());
        }

        Log.RecordElection(entry.Term);
        LogIndex index = Log.AppendAsLeader(new((ulong)entry.Term), EntryKind.Noop, default(Proposal));
        return index == LogIndex.Zero ? ValueTask.FromException<long>(new NotLeaderException()) : new((long)index.Value);
    }

    // The index from a leader's round is not safe to commit. Its replicators commit instead, as the responses arrive.
    // Without that: LostWriteTests.A_round_with_a_snapshot_commits_without_a_majority.
    ValueTask<long> IAuditTrail.CommitAsync(long endIndex, CancellationToken token)
    {
        long before = Log.LastCommittedEntryIndex;
        if (_follows)
        {
            Log.CommitAsFollower(endIndex);
        }

        return new(Log.LastCommittedEntryIndex - before);
    }

    ValueTask IAuditTrail.WaitForApplyAsync(long index, CancellationToken token) => Log.WhenCommittedAsync(index, token);

    ValueTask IAuditTrail.WaitForApplyAsync(CancellationToken token) =>
        Log.WhenCommittedAsync(Log.LastCommittedEntryIndex + 1, token);

    // A leader replicates to a member inside a read, whose result is the member's response. All other reads are for one term.
    ValueTask<TResult> IAuditTrail<IRaftLogEntry>.ReadAsync<TResult>(
        ILogEntryConsumer<IRaftLogEntry, TResult> reader, long startIndex, long endIndex, CancellationToken token)
    {
        if (reader is ILogEntryConsumer<IRaftLogEntry, Result<ReplicationStatus>> client)
        {
            // TResult is Result<ReplicationStatus> here.
            Task<Result<ReplicationStatus>> response = _replicator.Value!.ReplicateAsync(client, startIndex, token);
            return new((Task<TResult>)(object)response);
        }

        Invariant.Require(startIndex == endIndex && reader.LogEntryMetadataOnly, "DotNext must read only the term of one entry");
        return reader.ReadAsync<EmptyLogEntry, EmptyLogEntry[]>([new() { Term = Log.TermAt(startIndex) }], null, token);
    }
}
