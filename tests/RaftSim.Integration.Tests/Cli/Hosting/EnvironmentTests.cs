using Microsoft.AspNetCore.Builder;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests the effects of a command's environment: variables that .NET itself reads.</summary>
[TestGroup(TestGroup.Bursty)]
public sealed class EnvironmentTests : IDisposable
{
    private static readonly string[] Server =
        ["server", "--name", "s1", "--data-dir", "data", "--http", "127.0.0.1:0", "--rpc", "127.0.0.1:0"];

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task A_directory_is_locked_even_when_dotnet_file_locking_is_disabled()
    {
        await using ChildServer first = Start("DOTNET_SYSTEM_IO_DISABLEFILELOCKING", "1", Server);
        await first.Out.WaitForAsync("s1");

        await using ChildServer second = Start("DOTNET_SYSTEM_IO_DISABLEFILELOCKING", "1", Server);
        Assert.Equal(1, await second.EndAsync());
        Assert.EndsWith("data: is in use by another server\n", second.Error.Text, StringComparison.Ordinal);

        await using ChildServer reader = Start(
            "DOTNET_SYSTEM_IO_DISABLEFILELOCKING", "1", "storage", "verify", "--data-dir", "data");
        Assert.Equal(1, await reader.EndAsync());
        Assert.EndsWith("data: is in use by a running server; stop it first\n", reader.Error.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Loopback_requests_bypass_the_proxy()
    {
        await using WebApplication api = await TestWeb.ServeAsync(new FakeOperator());

        await using ChildServer command = Start(
            "http_proxy", "http://127.0.0.1:1", "operator", "autopilot", "explain", "--address", api.Urls.Single());

        Assert.Equal(0, await command.EndAsync());
        Assert.Equal("", command.Error.Text);
    }

    private ChildServer Start(string variable, string value, params string[] args) => ChildServer.Start(
        _directory.Path, new Dictionary<string, string>(StringComparer.Ordinal) { [variable] = value }, args);
}
