using System.Buffers.Binary;
using DotNext.Net.Cluster;

namespace RaftSim.DotNext;

/// <summary>Reads the file <c>state</c> of DotNext's log: a has-voted flag, the vote, and the term.</summary>
internal static class StoredVote
{
    /// <summary>The name of the file.</summary>
    public const string FileName = "state";

    private static readonly ServerId _unknown = new("unknown");
    private static readonly int _termOffset = 1 + ClusterMemberId.Size;

    /// <summary>Returns the term. Throws <see cref="Runtime.ServerFailedException"/> if the file is corrupt.</summary>
    /// <param name="path">The directory of the log.</param>
    public static Term ReadTerm(string path) => TermOf(ReadBytes(path));

    /// <summary>Returns the term and the vote.</summary>
    /// <param name="path">The directory of the log.</param>
    /// <param name="servers">The known servers by name. The file has only a hash of the name that was voted for.</param>
    public static HardState Read(string path, IReadOnlyDictionary<string, ServerId> servers)
    {
        byte[] bytes = ReadBytes(path);
        Term term = TermOf(bytes);
        if (bytes is [] or [0, ..])
        {
            return new(term, default);
        }

        ClusterMemberId vote = new(bytes.AsSpan(1));
        string? name = servers.Keys.FirstOrDefault(key => ClusterMemberId.FromEndPoint(MemberList.EndPointOf(key)) == vote);
        return new(term, name is null ? _unknown : servers[name]);
    }

    private static byte[] ReadBytes(string path)
    {
        string file = Path.Combine(path, FileName);
        byte[] bytes = FixedSizeFile.Read(file, _termOffset + sizeof(long));
        return bytes is [] or [0 or 1, ..] && TermOf(bytes).Value <= long.MaxValue
            ? bytes
            : throw Corruption.Of(file, "it has an invalid vote or a negative term");
    }

    private static Term TermOf(byte[] bytes) =>
        bytes is [] ? Term.Zero : new(BinaryPrimitives.ReadUInt64LittleEndian(bytes.AsSpan(_termOffset)));
}
