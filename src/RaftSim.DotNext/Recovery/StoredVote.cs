using System.Buffers.Binary;
using DotNext.Net.Cluster;

namespace RaftSim.DotNext;

/// <summary>Reads the file <c>state</c> of DotNext's log: a has-voted flag, the vote, and the term.</summary>
internal static class StoredVote
{
    private static readonly ServerId _unknown = new("unknown");

    /// <summary>Returns the term and the vote.</summary>
    /// <param name="path">The directory of the log.</param>
    /// <param name="servers">The known servers by name. The file has only a hash of the name that was voted for.</param>
    public static HardState Read(string path, IReadOnlyDictionary<string, ServerId> servers)
    {
        byte[] bytes = File.ReadAllBytes(Path.Combine(path, "state"));
        int termOffset = 1 + ClusterMemberId.Size;

        // DotNext treats a shorter file as new.
        if (bytes.Length < termOffset + sizeof(long))
        {
            return default;
        }

        Term term = new(BinaryPrimitives.ReadUInt64LittleEndian(bytes.AsSpan(termOffset)));
        if (bytes[0] == 0)
        {
            return new(term, default);
        }

        ClusterMemberId vote = new(bytes.AsSpan(1));
        string? name = servers.Keys.FirstOrDefault(key => ClusterMemberId.FromEndPoint(MemberList.EndPointOf(key)) == vote);
        return new(term, name is null ? _unknown : servers[name]);
    }
}
