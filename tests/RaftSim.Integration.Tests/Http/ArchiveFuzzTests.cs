using System.Buffers.Binary;
using System.Formats.Tar;
using System.Text;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Http;

/// <summary>
/// Gives mutated archives to the code that restores and inspects them. Each layer is mutated inside intact outer ones, because
/// their checksums would stop nearly everything.
/// </summary>
[Deterministic]
[TestGroup(TestGroup.CpuBound)]
public sealed class ArchiveFuzzTests
{
    private const int BlockBytes = 512;

    private static readonly byte[] _archive = Archives.FilesOf(Archives.Stored("access-builtin.tar.gz"))["backup.snap"];
    private static readonly byte[] _meta = Archives.FilesOf(_archive)["meta.json"];
    private static readonly byte[] _state = Archives.FilesOf(_archive)["state.bin"];

    // The multiple refers to the bytes without compression. What the test itself needs to pack them is included.
    private static readonly Fuzz _fuzz = new(BytesPerByte: 100, FixedBytes: 2 << 20) { Count = 1_500 };

    [Fact]
    public void Any_file_gives_a_state_or_a_one_line_error() => _fuzz.Bytes([_archive], Read);

    [Fact]
    public void Any_tar_gives_a_state_or_a_one_line_error() => (_fuzz with { Count = 4_000 }).Bytes(
        [Archives.TarOf(_meta, _state), Archives.TarOf(_meta, _state, format: TarEntryFormat.Pax)],
        tar => Read(Archives.Gzip(WithChecksums(tar))));

    // The same for meta.json.
    [Fact]
    public void Any_description_gives_a_state_or_a_one_line_error() => _fuzz.Json(
        [Encoding.UTF8.GetString(_meta)], meta => Read(Archives.Of(Encoding.UTF8.GetBytes(meta), _state)));

    // The same for state.bin, in which the manifest and each session claim a length.
    [Fact]
    public void Any_state_gives_a_state_or_a_one_line_error() => _fuzz.Bytes([_state], state => Read(Of(state)));

    // The headers of tar that extend the next one claim a size, which reserves nothing.
    [Theory]
    [InlineData('x')]
    [InlineData('g')]
    [InlineData('L')]
    [InlineData('K')]
    public void A_size_in_a_header_reserves_no_memory(char type)
    {
        byte[] tar = Archives.TarOf(_meta, _state);
        tar[156] = (byte)type;
        Encoding.ASCII.GetBytes(Convert.ToString(1 << 30, 8)).CopyTo(tar, 124);
        RequireCheapRefusal(Archives.Gzip(WithChecksums(tar)), 2 << 20);
    }

    [Theory]
    [InlineData(true, 60 << 20)]
    [InlineData(false, 1 << 30)]
    [InlineData(false, int.MaxValue)]
    public void A_length_in_the_state_reserves_no_memory(bool isOfManifest, int length)
    {
        byte[] state = [.. _state];
        const int manifest = ArchiveFormat.HeaderBytes;
        int session = manifest + sizeof(int) + BinaryPrimitives.ReadInt32LittleEndian(state.AsSpan(manifest));
        BinaryPrimitives.WriteInt32LittleEndian(state.AsSpan(isOfManifest ? manifest : session), length);
        RequireCheapRefusal(Of(state), 2 << 20);
    }

    // A small archive that expands to millions of empty ACL records, results or sessions is refused before they are parsed.
    [Theory]
    [InlineData("records")]
    [InlineData("answers")]
    [InlineData("sessions")]
    public void Millions_of_empty_items_are_refused(string what)
    {
        const int manifest = ArchiveFormat.HeaderBytes + sizeof(int);
        int sessions = manifest + BinaryPrimitives.ReadInt32LittleEndian(_state.AsSpan(ArchiveFormat.HeaderBytes));
        byte[] state = what switch
        {
            "records" =>
                [.. _state[..ArchiveFormat.HeaderBytes], .. Sized([.. _state[manifest..sessions], .. Many([0x42, 0])])],
            "answers" => [.. _state[..sessions], .. Sized(Many([0x2A, 0]))],
            _ => [.. _state[..sessions], .. Many(Sized([0x08, 1]))],
        };
        RequireCheapRefusal(Of([.. state, 0, 0, 0, 0]), 20L * state.Length);

        static byte[] Many(byte[] item) => [.. Enumerable.Repeat(item, 1_000_000).SelectMany(static bytes => bytes)];

        static byte[] Sized(byte[] bytes) => [.. BitConverter.GetBytes(bytes.Length), .. bytes];
    }

    private static void RequireCheapRefusal(byte[] archive, long bytesMax)
    {
        long before = GC.GetAllocatedBytesForCurrentThread();
        string? refusal = Read(archive);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, bytesMax);
        Assert.NotNull(refusal);
    }

    private static byte[] Of(byte[] state) => Archives.Of(
        Encoding.ASCII.GetBytes($$"""{"Version":1,"ID":"1","Size":{{state.Length}},"StateMachine":"any"}"""), state);

    // With streams in memory, everything completes on this thread.
    private static string? Read(byte[] archive)
    {
        Task<string?> reading = ReadAsync(archive);
        Assert.True(reading.IsCompleted);
        return reading.GetAwaiter().GetResult();
    }

    private static async Task<string?> ReadAsync(byte[] archive)
    {
        try
        {
            ArchiveMeta meta = await ArchiveFormat.ReadAsync(new MemoryStream(archive), Stream.Null, CancellationToken.None);
            _ = meta.Created;
            return null;
        }
        catch (InvalidDataException e)
        {
            return e.Message;
        }
    }

    // Recomputes the checksum of everything that looks like a header.
    private static byte[] WithChecksums(byte[] corrupt)
    {
        byte[] tar = [.. corrupt];
        for (int at = 0; at + BlockBytes <= tar.Length; at += BlockBytes)
        {
            Span<byte> header = tar.AsSpan(at, BlockBytes);
            if (header[257..].StartsWith("ust"u8))
            {
                header[148..156].Fill((byte)' ');
                int sum = header.ToArray().Sum(static one => one);
                Encoding.ASCII.GetBytes(Convert.ToString(sum, 8).PadLeft(6, '0') + "\0", header[148..]);
            }
        }

        return tar;
    }
}
