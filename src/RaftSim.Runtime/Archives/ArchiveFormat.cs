using System.Buffers.Binary;
using System.IO.Compression;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// The backup file format for the replicated state. It has the same structure as Nomad's: a gzip'd tar of <c>meta.json</c>,
/// <c>state.bin</c> and <c>SHA256SUMS</c>. docs/internals/STORAGE.md describes the format. It is read as a stream, whatever its
/// size, and <see cref="ArchiveWriter"/> writes it.
/// </summary>
internal static class ArchiveFormat
{
    /// <summary>The version of Nomad's structure. Earlier releases refuse any other.</summary>
    public const int Version = 1;

    /// <summary>The format that is written. Format 2 adds <see cref="NomadGuardField"/>, which earlier releases ignore.</summary>
    public const int Format = 2;

    /// <summary>The number of bytes in <c>state.bin</c> before the state itself: magic and version.</summary>
    public const int HeaderBytes = 12;

    public const string MetaName = "meta.json";
    public const string StateName = "state.bin";
    public const string SumsName = "SHA256SUMS";

    private const string ExtraData =
        "there is extra data after its end, such as a second archive: use a file that has only one archive";

    private const int SmallFileBytesMax = 1 << 16;
    private const int StateVersion = 1;
    private const int ChunkBytes = 256 << 10;

    // During a restore, a manifest is in the log, in a growing buffer and in its records, each of which is several objects.
    private const int ManifestCopies = 4;
    private const int RecordHeapBytes = 400;

    // Beyond this size, another thread computes the checksum while the next chunk is read.
    private const int InlineHashBytesMax = 16 << 20;

    // Nomad does not check where a state came from, and one that it cannot read takes its server down permanently. It expects
    // an object in this field of meta.json, so a string makes it reject the archive before it changes anything.
    private const string NomadGuardField = "Configuration";

    private static ReadOnlySpan<byte> Magic => "RTSIMSTA"u8;

    /// <summary>The first bytes of <c>state.bin</c>.</summary>
    public static byte[] Header()
    {
        byte[] header = new byte[HeaderBytes];
        Magic.CopyTo(header);
        BinaryPrimitives.WriteInt32LittleEndian(header.AsSpan(Magic.Length), StateVersion);
        return header;
    }

    /// <summary>Returns the JSON of <c>meta.json</c>.</summary>
    public static string JsonOf(ArchiveMeta meta)
    {
        JsonNode members = JsonSerializer.SerializeToNode(meta, ArchiveJson.Default.ArchiveMeta)!;
        members[NomadGuardField] = "an archive of RaftSim, which Nomad cannot restore";
        return members.ToJsonString();
    }

    /// <summary>Returns a line of <c>SHA256SUMS</c>.</summary>
    public static string ChecksumLine(byte[] sum, string name) => $"{Convert.ToHexStringLower(sum)}  {name}\n";

    /// <summary>
    /// Reads and validates a whole archive. Throws <see cref="InvalidDataException"/> with the reason if it is invalid, and
    /// <see cref="IOException"/> if disk space or memory is insufficient.
    /// </summary>
    /// <param name="archive">The archive.</param>
    /// <param name="copy">Receives a verbatim, still compressed copy of the archive.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    /// <param name="server">
    /// A server that needs disk space for the state, which is checked before the state is read.
    /// </param>
    public static async Task<ArchiveMeta> ReadAsync(
        Stream archive, Stream copy, CancellationToken cancellation, IOperator? server = null)
    {
        using StateValidator state = new();
        ArchiveMeta meta;
        try
        {
            ObservedStream copied = new(archive, chunk =>
            {
                DiskSpace.RequireFreeSpace(copy, chunk.Length);
                return copy.WriteAsync(chunk, cancellation);
            });
            ZeroPaddedStream input = new(copied, ChunkBytes);
            GZipStream gzip = new(input, CompressionMode.Decompress);
            await using (gzip.ConfigureAwait(false))
            {
                meta = await ReadTarAsync(gzip, state, server, cancellation).ConfigureAwait(false);
                Require(await input.SkipPaddingAsync(cancellation).ConfigureAwait(false), ExtraData);
            }
        }
        catch (FormatException e)
        {
            throw new InvalidDataException(e.Message, e);
        }
        catch (Exception e) when (e is InvalidDataException or EndOfStreamException or JsonException)
        {
            throw new InvalidDataException("it is not an archive, or it is corrupt", e);
        }

        ArchiveContents contents = state.Complete();
        RequireMemory(server, contents.ClusterBytes, state.Records);
        return meta with { Contents = contents };
    }

    /// <summary>Returns the decompressed tar stream of an archive. Disposing it leaves the archive open.</summary>
    public static GZipStream Decompress(Stream archive) =>
        new(new BufferedStream(archive, ChunkBytes), CompressionMode.Decompress, leaveOpen: true);

