using System.Buffers.Binary;
using DotNext.Net.Cluster;
using RaftSim.Runtime;
using RaftSim.Storage;

namespace RaftSim.DotNext;

/// <summary>What the engine stores with each batch of the log, besides term and vote. DESIGN.md has the format.</summary>
/// <param name="Members">The member list.</param>
/// <param name="MembersVersion">Its version; see <see cref="MemberStore"/>.</param>
internal readonly record struct EngineState(MemberList Members, long MembersVersion)
{
    private const byte Format = 1;
    private const int CommitOffset = 2;
    private const int VersionOffset = CommitOffset + sizeof(long);
    private const int LengthOffset = VersionOffset + sizeof(long);
    private const int HeaderBytes = LengthOffset + sizeof(int);

    /// <summary>An index that is committed and stored. Later entries may be committed, too.</summary>
    public long Commit { get; init; }

    /// <summary>The initial configuration, which precedes the log; empty if the server does not need it.</summary>
    public ReadOnlyMemory<byte> InitialConfiguration { get; init; }

    /// <summary>Whether the log is incomplete, because DotNext's own files are still being copied into it.</summary>
    public bool IsMigrating { get; init; }

    /// <summary>Returns a vote in the form in which it is stored. DotNext knows a candidate only by a hash of its name.</summary>
    public static ServerId VoteFor(ClusterMemberId member) => new(member.ToString());

    /// <summary>Decodes a state. Throws <see cref="ServerFailedException"/> if it has another format.</summary>
    public static EngineState Decode(byte[] bytes)
    {
        FrameBodyReader reader = new(bytes);
        byte format = reader.Byte();
        if (format != Format)
        {
            throw new ServerFailedException(
                $"the log has an engine state of format {format}, which is not supported (this program supports {Format})");
        }

        bool isMigrating = reader.Byte() != 0;
        long commit = (long)reader.UInt64();
        long version = (long)reader.UInt64();
        MemberList members = MemberList.TryDecode(reader.Bytes(reader.Int32()).ToArray())
            ?? throw new ServerFailedException("the log has an engine state without a valid member list");
        return new(members, version)
        {
            Commit = commit, IsMigrating = isMigrating, InitialConfiguration = reader.Bytes(reader.Remaining).ToArray(),
        };
    }

    /// <summary>Encodes the state for <see cref="LogBatch.EngineState"/>.</summary>
    public byte[] Encode()
    {
        byte[] bytes = new byte[HeaderBytes + Members.Bytes.Length + InitialConfiguration.Length];
        bytes[0] = Format;
        bytes[1] = Convert.ToByte(IsMigrating);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(CommitOffset), Commit);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(VersionOffset), MembersVersion);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(LengthOffset), Members.Bytes.Length);
        Members.Bytes.CopyTo(bytes.AsMemory(HeaderBytes));
        InitialConfiguration.CopyTo(bytes.AsMemory(HeaderBytes + Members.Bytes.Length));
        return bytes;
    }
}
