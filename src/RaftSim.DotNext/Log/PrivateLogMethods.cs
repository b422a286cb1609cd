using System.Runtime.CompilerServices;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;

namespace RaftSim.DotNext;

/// <summary>
/// Accessors for the only private DotNext members in use. Its log implements these <see cref="IPersistentState"/> methods
/// explicitly, so C# gives <see cref="GatedLog"/> no way to call the base implementations from its own.
/// </summary>
internal static class PrivateLogMethods
{
    private const string Prefix = "DotNext.Net.Cluster.Consensus.Raft.IPersistentState.";

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = Prefix + nameof(IPersistentState.IncrementTermAsync))]
    public static extern ValueTask<long> IncrementTerm(WriteAheadLog log, ClusterMemberId member, CancellationToken token);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = Prefix + nameof(IPersistentState.UpdateTermAsync))]
    public static extern ValueTask UpdateTerm(WriteAheadLog log, long term, bool resetLastVote, CancellationToken token);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = Prefix + nameof(IPersistentState.UpdateVotedForAsync))]
    public static extern ValueTask UpdateVotedFor(WriteAheadLog log, ClusterMemberId member, CancellationToken token);
}
