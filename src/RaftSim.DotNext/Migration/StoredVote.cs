using System.Buffers.Binary;
using DotNext.Net.Cluster;

namespace RaftSim.DotNext;

/// <summary>Reads the file <c>state</c> of DotNext's log: a has-voted flag, the vote, and the term.</summary>
internal static class StoredVote
{
    /// <summary>The name of the file.</summary>
    public const string FileName = "state";

    private static readonly int _termOffset = 1 + ClusterMemberId.Size;

    /// <summary>Returns term and vote. Throws <see cref="Runtime.ServerFailedException"/> if the file is corrupt.</summary>
    /// <param name="path">The directory of the log.</param>
    public static HardState Read(string path)
    {
        string file = Path.Combine(path, FileName);
        byte[] bytes = FixedSizeFile.Read(file, _termOffset + sizeof(long));
        if (bytes is [])
        {
            return default;
        }

        long term = BinaryPrimitives.ReadInt64LittleEndian(bytes.AsSpan(_termOffset));
        if (bytes[0] > 1 || term < 0)
        {
            throw Corruption.Of(file, "it has an invalid vote or a negative term");
        }

        return new(new((ulong)term), bytes[0] == 1 ? EngineState.VoteFor(new(bytes.AsSpan(1))) : default);
    }
}
