using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using DotNext.IO.Log;
using DotNext.Net.Cluster.Consensus.Raft;
using RaftSim.DotNext;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>A member whose responses the test gives. It never responds to a probe. Server 1 is the leader itself.</summary>
[SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives from it")]
internal class StubMember : DispatchProxy, ILogEntryConsumer<IRaftLogEntry, Result<ReplicationStatus>>
{
    private int _number;
    private MemberReplicator _replicator = null!;
    private TaskCompletionSource<Result<ReplicationStatus>> _response = new();
    private Task _request = Task.CompletedTask;

    /// <summary>Makes a host the leader of three members.</summary>
    public static (MemberReplicators All, StubMember Second, StubMember Third) Follow(EngineHost leader, long term)
    {
        leader.Lead(term);
        IRaftClusterMember[] members = [.. Enumerable.Range(1, 3).Select(static _ => Create<IRaftClusterMember, StubMember>())];
        MemberReplicators all = new(leader.Log, term, leader.Options, static () => default)
        {
            Members = () => members, RequestReplicationRound = () => { }, Wake = () => { }, HigherTermSeen = _ => { },
            Fail = leader.Services.Fail,
            HasLoggedMembers = () => true,
        };
        foreach ((int index, StubMember member) in members.Cast<StubMember>().Index())
        {
            member._number = index + 1;
            member._replicator = all.Add(members[index]);
        }

        return (all, (StubMember)members[1], (StubMember)members[2]);
    }

    /// <summary>Begins the member's next round, with the entries from an index on.</summary>
    public Task SendAsync(long from = 1)
    {
        _response = new();
        return _request = _replicator.ReplicateAsync(this, from, CancellationToken.None).DefaultTimeout();
    }

    public Task RespondAsync(long term)
    {
        _response.SetResult(new() { Term = term, Value = new() { Result = HeartbeatResult.Replicated, LastIndex = 0 } });
        return _request;
    }

    public Task TimeOutAsync() => _response.TrySetCanceled() ? _request : throw new InvalidOperationException("no request");

    ValueTask<Result<ReplicationStatus>> ILogEntryConsumer<IRaftLogEntry, Result<ReplicationStatus>>.ReadAsync<TEntry, TList>(
        TList entries, long? snapshotIndex, CancellationToken token) => new(_response.Task.WaitAsync(token));

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => targetMethod?.Name switch
    {
        "get_EndPoint" => MemberList.EndPointOf(EngineHost.NameOf(_number)),
        "get_IsRemote" => _number != 1,
        _ => new TaskCompletionSource<Result<ReplicationStatus>>().Task,
    };
}
