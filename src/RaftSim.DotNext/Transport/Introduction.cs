using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace RaftSim.DotNext;

/// <summary>
/// What the client of a connection says about itself. DotNext's requests have only its name, which a clone has, too.
/// </summary>
/// <param name="Disk">The id of the client's data directory.</param>
/// <param name="AddressHash">The hash of the address at which it runs.</param>
/// <param name="AddedAt">The index of its entry in the configuration if that has this address; otherwise 0.</param>
internal sealed record Introduction(DiskId Disk, byte[] AddressHash, LogIndex AddedAt)
{
    /// <summary>The first byte, with which no request of DotNext begins.</summary>
    public const byte Marker = 0xFF;

    /// <summary>The size of an encoded id of a data directory.</summary>
    public const int DiskBytes = 16;

    private const int HashEnd = DiskBytes + SHA256.HashSizeInBytes;

    /// <summary>Returns the introduction of the local server.</summary>
    public static Introduction Of(DiskId disk, Routes routes) =>
        routes.MovedTo.IsNone && routes.Members.Where(route => route.Disk == disk).MaxBy(route => route.AddedAt) is { } own
            ? new(disk, HashOf(own.Address), own.AddedAt)
            : new(disk, HashOf(routes.MovedTo), LogIndex.Zero);

    /// <summary>Reads what follows the <see cref="Marker"/>.</summary>
    public static async Task<Introduction> ReadAsync(Stream stream, CancellationToken token)
    {
        byte[] bytes = new byte[HashEnd + sizeof(ulong)];
        await stream.ReadExactlyAsync(bytes, token).ConfigureAwait(false);
        return new(new(NumberAt(0), NumberAt(sizeof(ulong))), bytes[DiskBytes..HashEnd], new(NumberAt(HashEnd)));

        ulong NumberAt(int offset) => BinaryPrimitives.ReadUInt64LittleEndian(bytes.AsSpan(offset));
    }

    /// <summary>Returns the hash by which a connection names an address.</summary>
    public static byte[] HashOf(ServerAddress address) => SHA256.HashData(Encoding.UTF8.GetBytes(address.Value ?? ""));

    /// <summary>Encodes the id of a data directory.</summary>
    public static byte[] BytesOf(DiskId disk) => [.. BytesOf(disk.High), .. BytesOf(disk.Low)];

    /// <summary>Encodes the introduction, with its <see cref="Marker"/>.</summary>
    public byte[] Encode() => [Marker, .. BytesOf(Disk), .. AddressHash, .. BytesOf(AddedAt.Value)];

    /// <summary>
    /// Returns whether the client may ask for votes: it runs at its effective address, or the routes have no entry for it that is
    /// as new as its own. That is the built-in engine's rule.
    /// </summary>
    public bool MayCampaign(Routes routes)
    {
        Route[] known = [.. routes.Members.Where(route => route.Disk == Disk)];
        return known.Any(route => HashOf(route.Address).SequenceEqual(AddressHash))
            || known.All(route => route.AddedAt < AddedAt);
    }

    private static byte[] BytesOf(ulong number)
    {
        byte[] bytes = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, number);
        return bytes;
    }
}
