using System.Collections.Concurrent;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>
/// The data directory of s4 is recovered at an unused address, to save its writes, and starts with the <c>--peers</c> or
/// <c>--join</c> that s4 had. The servers s1 to s3 must not be affected.
/// </summary>
public sealed class RecoveredCopyTests : IAsyncLifetime, IDisposable
{
    private const int Writes = 5;
    private const bool ByPeers = false;
    private const bool ByJoin = true;

    // The copy sends an inquiry in every announce interval, and as a member it responds to each heartbeat and poll.
    private const int Messages = 10;

    private static readonly ServerAddress _copyAddress = new("copy:1");

    private readonly TempDirectory _directory = new();
    private readonly ConcurrentQueue<Envelope> _fromCopy = new();
    private readonly ManualCluster _cluster;

    public RecoveredCopyTests() => _cluster = new(_directory.Path, static () => new SumMachine());

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(Engines.Builtin, "pruned", ByJoin)]
    [InlineData(Engines.Builtin, "voter", ByPeers)]
    [InlineData(Engines.Builtin, "no leader", ByPeers)]
    [InlineData(Engines.DotNext, "pruned", ByPeers)]
    [InlineData(Engines.DotNext, "voter", ByJoin)]
    [InlineData(Engines.DotNext, "no leader", ByJoin)]
    [LongData(Engines.Builtin, "pruned", ByPeers)]
    [LongData(Engines.Builtin, "voter", ByJoin)]
    [LongData(Engines.Builtin, "no leader", ByJoin)]
    [LongData(Engines.DotNext, "pruned", ByJoin)]
    [LongData(Engines.DotNext, "voter", ByPeers)]
    [LongData(Engines.DotNext, "no leader", ByPeers)]
    [Slow]
    public async Task A_copy_changes_neither_the_configuration_nor_the_term_of_its_cluster(
        string engine, string original, bool joins)
    {
        ServerHost[] servers = await FormWithoutFourthAsync(engine, prunes: original == "pruned");
        Configuration before = servers[0].Status.Configuration;
        if (original == "no leader")
        {
            await servers[2].StopAsync().DefaultTimeout();
            await Wait.UntilAsync(() => servers[..2].All(static server => server.Status.Leader.IsNone));
        }

        await RecoverAsync("s4", $"s4={_copyAddress}");

        // The second start finds the recovery committed.
        await RunCopyAsync(joins);
        await RunCopyAsync(joins);

        AssertEach(_fromCopy, static sent => Assert.True(IsInquiry(sent), $"the copy has sent {sent.Message.Body}"));
        ServerHost leader = await RestartAsync(before.VoterCount);
        Assert.Equal(before.Servers.ToArray(), leader.Status.Configuration.Servers.ToArray());
    }

    // At another address than its recovered one, a copy announces itself, as every copy of release 0.11.0 does.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_cluster_that_has_admitted_a_copy_does_not_take_its_term(string engine)
    {
        ServerHost[] servers = await FormWithoutFourthAsync(engine, prunes: true);
        await RecoverAsync("s4", "s4=unused:1");

        ServerHost copy = await StartAsync("s4", _copyAddress, ByJoin);
        await Wait.UntilAsync(() => servers[0].Status.Configuration.Contains(copy.Status.Id));
        _fromCopy.Clear();
        await Wait.UntilAsync(() => _fromCopy.Count(static sent => sent.Message.Body is not Announcement) >= Messages);
        await copy.StopAsync().DefaultTimeout();

        AssertEach(servers, static server => Assert.False(RecoveryTerms.FollowsRecovery(server.Status.Term)));
        await TestBed.RemoveAsync(servers[0], new RemoveServerRequest(copy.Status.Id.Value, null));
        await RestartAsync(voters: 3);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    [Slow]
    public async Task A_cluster_that_was_recovered_earlier_shrinks_to_one_server_and_grows_again(string engine)
    {
        await FormWithoutFourthAsync(engine, prunes: true);
        await _cluster.StopAllAsync();
        await RecoverAsync("s1", $"s1={AddressOf("s1")}");
        ServerHost[] servers = [await StartAsync("s1", ByPeers), await StartAsync("s5", ByJoin)];
        await servers.StabilizeAsync();

        Assert.IsNotType<ErrorReply>(await servers[1].RequestAsync(new LeaveRequest()).DefaultTimeout());
        await servers[..1].StabilizeAsync();
        await _cluster.StopAllAsync();
        servers = [await StartAsync("s1", ByPeers), await StartAsync("s5", ByJoin), await StartAsync("s6", ByJoin)];
        await Wait.UntilAsync(
            () => servers[1].RequestAsync(new JoinRequest([AddressOf("s1")])), static reply => reply is JoinReply { Joined: 1 });

        Assert.Equal(Writes, await TestBed.SumAsync(await servers.StabilizeAsync()));
    }

    private static ServerAddress AddressOf(string name) => new($"{name}:1");

    private static bool IsInquiry(Envelope envelope) => envelope.Message.Body is Announcement { InquiringCluster.IsNone: false };

    private static async Task SetPruningAsync(ServerHost through, bool prunes)
    {
        AutopilotConfigReply now = await TestBed.ReplyAsync<AutopilotConfigReply>(through, new GetAutopilotConfigRequest(false));
        await TestBed.ReplyAsync<SetAutopilotConfigReply>(
            through, new SetAutopilotConfigRequest(now.Config with { CleanupDeadServers = prunes }, null));
    }

    // Returns s1 to s3. The stopped s4 has all writes.
    private async Task<ServerHost[]> FormWithoutFourthAsync(string engine, bool prunes)
    {
        _cluster.Engine = engine;
        _cluster.Init("s1");
        ServerHost[] servers = await Task.WhenAll(Enumerable.Range(1, 4).Select(number => StartAsync($"s{number}", ByPeers)));
        await TestBed.AddAsync(await servers.StabilizeAsync(), Writes);
        await servers.StabilizeAsync();
        await servers[3].StopAsync().DefaultTimeout();
        if (prunes)
        {
            // After an operator's removal, the leader would refuse s4 in any case.
            await SetPruningAsync(servers[0], prunes: true);
            await Wait.UntilAsync(() => !servers[0].Status.Configuration.Contains(servers[3].Status.Id));
            await SetPruningAsync(servers[0], prunes: false);
        }

        await servers[..3].StabilizeAsync(voters: prunes ? 3 : 4);
        return servers[..3];
    }

    private async Task RunCopyAsync(bool joins)
    {
        ServerHost copy = await StartAsync("s4", _copyAddress, joins);
        Assert.Equal(Writes, await TestBed.SumAsync(copy));
        int received = _fromCopy.Count;
        await Wait.UntilAsync(() => _fromCopy.Count >= received + Messages);
        await copy.StopAsync().DefaultTimeout();
    }

    // Servers that have taken the term of a recovery elect no leader afterwards. Returns the leader.
    private async Task<ServerHost> RestartAsync(int voters)
    {
        await _cluster.StopAllAsync();
        ServerHost[] servers = await Task.WhenAll(Enumerable.Range(1, 3).Select(number => StartAsync($"s{number}", ByPeers)));
        AssertEach(servers, static server => Assert.False(RecoveryTerms.FollowsRecovery(server.Status.Term)));
        ServerHost leader = await servers.StabilizeAsync(voters);
        Assert.Equal(Writes, await TestBed.SumAsync(leader));
        return leader;
    }

    private async Task RecoverAsync(string name, string peers) =>
        await InProcess.EndAsync(0, _directory.Path, null, "storage", "recover", "--data-dir", name, "--peers", peers, "--yes");

    private Task<ServerHost> StartAsync(string name, bool joins) => StartAsync(name, AddressOf(name), joins);

    private Task<ServerHost> StartAsync(string name, ServerAddress address, bool joins) =>
        _cluster.StartAsync(name, address.Value, options =>
        {
            TestBed.KeepDeadServers(options);
            options.Transport = received => _cluster.Hub.Connect(address, envelope =>
            {
                received(envelope);
                if (envelope.FromAddress == _copyAddress)
                {
                    _fromCopy.Enqueue(envelope);
                }
            });
            if (joins)
            {
                options.Join.Add(AddressOf("s1"));
                return;
            }

            foreach (string peer in (string[])["s1", "s2", "s3", "s4"])
            {
                options.Peers.Add(new(peer, peer == name ? address : AddressOf(peer)));
            }
        });
}
