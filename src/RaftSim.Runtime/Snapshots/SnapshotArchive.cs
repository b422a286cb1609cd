using System.Buffers.Binary;
using System.Formats.Tar;
using System.IO.Compression;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// The file in which operators keep the replicated state, with the same structure as Nomad's: a gzip'd tar of
/// <c>meta.json</c>, <c>state.bin</c> and <c>SHA256SUMS</c>. docs/STORAGE.md describes the format. It is read as a
/// stream, whatever its size.
/// </summary>
internal static class SnapshotArchive
{
    /// <summary>The version of Nomad's structure. Earlier releases refuse any other.</summary>
    public const int Version = 1;

    /// <summary>The format that is written. Format 2 adds <see cref="StopsNomad"/>, which earlier releases ignore.</summary>
    public const int Format = 2;

    /// <summary>The number of bytes in <c>state.bin</c> before the state itself: magic and version.</summary>
    public const int HeadBytes = 12;

    private const string MetaName = "meta.json";
    private const string StateName = "state.bin";
    private const string SumsName = "SHA256SUMS";
    private const int SmallBytesMax = 1 << 16;
    private const int StateVersion = 1;

    // Nomad does not check the origin of a state, and one that it cannot read ends its server for good. It expects an
    // object in this member of meta.json, so a text makes it refuse the archive before it changes anything.
    private const string StopsNomad = "Configuration";

    private static ReadOnlySpan<byte> Magic => "RTSIMSTA"u8;

    /// <summary>The first bytes of <c>state.bin</c>.</summary>
    public static byte[] Head()
    {
        byte[] head = new byte[HeadBytes];
        Magic.CopyTo(head);
        BinaryPrimitives.WriteInt32LittleEndian(head.AsSpan(Magic.Length), StateVersion);
        return head;
    }

