using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests what a server tells its operator about files that it cannot read.</summary>
public sealed class CorruptFilesTests : IDisposable
{
    private const int VersionOffset = 8;
    private const int IdentityOffset = 40;

    private readonly TempDirectory _directory = new();

    private string Data => Path.Combine(_directory.Path, "s1");

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(Engines.Builtin, "log-*.seg")]
    [InlineData(Engines.DotNext, "log-*.seg")]
    [InlineData(Engines.Builtin, "*.snap")]
    [InlineData(Engines.DotNext, "*.snap")]
    public async Task Corruption_is_reported_with_the_directory_and_a_remedy(string engine, string files)
    {
        string error = await StartWithFlippedByteAsync(engine, files, IdentityOffset);

        Assert.Contains($"data directory {Data} is corrupt: ", error, StringComparison.Ordinal);
        Assert.Matches("offset 0: the checksum.*start the stopped voters.*raftsim help unusable-data", error);
    }

    [Theory]
    [InlineData("log-*.seg")]
    [InlineData("*.snap")]
    public async Task A_file_of_another_release_is_not_called_corrupt(string files) => Assert.Matches(
        @"^\S+, offset 0: format version \d+ is not supported \(this program supports 2\)$",
        await StartWithFlippedByteAsync(Engines.Builtin, files, VersionOffset));

    private async Task<string> StartWithFlippedByteAsync(string engine, string files, int offset)
    {
        await Archives.ExtractStoredAsync($"release-0.9.0-{engine}.tar.gz", _directory.Path);
        string own = engine is Engines.DotNext ? Path.Combine(Data, EngineMarker.ServerDirectory) : Data;
        StoredDirectory.Flip(own, Directory.GetFiles(own, files).Order(StringComparer.Ordinal).First(), offset);

        ServerFailedException failure = await Assert.ThrowsAsync<ServerFailedException>(
            () => TestBed.StartAsync(1, _directory.Path, stateMachine: static _ => new VariableStore(), engine: engine));
        return failure.Message;
    }
}
