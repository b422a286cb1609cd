using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.Transport;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>
/// Engines whose server loops and clock the test runs. There is no autopilot and no election, so server 1 leads and the
/// configuration stays until the test changes them. DotNext replicates on its own threads, which each server's gates can block.
/// </summary>
internal sealed class SteppedCluster(Func<ServerOptions, ServerOptions>? configure) : IAsyncDisposable
{
    // The engine's interval for heartbeats and maintenance.
    private static readonly Duration _step = Duration.Milliseconds(50);

    private readonly LoopbackHub _hub = new();
    private readonly List<SteppedServer> _servers = [];
    private long _nanos;

    public ListeningLogger Logger { get; } = new();

    public MonoTime Now => new(Volatile.Read(ref _nanos));

    /// <summary>Server 1.</summary>
    public SteppedServer Leader => this[1];

    public SteppedServer this[int number] => _servers[number - 1];

    /// <summary>Bootstraps the cluster, and waits until the log has replaced the initial configuration and members.</summary>
    public static async Task<SteppedCluster> StartAsync(int voters, Func<ServerOptions, ServerOptions>? configure = null)
    {
        SteppedCluster cluster = new(configure);
        cluster.Create(host => host.StartAt(NodeBootstrap.StateJoined, EngineHost.ConfigurationOf(voters)));
        cluster.Leader.Engine.Campaign(cluster.Now);
        while (cluster._servers.Count < voters)
        {
            cluster.Create(static host => host.StartAt(0));
        }

        await cluster.UntilAsync(() =>
            cluster._servers.All(static server => server.IsStarted && server.Node.Members.Version > MemberStore.Initial));
        await cluster.SettleAsync();
        return cluster;
    }

    /// <summary>Creates a server with an empty data directory, and proposes to add it.</summary>
    public ProposeOutcome ProposeNonVoter()
    {
        SteppedServer added = Create(static host => host.StartAt(0));
        return Leader.Engine.ChangeConfiguration(
            new(ConfigurationChangeKind.AddNonVoter, added.Id, added.Host.Options.Address, EngineHost.DiskOf(added.Host.Number)),
            Now);
    }

    /// <summary>Adds a server, and waits until it has the log.</summary>
    public async Task<SteppedServer> AddNonVoterAsync()
    {
        await CommitAsync(ProposeNonVoter());
        await SettleAsync();
        return _servers[^1];
    }

    public ProposeOutcome Change(ConfigurationChangeKind kind, int server) =>
        Leader.Engine.ChangeConfiguration(new(kind, EngineHost.IdOf(server)), Now);

    public ProposeOutcome Propose(int commands = 1) =>
        Leader.Engine.Propose([.. Enumerable.Repeat(new Proposal(new byte[] { 1 }), commands)], Now);

    /// <summary>Requires that a proposal was accepted, and waits until the leader has delivered its first entry.</summary>
    public Task CommitAsync(ProposeOutcome outcome)
    {
        Assert.Equal(ProposeResult.Accepted, outcome.Result);
        return UntilAsync(() => Leader.Engine.Commit >= outcome.First);
    }

    /// <summary>Waits until the configured servers have applied the leader's whole log, and the leader knows that.</summary>
    public async Task SettleAsync()
    {
        long last;
        do
        {
            last = Leader.Node.Log.LastEntryIndex;
            await UntilAsync(() => Leader.Engine.HasCommittedThisTerm && _servers.All(server =>
                !Leader.Engine.Configuration.Contains(server.Id)
                || (server.IsStarted && server.Node.Log.LastCommittedEntryIndex >= last
                    && (server == Leader || Leader.Node.ProgressOf(server.Name)?.Match >= last))));

            // The first step delivers the last entries, and the second may append in response to them.
            Step();
            Step();
        }
        while (Leader.Node.Log.LastEntryIndex > last);
    }

