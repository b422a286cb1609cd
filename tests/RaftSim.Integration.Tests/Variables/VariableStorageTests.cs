using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Variables;

/// <summary>Tests the tools on a data directory with variables, and variables on the directory of another program.</summary>
public sealed class VariableStorageTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("--entries=1..40")]
    [InlineData("--entries=1..40", "--json")]
    public async Task Commands_are_listed_without_secrets(params string[] options)
    {
        await Archives.ExtractStoredAsync("variables-builtin.tar.gz", _directory.Path);
        await InProcess.EndAsync(0, _directory.Path, null, "storage", "verify", "--data-dir", "s1");
        (string text, _) =
            await InProcess.EndAsync(0, _directory.Path, null, ["storage", "inspect", "--data-dir=s1", .. options]);
        string[] shown =
        [
            "writes variable app/db;", "locks variable locks/job with a TTL of 24h0m0s;", "deletes variable app/gone;",
            "writes variable app/late if its ModifyIndex is 0;", "renews the lock of variable locks/job;",
        ];
        AssertEach(shown, line => Assert.Contains(line, text, StringComparison.Ordinal));
        Assert.DoesNotMatch("admin|nter2|stored-lock", text);
    }

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    public async Task Commands_of_another_program_are_reported(string engine)
    {
        await WriteAsync(engine, snapshotEntries: 1_000);
        await using ServerHost server = Open(engine, new VariableStore(), snapshotEntries: 1_000);
        await server.StartAsync().DefaultTimeout();
        ReportedEvent refusal = await Wait.ForEventAsync(static one => one.Event.Kind == ServerEventKind.Refused);
        Assert.StartsWith("the log has commands that are not for variables", refusal.Event.Text, StringComparison.Ordinal);
        await using ApiServer api = await ApiServer.StartAsync(server);
        Assert.Equal("[]", (await api.SendAsync("GET", "/v1/vars")).Text.Trim());
    }

    // raftsim stops at the commands of another program instead of dropping them, and that program still finds its state.
    [Theory]
    [ClassData(typeof(DefaultEngine))]
    public async Task The_command_refuses_the_log_of_another_program(string engine)
    {
        await WriteAsync(engine, snapshotEntries: 1_000);

        (_, string error) = await InProcess.EndAsync(1, _directory.Path, null, [
            .. "server --name s1 --data-dir . --http 127.0.0.1:0 --rpc 127.0.0.1:0 --engine".Split(' '), engine]);

        Assert.Contains("error: the log has commands that are not for variables", error, StringComparison.Ordinal);
        await using ServerHost owner = Open(engine, new ForeignMachine(), snapshotEntries: 1_000);
        await owner.StartAsync().DefaultTimeout();
        Assert.Equal(9, BitConverter.ToInt64((await new RaftClient(owner).ApplyAsync(VersionedMachine.Add)).Span));
    }

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    public async Task The_state_of_another_program_is_refused_and_kept(string engine)
    {
        await WriteAsync(engine, snapshotEntries: 4);
        await using (ServerHost server = Open(engine, new VariableStore(), snapshotEntries: 4))
        {
            Exception failure = await Assert.ThrowsAnyAsync<Exception>(() => server.StartAsync().DefaultTimeout());
            Assert.Contains("the saved variables are", failure.Message, StringComparison.Ordinal);
        }

        await using ServerHost owner = Open(engine, new ForeignMachine(), snapshotEntries: 4);
        await owner.StartAsync().DefaultTimeout();
        Assert.Equal(9, BitConverter.ToInt64((await new RaftClient(owner).ApplyAsync(VersionedMachine.Add)).Span));
    }

    // Writes eight commands, and waits for a snapshot if one is due.
    private async Task WriteAsync(string engine, ulong snapshotEntries)
    {
        ServerHost.InitCluster(_directory.Path);
        await using ServerHost server = Open(engine, new ForeignMachine(), snapshotEntries);
        await server.StartAsync().DefaultTimeout();
        for (int i = 0; i < 8; i++)
        {
            await new RaftClient(server).ApplyAsync(VersionedMachine.Add).DefaultTimeout();
        }

        if (snapshotEntries < 8)
        {
            await Wait.ForEventAsync(
                static one => one.Event.Code is { Action: EventAction.TakeSnapshot, Phase: EventPhase.Done });
        }
    }

    private ServerHost Open(string engine, IStateMachine machine, ulong snapshotEntries) => TestBed.Single(machine, options =>
    {
        options.DataFolder = _directory.Path;
        options.Engine = Engines.Of(engine);
        options.SnapshotEntries = snapshotEntries;
        options.RpcHoldTimeout = options.RequestTimeout = Wait.Timeout;
    });

    private sealed class ForeignMachine() : VersionedMachine(1)
    {
        public override int RequiredVersion(ReadOnlyMemory<byte> command) => 0;
    }
}
