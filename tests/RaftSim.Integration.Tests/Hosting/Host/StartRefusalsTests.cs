using System.Net;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests that a server whose settings would lose its data or its address does not start, and writes nothing.</summary>
[Vetted]
public sealed class StartRefusalsTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_server_needs_a_data_directory_unless_it_is_ephemeral(string engine)
    {
        await using ServerHost server = new(new() { Name = "s1", Engine = Engines.Of(engine) });

        await RequireRefusedAsync("DataFolder: must be set", () => server.StartAsync());
    }

    [Theory]
    [InlineData(Engines.Builtin, "", false)]
    [InlineData(Engines.Builtin, "s2.example:4647", false)]
    [InlineData(Engines.DotNext, "", true)]
    public async Task A_server_that_joins_with_a_data_directory_needs_Bind(string engine, string address, bool waits)
    {
        await using ManualCluster servers = new(_directory.Path) { Engine = engine };

        await RequireRefusedAsync("set Bind (--rpc)", () => servers.StartAsync("s1", address: null, options =>
        {
            options.Address = new(address);
            options.WaitToJoin = waits;
            if (!waits)
            {
                options.Join.Add(new($"127.0.0.1:{ChildServer.FreePorts(1)[0]}"));
            }
        }));

        await servers.StartAsync("s1", address: null, static options =>
        {
            options.WaitToJoin = true;
            options.Bind = new(IPAddress.Loopback, 0);
        });
    }

    private async Task RequireRefusedAsync(string reason, Func<Task> start)
    {
        ServerFailedException failure = await Assert.ThrowsAsync<ServerFailedException>(start);

        Assert.Contains(reason, failure.Message, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFileSystemEntries(_directory.Path));
    }
}
