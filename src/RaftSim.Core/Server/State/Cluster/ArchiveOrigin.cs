using RaftSim.Raft;
using RaftSim.Wire;

namespace RaftSim.Server;

/// <summary>Tells whether an archive comes from this cluster.</summary>
internal static class ArchiveOrigin
{
    /// <summary>Whether the archive has this cluster's id. One of 0.14.0 or earlier must share a member instead.</summary>
    public static bool IsOwn(SnapshotManifest saved, ClusterId cluster, Configuration current) =>
        saved.Cluster.IsNone ? SharesMember(saved, current) : saved.Cluster == cluster;

    /// <summary>Whether a server of the archive's configuration is still a member, with the same data directory.</summary>
    public static bool SharesMember(SnapshotManifest saved, Configuration current)
    {
        try
        {
            return WireCodec.Configurations.Decode(saved.Configuration).Servers.ToArray()
                .Any(server => current.TryFind(server.Id, out ConfiguredServer member) && member.Disk == server.Disk);
        }
        catch (InvariantException)
        {
            return false;
        }
    }
}