    /// <summary>Makes server 1 the leader of the next term. Its engine notices that in the next step.</summary>
    public async Task ReelectAsync()
    {
        DotNextNode node = Leader.Node;

        // A replicator of the old term would report the new one from a non-voter's response, and the leader would step down.
        node.ReplicateTo(Leader.Engine.Term, []);
        node.Start(Leader.Name, StartRole.FirstLeader);
        await WithoutStepsUntilAsync(() => node.IsStarted && node.Members.List.HasExactly(node.MemberNames));
    }

    /// <summary>Tells the leader of a higher term. Its engine notices that in the next step.</summary>
    public async Task DeposeAsync() =>
        Assert.True(await Leader.Node.ObserveTermAsync(Leader.Node.Term + 1).DefaultTimeout());

    /// <summary>Freezes the leader, and runs the other servers for nine tenths of an election timeout.</summary>
    public void FreezeLeaderAndAdvance()
    {
        Leader.IsFrozen = true;
        for (int tenth = 0; tenth < 9; tenth++)
        {
            Advance(EngineHost.ElectionTimeout / 10);
            Step();
        }
    }

    /// <summary>Waits until a server has received several more of DotNext's requests.</summary>
    public Task AwaitRequestsAsync(int server)
    {
        int before = this[server].Requests.Passed;
        return UntilAsync(() => this[server].Requests.Passed >= before + 4);
    }

    /// <summary>Blocks the next request to each of these servers. The leader has then recorded all earlier responses.</summary>
    public Task BlockRequestsAsync(params int[] servers)
    {
        Array.ForEach(servers, server => this[server].Requests.Close());
        return UntilAsync(() => servers.All(server => this[server].Requests.IsBlocking));
    }

    /// <summary>Stops the server with the highest number.</summary>
    public async Task StopLastAsync()
    {
        await _servers[^1].Host.DisposeAsync();
        _servers.RemoveAt(_servers.Count - 1);
    }

    public void OpenGates() => _servers.ForEach(static server => server.OpenGates());

    public void Advance(Duration time) => Volatile.Write(ref _nanos, (Now + time).Nanos);

    /// <summary>Runs each server loop once, and delivers its messages.</summary>
    public void Step()
    {
        Advance(_step);
        foreach (SteppedServer sender in _servers.Where(static server => !server.IsFrozen))
        {
            foreach (RaftMessage message in sender.Step(Now))
            {
                _servers.Find(server => server.Id == message.To && !server.IsFrozen)?.Engine
                    .Receive(message with { Disk = EngineHost.DiskOf(sender.Host.Number) }, Now);
            }
        }
    }

    /// <summary>Waits for a condition, and runs a <see cref="Step"/> before each check.</summary>
    public Task UntilAsync(Func<bool> holds, [CallerArgumentExpression(nameof(holds))] string what = "") =>
        WithoutStepsUntilAsync(
            () =>
            {
                Step();
                return holds();
            },
            what);

    /// <summary>Waits for a condition, and runs only the disks before each check.</summary>
    public Task WithoutStepsUntilAsync(Func<bool> holds, [CallerArgumentExpression(nameof(holds))] string what = "") =>
        Wait.UntilAsync(
            () =>
            {
                _servers.ForEach(server => server.Sync(Now));
                return holds();
            },
            what);

    public async ValueTask DisposeAsync()
    {
        OpenGates();
        foreach (SteppedServer server in _servers)
        {
            // The disks go on, because a leader stops only after its last request to a removed member.
            Task stopped = server.Host.DisposeAsync().AsTask();
            await WithoutStepsUntilAsync(() => stopped.IsCompleted);
            await stopped;
        }
    }

    private SteppedServer Create(Func<EngineHost, ConsensusStart> stored)
    {
        EngineHost host = new(_servers.Count + 1, configure, _hub);
        EngineServices services = host.Services with { Clock = () => Now, Loggers = new LoggerFactory([Logger.AsProvider()]) };
        TestReport.Current.Add(host.Describe);
        _servers.Add(new(host, stored(host) with { Now = Now }, services));
        return _servers[^1];
    }
}
