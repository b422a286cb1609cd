using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Net;
using DotNext.Buffers;
using DotNext.IO;
using DotNext.Net;
using DotNext.Net.Cluster.Consensus.Raft.Membership;

namespace RaftSim.DotNext;

/// <summary>
/// The members of a cluster as DotNext stores and sends them: the count, then their endpoints. An endpoint only holds the name
/// of a member (see <see cref="NamedConfiguration"/>).
/// </summary>
internal sealed class MemberList : IClusterConfiguration<EndPoint>
{
    // An endpoint with a name has this kind, a port, an address family, the length of the name, and the name.
    private const byte NamedKind = 2;
    private const int NameOffset = 13;

    private readonly ImmutableHashSet<EndPoint> _members;

    private MemberList(ImmutableHashSet<EndPoint> members)
    {
        _members = members;
        BufferWriterSlim<byte> writer = new(initialCapacity: 256);
        try
        {
            BinaryPrimitives.WriteInt32LittleEndian(writer.GetSpan(sizeof(int)), members.Count);
            writer.Advance(sizeof(int));
            foreach (EndPoint member in members)
            {
                writer.WriteEndPoint(member);
            }

            Bytes = writer.WrittenSpan.ToArray();
        }
        finally
        {
            writer.Dispose();
        }
    }

    /// <inheritdoc/>
    public IReadOnlySet<EndPoint> Members => _members;

    /// <summary>The names of the members.</summary>
    public IEnumerable<string> Names => _members.Select(NameOf);

    /// <summary>The encoded list.</summary>
    public ReadOnlyMemory<byte> Bytes { get; }

    /// <inheritdoc/>
    public bool IsReusable => true;

    /// <inheritdoc/>
    public long? Length => Bytes.Length;

    /// <summary>Converts a name to an endpoint for DotNext. Only <see cref="StreamConnections"/> can resolve it.</summary>
    public static EndPoint EndPointOf(string name) => new DnsEndPoint(name, 0);

    /// <summary>Returns the name in an endpoint.</summary>
    public static string NameOf(EndPoint endPoint) => ((DnsEndPoint)endPoint).Host;

    /// <summary>Creates a list from member names.</summary>
    public static MemberList Of(IEnumerable<string> names) => new([.. names.Select(EndPointOf)]);

    /// <summary>Decodes a list.</summary>
    public static MemberList Decode(ReadOnlyMemory<byte> bytes)
    {
        SequenceReader reader = new(bytes);
        List<EndPoint> members = [];
        for (int count = reader.ReadLittleEndian<int>(); count > 0; count--)
        {
            members.Add(reader.ReadEndPoint());
        }

        return new([.. members]);
    }

    /// <summary>Decodes a list from a file or a message; <see langword="null"/> if it is not valid.</summary>
    public static MemberList? TryDecode(ReadOnlyMemory<byte> bytes)
    {
        try
        {
            MemberList? list = HasAllNames(bytes.Span) ? Decode(bytes) : null;
            bool isValid = list is { Members.Count: > 0 } && list.Members.All(static member => member is DnsEndPoint);
            return isValid ? list : null;
        }
        catch (Exception e) when (e is IOException or ArgumentException or NotSupportedException or FormatException)
        {
            return null;
        }
    }

    /// <summary>Whether the list contains the name.</summary>
    public bool Contains(string name) => _members.Contains(EndPointOf(name));

    /// <summary>Whether the list contains exactly these names.</summary>
    public bool HasExactly(IEnumerable<string> names) => _members.SetEquals(names.Select(EndPointOf));

    /// <summary>Whether the name is the only member.</summary>
    public bool IsOnly(string name) => _members.Count == 1 && Contains(name);

    /// <inheritdoc/>
    public IClusterConfiguration<EndPoint> Add(EndPoint address) => With(_members.Add(address));

    /// <inheritdoc/>
    public IClusterConfiguration<EndPoint> Remove(EndPoint address) => With(_members.Remove(address));

    /// <inheritdoc/>
    public bool TryGetMemory(out ReadOnlyMemory<byte> memory)
    {
        memory = Bytes;
        return true;
    }

    /// <inheritdoc/>
    public ValueTask WriteToAsync<TWriter>(TWriter writer, CancellationToken token)
        where TWriter : IAsyncBinaryWriter =>
        writer.Invoke(Bytes, token);

    // DotNext allocates the length that a name claims before it reads the name.
    private static bool HasAllNames(ReadOnlySpan<byte> bytes)
    {
        if (!BinaryPrimitives.TryReadInt32LittleEndian(bytes, out int count))
        {
            return false;
        }

        bytes = bytes[sizeof(int)..];
        while (count > 0 && bytes.Length >= NameOffset && bytes[0] == NamedKind)
        {
            uint length = BinaryPrimitives.ReadUInt32LittleEndian(bytes[(NameOffset - sizeof(int))..]);
            if (length > bytes.Length - NameOffset)
            {
                return false;
            }

            bytes = bytes[(NameOffset + (int)length)..];
            count--;
        }

        return count == 0;
    }

    // DotNext compares the references to see whether anything has changed.
    private MemberList With(ImmutableHashSet<EndPoint> members) => members == _members ? this : new(members);
}
