using System.Buffers.Binary;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>Scripts that begin when three servers of a <see cref="DiscoveryCluster"/> have formed a cluster.</summary>
public abstract class FormedClusterTests
{
    private protected const int Leader = 0;

    private protected static int[] Members => [0, 1, 2];

    private protected static Duration Soon => DiscoveryCluster.Soon;

    private protected DiscoveryCluster Cluster { get; private set; } = null!;

    private protected SimWorld World => Cluster.World;

    private protected int Follower { get; private set; }

    /// <summary>The leader or a follower.</summary>
    private protected int Asked { get; private set; }

    private protected static SavedPartReply WithManifest(SavedPartReply saved, Func<SnapshotManifest, SnapshotManifest> change)
    {
        int length = BinaryPrimitives.ReadInt32LittleEndian(saved.Content.Span);
        byte[] manifest = SnapshotMap.Encode(change(SnapshotMap.Decode(saved.Content.Slice(sizeof(int), length))));
        byte[] content = [.. new byte[sizeof(int)], .. manifest, .. saved.Content.Span[(sizeof(int) + length)..]];
        BinaryPrimitives.WriteInt32LittleEndian(content, manifest.Length);
        return saved with { Content = content };
    }

    /// <summary>Creates the world, in which all servers are down.</summary>
    private protected void CreateWorld(ulong seed) => Cluster = new(seed);

    private protected void Form(ulong seed)
    {
        CreateWorld(seed);
        new Founders(Cluster, Members).Form();
        World.RunFor(Cluster.Interval * 2);
        Cluster.Idle();
        Follower = Cluster.AnyOf([1, 2]);
        Asked = Cluster.AnyOf(Members);
    }
}
