using System.Net;
using DotNext.IO;
using DotNext.Net.Cluster.Consensus.Raft.Membership;
using RaftSim.DotNext;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>A member list that shows when DotNext has taken it from its queue of changes.</summary>
internal sealed class ObservedMemberList(MemberList list) : IClusterConfiguration<EndPoint>
{
    private readonly TaskCompletionSource _taken = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task Taken => _taken.Task;

    public IReadOnlySet<EndPoint> Members
    {
        get
        {
            _taken.TrySetResult();
            return list.Members;
        }
    }

    public bool IsReusable => true;

    public long? Length => list.Length;

    public IClusterConfiguration<EndPoint> Add(EndPoint address) => list.Add(address);

    public IClusterConfiguration<EndPoint> Remove(EndPoint address) => list.Remove(address);

    public ValueTask WriteToAsync<TWriter>(TWriter writer, CancellationToken token)
        where TWriter : IAsyncBinaryWriter =>
        list.WriteToAsync(writer, token);
}
