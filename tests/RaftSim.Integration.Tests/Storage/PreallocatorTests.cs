using Microsoft.Win32.SafeHandles;
using RaftSim.Runtime;
using RaftSim.Storage;

namespace RaftSim.Integration.Tests.Storage;

/// <summary>Tests the two ways in which a file gets its zeros.</summary>
public sealed class PreallocatorTests : IDisposable
{
    private const int Step = 1 << 20;
    private const int Large = Preallocator.LargeWriteBytes;

    private static readonly FileId _log = new("log");

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("raftsim-zeros-");
    private readonly SafeFileHandle _file;

    public PreallocatorTests() =>
        _file = File.OpenHandle(Path.Combine(_directory.FullName, _log.Name), FileMode.CreateNew, FileAccess.ReadWrite);

    public void Dispose()
    {
        _file.Dispose();
        _directory.Delete(recursive: true);
    }

    // Only the writes to the same file since its last step decide. Space that could not be reserved gets real zeros.
    [Theory]
    [InlineData("log", Large, true)]
    [InlineData("log", Large - 1, false)]
    [InlineData("snapshot", 100 * Large, false)]
    public void Space_is_reserved_after_large_writes(string written, int bytes, bool isReserved)
    {
        List<long> reserved = [];
        Preallocator zeros = new() { Reserve = (_, length) => reserved.Add(length) };
        zeros.Extend(_log, _file, Step);
        zeros.RecordWrite(_log, Large - 1);
        zeros.RecordWrite(new(written), bytes + 1);
        zeros.Extend(_log, _file, 2 * Step);
        zeros.RecordWrite(_log, 300);
        zeros.Extend(_log, _file, 3 * Step);

        long[] expected = isReserved ? [2 * Step] : [];
        Assert.Equal(expected, reserved);
        Assert.Equal(3 * Step, RandomAccess.GetLength(_file));
    }

    // Reserved space keeps the contract of a disk: it counts towards the length, reads as zeros, and replaces nothing.
    [Fact]
    public void Reserved_space_reads_as_zeros_after_the_data()
    {
        Preallocator zeros = new();
        byte[] data = [.. Enumerable.Repeat((byte)7, Step + 1)];
        zeros.Extend(_log, _file, data.Length);
        RandomAccess.Write(_file, data, 0);
        zeros.RecordWrite(_log, data.Length);
        zeros.Extend(_log, _file, 2 * Step);
        zeros.Extend(_log, _file, Step);

        byte[] content = new byte[3 * Step];
        Assert.Equal(2 * Step, FileDisk.Read(_file, content, 0));
        Assert.True(content.AsSpan().StartsWith(data));
        Assert.False(content.AsSpan(data.Length).ContainsAnyExcept((byte)0));
    }
}