    /// <summary>Writes an archive. <paramref name="state"/> is all of <c>state.bin</c>, from its beginning.</summary>
    public static async Task WriteAsync(ArchiveMeta meta, Stream state, Stream archive, CancellationToken cancellation)
    {
        JsonNode members = JsonSerializer.SerializeToNode(meta, ArchiveJson.Default.ArchiveMeta)!;
        members[StopsNomad] = "an archive of RaftSim, which Nomad cannot restore";
        byte[] metaJson = Encoding.UTF8.GetBytes(members.ToJsonString());
        state.Position = 0;
        byte[] stateSum = await SHA256.HashDataAsync(state, cancellation).ConfigureAwait(false);
        byte[] sums = Encoding.ASCII.GetBytes(
            Line(SHA256.HashData(metaJson), MetaName) + Line(stateSum, StateName));
        state.Position = 0;
        GZipStream gzip = new(archive, CompressionLevel.Fastest, leaveOpen: true);
        await using (gzip.ConfigureAwait(false))
        {
            TarWriter tar = new(gzip, TarEntryFormat.Ustar, leaveOpen: true);
            await using (tar.ConfigureAwait(false))
            {
                await AddAsync(tar, MetaName, new MemoryStream(metaJson), cancellation).ConfigureAwait(false);
                await AddAsync(tar, StateName, state, cancellation).ConfigureAwait(false);
                await AddAsync(tar, SumsName, new MemoryStream(sums), cancellation).ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Reads an archive to its end, checks everything, and writes <c>state.bin</c> to <paramref name="state"/>. Throws
    /// <see cref="InvalidDataException"/> with the rule that it breaks.
    /// </summary>
    public static async Task<ArchiveMeta> ReadAsync(Stream archive, Stream state, CancellationToken cancellation)
    {
        try
        {
            GZipStream gzip = new(archive, CompressionMode.Decompress, leaveOpen: true);
            await using (gzip.ConfigureAwait(false))
            {
                return await ReadTarAsync(gzip, state, cancellation).ConfigureAwait(false);
            }
        }
        catch (FormatException e)
        {
            throw new InvalidDataException(e.Message, e);
        }
        catch (Exception e) when (e is InvalidDataException or EndOfStreamException or JsonException)
        {
            throw new InvalidDataException("it is not an archive, or it is damaged", e);
        }
    }

    private static async Task<ArchiveMeta> ReadTarAsync(GZipStream gzip, Stream state, CancellationToken cancellation)
    {
        SortedDictionary<string, byte[]> small = new(StringComparer.Ordinal);
        SortedDictionary<string, byte[]> sums = new(StringComparer.Ordinal);
        TarFiles tar = new(gzip);
        while (await tar.NextAsync(cancellation).ConfigureAwait(false) is var (name, bytes))
        {
            bool isState = name is StateName;
            Require(isState || name is MetaName or SumsName, $"it contains the unknown file {GoText.Quote(name)}");
            Require(!sums.ContainsKey(name), $"it contains {name} twice");
            long bytesMax = isState ? Limits.RestoreBytesMax : SmallBytesMax;
            Require(bytes <= bytesMax, $"{name} has {bytes} bytes: at most {bytesMax} are allowed");
            Stream target = isState ? state : new MemoryStream();
            using IncrementalHash hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
            await tar.ReadAsync(
                bytes,
                part =>
                {
                    hash.AppendData(part.Span);
                    return target.WriteAsync(part, cancellation);
                },
                cancellation).ConfigureAwait(false);
            sums.Add(name, hash.GetHashAndReset());
            if (target is MemoryStream content && !isState)
            {
                small.Add(name, content.ToArray());
            }
        }

        // Reads to the end, where the checksum of the whole file is.
        Require(await CountRestAsync(gzip, cancellation).ConfigureAwait(false) <= SmallBytesMax,
            "there is extra data after its end");
        foreach (string needed in (string[])[MetaName, StateName, SumsName])
        {
            Require(sums.ContainsKey(needed), $"{needed} is missing");
        }

        // Nomad writes the lines in either order.
        (string ofMeta, string ofState) = (Line(sums[MetaName], MetaName), Line(sums[StateName], StateName));
        string[] orders = [ofMeta + ofState, ofState + ofMeta];
        Require(orders.Contains(Encoding.ASCII.GetString(small[SumsName]), StringComparer.Ordinal), "the checksums do not match");
        return await CheckAsync(small[MetaName], state, cancellation).ConfigureAwait(false);
    }

    // An intact archive may still belong to another program.
    private static async Task<ArchiveMeta> CheckAsync(byte[] metaJson, Stream state, CancellationToken cancellation)
    {
        byte[] head = new byte[HeadBytes];
        state.Position = 0;
        int read = await state.ReadAtLeastAsync(head, HeadBytes, throwOnEndOfStream: false, cancellation).ConfigureAwait(false);
        ArchiveMeta meta = JsonSerializer.Deserialize(metaJson, ArchiveJson.Default.ArchiveMeta)
            ?? throw new FormatException("meta.json is empty");
        Require(
            read == HeadBytes && head.AsSpan().StartsWith(Magic),
            meta is { ID: not null, StateMachine: null }
                ? "it is a Nomad archive, which RaftSim cannot restore"
                : "state.bin is not the state of a RaftSim cluster");
        int stateVersion = BinaryPrimitives.ReadInt32LittleEndian(head.AsSpan(Magic.Length));
        Require(stateVersion == StateVersion, $"state.bin has format {stateVersion}, but this program supports {StateVersion}");
        Require(meta.Version == Version, $"it has version {meta.Version}, but this program supports {Version}");
        Require(meta.Format is >= 1 and <= Format, $"it has format {meta.Format}, but this program supports 1 to {Format}");
        Require(
            meta is { ID: not null, StateMachine: not null } && meta.Size == state.Length,
            "meta.json does not describe state.bin");
        return meta;
    }

    private static void Require(bool holds, string rule)
    {
        if (!holds)
        {
            throw new FormatException(rule);
        }
    }

    private static string Line(byte[] sum, string name) => $"{Convert.ToHexStringLower(sum)}  {name}\n";

    private static async Task AddAsync(TarWriter tar, string name, Stream data, CancellationToken cancellation)
    {
        UstarTarEntry entry = new(TarEntryType.RegularFile, name)
        {
            DataStream = data,
            Mode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
        };
        await tar.WriteEntryAsync(entry, cancellation).ConfigureAwait(false);
    }

    private static async Task<long> CountRestAsync(Stream source, CancellationToken cancellation)
    {
        byte[] buffer = new byte[SmallBytesMax];
        long count = 0;
        int read = -1;
        while (read != 0 && count <= SmallBytesMax)
        {
            read = await source.ReadAsync(buffer, cancellation).ConfigureAwait(false);
            count += read;
        }

        return count;
    }
}
