using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests versions of a state machine on real servers.</summary>
public sealed class CodeVersionTests
{
    // A command is refused with the name of the old server until that is upgraded. Downgraded again, it stops
    // with one line.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_version_is_used_only_when_all_have_it(string engine)
    {
        using TempDirectory directory = new();
        int lastVersion = 1;
        await using LocalCluster cluster = await TestBed.StartAsync(
            directory: directory.Path, stateMachine: name => new VersionedMachine(name is "s3" ? lastVersion : 2),
            configure: TestBed.KeepDeadServers, engine: engine);
        await cluster.StabilizeAsync();
        LocalServer last = cluster.Servers[2];
        ProposeRequest twice = new(VersionedMachine.Twice);
        ErrorReply refusal = (ErrorReply)await Wait.UntilAsync(
            () => cluster.Servers[0].RequestAsync(twice), reply => reply is ErrorReply { Reason: ReasonCode.CommandRefused });
        Assert.EndsWith($"but {last.Name} has version 1: upgrade it first", refusal.Text, StringComparison.Ordinal);

        await RestartAsync(2);
        await TestBed.ReplyAsync<CommandReply>(last, twice);

        await RestartAsync(1);
        Assert.Equal(
            $"{last.Name} has version 1 of the state machine, but the cluster has used version 2: upgrade this server",
            (await Wait.ForEventAsync(static one => one.Event.Kind == ServerEventKind.Fatal)).Event.Text);
        await TestBed.ReplyAsync<CommandReply>(cluster.Servers[0], twice);

        async Task RestartAsync(int version)
        {
            await last.StopAsync().DefaultTimeout();
            lastVersion = version;

            // An old server may learn of the new version even before its start has completed.
            Exception? failure = await Record.ExceptionAsync(() => last.StartAsync().DefaultTimeout());
            Assert.True(failure is null || (version == 1 && failure is ServerFailedException), failure?.ToString());
        }
    }

    [Fact]
    public async Task An_archive_requires_the_version_that_it_has_used()
    {
        await using MemoryStream archive = new();
        await using (ServerHost source = await TestBed.StartSingleAsync(new VersionedMachine(2)))
        {
            await using ClientSession session = await new RaftClient(source).OpenSessionAsync().DefaultTimeout();
            await session.ApplyAsync(VersionedMachine.Twice).DefaultTimeout();
            Assert.Null(await ArchiveSave.SaveAsync(source, false, archive, DateTimeOffset.UnixEpoch, default));
        }

        Assert.Contains("the saved state requires version 2", (await RestoreAsync(1))?.Text, StringComparison.Ordinal);
        Assert.Null(await RestoreAsync(2));

        async Task<ErrorReply?> RestoreAsync(int version)
        {
            await using ServerHost target = await TestBed.StartSingleAsync(new VersionedMachine(version));
            await using ClientSession session = await new RaftClient(target).OpenSessionAsync().DefaultTimeout();
            await using MemoryStream state = new();
            archive.Position = 0;
            ArchiveMeta meta = await ArchiveFormat.ReadAsync(archive, state, default);
            ErrorReply? error = await ArchiveRestore.RestoreAsync(target, meta, state, default) as ErrorReply;
            await session.ApplyAsync(VersionedMachine.Add).DefaultTimeout();
            return error;
        }
    }
}
