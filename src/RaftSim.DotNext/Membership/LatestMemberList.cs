using System.Net;
using DotNext.IO;
using DotNext.Net.Cluster.Consensus.Raft.Membership;

namespace RaftSim.DotNext;

/// <summary>
/// The member list that is stored at the moment when DotNext takes this from its queue of changes. If the queue held the lists
/// themselves, a node whose members equal the stored ones could still change to an older list, in the middle of a campaign.
/// </summary>
internal sealed class LatestMemberList(MemberStore store) : IClusterConfiguration<EndPoint>
{
    /// <inheritdoc/>
    public IReadOnlySet<EndPoint> Members => List.Members;

    /// <inheritdoc/>
    public bool IsReusable => true;

    /// <inheritdoc/>
    public long? Length => List.Length;

    private MemberList List => field ??= store.List;

    /// <inheritdoc/>
    public IClusterConfiguration<EndPoint> Add(EndPoint address) => List.Add(address);

    /// <inheritdoc/>
    public IClusterConfiguration<EndPoint> Remove(EndPoint address) => List.Remove(address);

    /// <inheritdoc/>
    public ValueTask WriteToAsync<TWriter>(TWriter writer, CancellationToken token)
        where TWriter : IAsyncBinaryWriter =>
        List.WriteToAsync(writer, token);
}
