namespace RaftSim.Core.Tests.Server.Releases;

/// <summary>
/// Compares <see cref="ReleaseTranscript"/> with what it gave with release 0.13.0, compiled by the .NET SDK 10.0.401 and run on
/// .NET 10.0.12. Never regenerate these files with a later release: stored logs and older servers depend on them.
/// </summary>
public sealed class LastReleaseJsonTests
{
    [Fact]
    public void Values_have_the_same_bytes_checksums_and_schema_hashes() =>
        Assert.Equal(Recorded("writing"), ReleaseTranscript.Writing());

    [Fact]
    public void Logged_commands_and_snapshots_give_the_same_state() =>
        Assert.Equal(Recorded("reading"), ReleaseTranscript.Reading());

    [Fact]
    public void No_command_is_admitted_that_would_stop_an_older_server() =>
        Assert.Equal(Recorded("admitting"), ReleaseTranscript.Admitting());

    private static string[] Recorded(string name) =>
        File.ReadAllLines(Path.Combine(AppContext.BaseDirectory, "TypedJson", $"{name}.txt"));
}
