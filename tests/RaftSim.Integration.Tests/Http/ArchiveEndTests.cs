using System.Security.Cryptography;
using System.Text;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Tests what may follow an archive in its file.</summary>
[Deterministic]
public sealed class ArchiveEndTests
{
    // The default of GNU tar, and a size that is common on tapes.
    private const int RecordBytes = 10_240;
    private const int TapeBytes = 1 << 20;

    private static readonly Dictionary<string, byte[]> _files =
        Archives.FilesOf(Archives.FilesOf(Archives.Stored("access-builtin.tar.gz"))["backup.snap"]);

    // The format, and the bytes that the state machine adds to the state.
    public static TheoryData<int, int> Kinds => new() { { 1, 0 }, { 2, 0 }, { 1, 600_000 }, { 2, 600_000 } };

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task A_second_archive_is_refused(int format, int bytes)
    {
        byte[] tar = TarOf(format, bytes);
        byte[] first = Archives.Gzip(tar);
        byte[] small = TarOf(format, 0);
        byte[] second = Archives.Gzip(small);
        byte[][] files =
        [
            [.. first, .. second], [.. second, .. first], [.. first, (byte)'\n', .. second], [.. first, 0, .. second],
            [.. first, .. new byte[TapeBytes], .. second], [.. first, .. small], Archives.Gzip([.. tar, .. small]),
            [.. Archives.Gzip(Pad(tar, RecordBytes)), .. second],
        ];

        foreach (byte[] file in files)
        {
            Exception refusal = await Assert.ThrowsAsync<InvalidDataException>(() => ReadAsync(file));
            Assert.Contains("such as a second archive: use a file that has only one", refusal.Message, StringComparison.Ordinal);
        }
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Padding_is_accepted(int format, int bytes)
    {
        byte[] tar = TarOf(format, bytes);
        byte[] padded = Archives.Gzip(Pad(tar, RecordBytes));
        byte[][] files =
        [
            Archives.Gzip(tar), padded, Pad(padded, RecordBytes), Pad(padded, TapeBytes),
            [.. Archives.Gzip(tar[..700]), .. Archives.Gzip(tar[700..])],
        ];

        foreach (byte[] file in files)
        {
            Assert.Equal(_files["state.bin"].Length + bytes, (await ReadAsync(file)).Size);
        }
    }

    private static byte[] TarOf(int format, int bytes)
    {
        IEnumerable<byte> incompressible = Enumerable.Range(0, bytes / SHA256.HashSizeInBytes)
            .SelectMany(static number => SHA256.HashData(BitConverter.GetBytes(number)));
        byte[] state = [.. _files["state.bin"], .. incompressible];
        string meta = $$"""{"Version":1,"Format":{{format}},"ID":"1","Size":{{state.Length}},"StateMachine":"any"}""";
        return Archives.TarOf(Encoding.ASCII.GetBytes(meta), state);
    }

    private static byte[] Pad(byte[] bytes, int unit) => [.. bytes, .. new byte[unit - (bytes.Length % unit)]];

    private static Task<ArchiveMeta> ReadAsync(byte[] file) =>
        ArchiveFormat.ReadAsync(new MemoryStream(file), Stream.Null, CancellationToken.None);
}
