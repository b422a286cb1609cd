using Microsoft.Extensions.Logging;
using RaftSim.Integration.Tests.Transport;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests what a server logs about a relative data directory.</summary>
public sealed class DataDirectoryLogTests
{
    // The path must be relative to the current directory, which all tests share.
    [Theory]
    [InlineData("data-", false)]
    [InlineData("~", true)]
    public async Task The_log_has_the_full_path_and_warns_of_a_tilde(string prefix, bool warns)
    {
        string directory = prefix + Path.GetRandomFileName();
        string fullPath = Path.Combine(Environment.CurrentDirectory, directory);
        ListeningLogger log = new();
        using LoggerFactory loggers = new([log.AsProvider()]);
        RaftServerOptions options = new() { Name = "s1", DataFolder = directory };
        try
        {
            await using ServerHost server = new(options, loggers: loggers);
            await server.StartAsync().DefaultTimeout();
        }
        finally
        {
            Directory.Delete(fullPath, recursive: true);
        }

        Assert.EndsWith($"data in {fullPath}", log.Find("listens on"), StringComparison.Ordinal);
        Assert.Equal(warns, log.Find($"Warning: s1: DataFolder \"{directory}\" means {fullPath}, because") is not null);
    }
}