    private static async Task<ArchiveMeta> ReadTarAsync(
        GZipStream gzip, StateValidator state, IOperator? server, CancellationToken cancellation)
    {
        SortedDictionary<string, byte[]> smallFiles = new(StringComparer.Ordinal);
        SortedDictionary<string, byte[]> sums = new(StringComparer.Ordinal);
        TarFiles tar = new(gzip);
        while (await tar.NextAsync(cancellation).ConfigureAwait(false) is var (name, bytes))
        {
            Require(name is StateName or MetaName or SumsName, $"it contains the unknown file {GoText.Quote(name)}");
            Require(!sums.ContainsKey(name), $"it contains {name} twice");
            if (name is StateName)
            {
                RequireSpace(server, bytes);
                sums.Add(name, await ReadStateAsync(tar, bytes, state, cancellation).ConfigureAwait(false));
            }
            else
            {
                Require(bytes <= SmallFileBytesMax, $"{name} has {bytes} bytes: at most {SmallFileBytesMax} are allowed");
                smallFiles.Add(name, new byte[bytes]);
                Memory<byte> content = await tar.ReadAsync(smallFiles[name], cancellation).ConfigureAwait(false);
                sums.Add(name, SHA256.HashData(content.Span));
            }
        }

        // Reads to the end, where the checksum of the whole file is.
        Require(await SkipTarPaddingAsync(gzip, cancellation).ConfigureAwait(false), ExtraData);
        foreach (string needed in (string[])[MetaName, StateName, SumsName])
        {
            Require(sums.ContainsKey(needed), $"{needed} is missing");
        }

        // Nomad writes the lines in either order.
        string metaLine = ChecksumLine(sums[MetaName], MetaName);
        string stateLine = ChecksumLine(sums[StateName], StateName);
        string[] orders = [metaLine + stateLine, stateLine + metaLine];
        Require(orders.Contains(Encoding.ASCII.GetString(smallFiles[SumsName]), StringComparer.Ordinal),
            "the checksums do not match");
        return Check(smallFiles[MetaName], state);
    }

    private static void RequireSpace(IOperator? server, long stateBytes)
    {
        long? freeBytes = DiskSpace.FreeBytes(TemporaryFile.DataDirectoryOf(server));
        if (server is not null && RestoreSpace.Check(server.Name, stateBytes, freeBytes) is { } problem)
        {
            throw new IOException(problem);
        }
    }

    // A server that runs out of memory while it decodes a manifest stops, and does so again when it replays its log.
    private static void RequireMemory(IOperator? server, long manifestBytes, int records)
    {
        long needed = (ManifestCopies * manifestBytes) + ((long)RecordHeapBytes * records);
        long limit = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
        if (server is not null && needed > limit / 2)
        {
            throw new IOException($"its tokens and policies need about {needed >> 20} MiB, which is more than half of the heap "
                + $"limit of {limit >> 20} MiB on {server.Name}: give the servers more memory");
        }
    }

    // Returns the checksum.
    private static async Task<byte[]> ReadStateAsync(
        TarFiles tar, long bytes, StateValidator state, CancellationToken cancellation)
    {
        using IncrementalHash hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        int size = (int)Math.Min(bytes, ChunkBytes);
        byte[] buffer = new byte[size];
        byte[] other = new byte[size];
        Task hashed = Task.CompletedTask;
        try
        {
            while (await tar.ReadAsync(buffer, cancellation).ConfigureAwait(false) is { IsEmpty: false } chunk)
            {
                state.Write(chunk.Span);
                await hashed.ConfigureAwait(false);
                if (state.Length <= InlineHashBytesMax)
                {
                    hash.AppendData(chunk.Span);
                }
                else
                {
                    hashed = Task.Run(() => hash.AppendData(chunk.Span), CancellationToken.None);
                }

                (buffer, other) = (other, buffer);
            }
        }
        finally
        {
            await hashed.ConfigureAwait(false);
        }

        return hash.GetHashAndReset();
    }

    // An intact archive may still belong to another program.
    private static ArchiveMeta Check(byte[] metaJson, StateValidator state)
    {
        ArchiveMeta meta = JsonSerializer.Deserialize(metaJson, ArchiveJson.Default.ArchiveMeta)
            ?? throw new FormatException("meta.json is empty");
        Require(
            state.Header.StartsWith(Magic),
            meta is { ID: not null, StateMachine: null }
                ? "it is a Nomad archive, which RaftSim cannot restore"
                : "state.bin is not the state of a RaftSim cluster");
        int stateVersion = BinaryPrimitives.ReadInt32LittleEndian(state.Header[Magic.Length..]);
        Require(stateVersion == StateVersion, $"state.bin has format {stateVersion}, but this program supports {StateVersion}");
        Require(meta.Version == Version, $"it has version {meta.Version}, but this program supports {Version}");
        Require(meta.Format is >= 1 and <= Format, $"it has format {meta.Format}, but this program supports 1 to {Format}");
        Require(
            meta is { ID: not null, StateMachine: not null } && meta.Size == state.Length,
            "meta.json does not describe state.bin");
        return meta;
    }

    private static void Require(bool condition, string message)
    {
        if (!condition)
        {
            throw new FormatException(message);
        }
    }

    // Returns whether only zeros were left, with which tar fills its last record.
    private static async Task<bool> SkipTarPaddingAsync(Stream tar, CancellationToken cancellation)
    {
        byte[] rest = new byte[SmallFileBytesMax + 1];
        int count = await tar.ReadAtLeastAsync(rest, rest.Length, throwOnEndOfStream: false, cancellation).ConfigureAwait(false);
        return count < rest.Length && !rest.AsSpan().ContainsAnyExcept((byte)0);
    }
}
