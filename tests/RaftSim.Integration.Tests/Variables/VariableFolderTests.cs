using System.Threading.Channels;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Variables;

/// <summary>Tests the tools on a data folder with variables, and variables on the folder of another program.</summary>
public sealed class VariableFolderTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("--entries=1..40")]
    [InlineData("--entries=1..40", "--json")]
    public async Task Commands_are_listed_without_secrets(params string[] options)
    {
        await Archives.ExtractStoredAsync("variables-builtin.tar.gz", _folder.Path);
        await InProcess.EndAsync(0, _folder.Path, null, "storage", "verify", "--data-dir", "s1");
        (string text, _) = await InProcess.EndAsync(0, _folder.Path, null, ["storage", "inspect", "--data-dir=s1", .. options]);
        string[] shown =
        [
            "writes variable app/db;", "locks variable locks/job with a TTL of 24h0m0s;", "deletes variable app/gone;",
            "writes variable app/late if its ModifyIndex is 0;", "renews the lock of variable locks/job;",
        ];
        Assert.All(shown, line => Assert.Contains(line, text, StringComparison.Ordinal));
        Assert.DoesNotMatch("admin|nter2|stored-lock", text);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Commands_of_another_program_are_reported(string engine)
    {
        await WriteAsync(engine, snapshotEntries: 1_000);
        await using ServerHost server = Open(engine, new VariableStore(), snapshotEntries: 1_000);
        Channel<string> refusals = Channel.CreateUnbounded<string>();
        using IDisposable subscription = server.Subscribe(raised =>
        {
            if (raised.Kind == ServerEventKind.Refused)
            {
                refusals.Writer.TryWrite(raised.Text);
            }
        });
        await server.StartAsync().WaitAsync(Quick.SafetyNet);
        Assert.StartsWith(
            "the log has commands that are not for variables",
            await refusals.Reader.ReadAsync().AsTask().WaitAsync(Quick.SafetyNet),
            StringComparison.Ordinal);
        await using ApiServer api = await ApiServer.StartAsync(server);
        Assert.Equal("[]", (await api.SendAsync("GET", "/v1/vars")).Text.Trim());
    }

    // raftsim stops at the commands of another program instead of dropping them, and that program still finds its state.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task The_command_refuses_the_log_of_another_program(string engine)
    {
        await WriteAsync(engine, snapshotEntries: 1_000);

        (_, string error) = await InProcess.EndAsync(1, _folder.Path, null, [
            .. "server --name s1 --data-dir . --http 127.0.0.1:0 --rpc 127.0.0.1:0 --engine".Split(' '), engine]);

        Assert.Contains("error: the log has commands that are not for variables", error, StringComparison.Ordinal);
        await using ServerHost owner = Open(engine, new Other(), snapshotEntries: 1_000);
        await owner.StartAsync().WaitAsync(Quick.SafetyNet);
        Assert.Equal(9, BitConverter.ToInt64((await new RaftClient(owner).ApplyAsync(VersionedMachine.Add)).Span));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task The_state_of_another_program_is_refused_and_kept(string engine)
    {
        await WriteAsync(engine, snapshotEntries: 4);
        await using (ServerHost server = Open(engine, new VariableStore(), snapshotEntries: 4))
        {
            Exception failure = await Assert.ThrowsAnyAsync<Exception>(() => server.StartAsync().WaitAsync(Quick.SafetyNet));
            Assert.Contains("the saved variables are", failure.Message, StringComparison.Ordinal);
        }

        await using ServerHost owner = Open(engine, new Other(), snapshotEntries: 4);
        await owner.StartAsync().WaitAsync(Quick.SafetyNet);
        Assert.Equal(9, BitConverter.ToInt64((await new RaftClient(owner).ApplyAsync(VersionedMachine.Add)).Span));
    }

    // Writes eight commands, and waits for a snapshot if one is due.
    private async Task WriteAsync(string engine, ulong snapshotEntries)
    {
        await using ServerHost server = Open(engine, new Other(), snapshotEntries);
        TaskCompletionSource taken = new(TaskCreationOptions.RunContinuationsAsynchronously);
        using IDisposable subscription = server.Subscribe(raised =>
        {
            if (raised.Code is { Action: EventAction.TakeSnapshot, Phase: EventPhase.Done })
            {
                taken.TrySetResult();
            }
        });
        await server.StartAsync().WaitAsync(Quick.SafetyNet);
        for (int i = 0; i < 8; i++)
        {
            await new RaftClient(server).ApplyAsync(VersionedMachine.Add).WaitAsync(Quick.SafetyNet);
        }

        await (snapshotEntries < 8 ? taken.Task : Task.CompletedTask).WaitAsync(Quick.SafetyNet);
    }

    private ServerHost Open(string engine, IStateMachine machine, ulong snapshotEntries) => Quick.Alone(machine, options =>
    {
        options.DataFolder = _folder.Path;
        options.Engine = Engines.Of(engine);
        options.SnapshotEntries = snapshotEntries;
        options.RpcHoldTimeout = options.RequestTimeout = Quick.SafetyNet;
    });

    private sealed class Other() : VersionedMachine(1)
    {
        public override int RequiredVersion(ReadOnlyMemory<byte> command) => 0;
    }
}
