using System.Collections.Concurrent;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>The DotNext nodes for a schedule.</summary>
internal sealed record DotNextSetup
{
    /// <summary>Whether the state machines keep their state on disk.</summary>
    public bool IsOnDisk { get; init; }

    /// <summary>Whether the schedule may change the membership. Then autopilot also prunes, and keeps zones.</summary>
    public bool ChangesMembership { get; init; }

    /// <summary>Whether the state machine throws for <see cref="FailedCommandSteps.Failing"/>.</summary>
    public bool FailsCommands { get; init; }

    public FaultTest<IStateMachine> ToTest(FaultScheduleGenerator? schedules = null) =>
        new(() => IsOnDisk ? new FileSum() : new SumMachine(FailsCommands ? FailedCommandSteps.Failing : null))
        {
            Target = new("DotNext nodes", setup => new InstrumentedCluster(setup with { Capacity = 6 }, this)),
            Schedules = schedules ?? new(),
        };
}

/// <summary>DotNext nodes with hooks into the engine, to aim faults at changes of its members.</summary>
internal sealed class InstrumentedCluster(ClusterSetup setup, DotNextSetup nodes)
    : RealCluster(setup, TestTransports.Loopback, engine: null)
{
    private readonly ConcurrentDictionary<int, DotNextNode> _nodes = new();

    // The servers that have led since their last start.
    private readonly ConcurrentDictionary<LocalServer, bool> _led = new();

    /// <summary>Called on a leader's thread before the next step of a change of members: with true after its commit.</summary>
    public Action<int, bool>? MembersChanging { get; set; }

    public override int WriteIntervalMilliseconds => 5;

    public override ProposeRequest BackgroundCommand { get; } = SumMachine.Add(1);

    protected override bool ExpectsExceptions => nodes.FailsCommands;

    public override async Task StartAsync()
    {
        await base.StartAsync();
        Nodes.Subscribe((server, raised) =>
        {
            if (raised.Code.Action == EventAction.Lead)
            {
                _led.TryAdd(server, true);
            }
        });
    }

    public override async Task CrashAsync(int server)
    {
        await base.CrashAsync(server);
        _led.TryRemove(Nodes.Servers[server], out _);
        _nodes.TryRemove(server, out _);
    }

    public override async Task CheckConvergedAsync(ScheduleRun run)
    {
        await base.CheckConvergedAsync(run);
        await run.RequireAsync(
            "DotNext's members did not become the voters",
            () => Task.FromResult(run.Members.Length > 0 && run.Members.All(HasVoters)));

        // A follower only forwards, so each earlier leader also has to serve as the leader.
        foreach (int server in run.Members.Where(server => !nodes.ChangesMembership && _led.ContainsKey(Nodes.Servers[server])))
        {
            TransferLeadershipRequest transfer = new(StateOf(server).Id.Value, null);
            await run.RequireAsync($"s{server} did not lead again", async () =>
                await run.RequestAsync(server, transfer, ScheduleRun.ResponseTimeoutMilliseconds) is TransferLeadershipReply
                && await run.IsServingAsync(server));
        }
    }

    protected override void Configure(RaftServerOptions options, int server)
    {
        base.Configure(options, server);
        options.SegmentBytes = 8 << 10;
        options.SystemTime = RunningTime.Clock;
        options.ElectionTimeout = Duration.Milliseconds(Setup.Schedule.Servers <= 3 && !nodes.ChangesMembership ? 200 : 400);
        options.InitialAutopilot = options.InitialAutopilot with
        {
            CleanupDeadServers = nodes.ChangesMembership, EnableRedundancyZones = nodes.ChangesMembership,
        };
        options.Engine = new DotNextEngine { NodeOpened = node => Instrument(server, node) };
    }

    // Only a server that has been a member from the start is named by its address alone.
    private static string NameOf(ConfiguredServer server, DotNextNode node)
    {
        string joined = NamedConfiguration.NewName(server.Address, server.Disk);
        return node.MemberNames.Contains(joined, StringComparer.Ordinal) ? joined : server.Address.Value;
    }

    private bool HasVoters(int server) => _nodes.TryGetValue(server, out DotNextNode? node) && node.Members.List.HasExactly(
    [
        .. StateOf(server).Configuration.Servers.ToArray().Where(static one => one.Suffrage == Suffrage.Voter)
            .Select(one => NameOf(one, node)),
    ]);

    private void Instrument(int server, DotNextNode node)
    {
        _nodes[server] = node;
        node.MembersAppended = () => MembersChanging?.Invoke(server, false);
        node.Members.ConfigurationChanged += (_, _) =>
        {
            if (node.Members.Version > MemberStore.Initial && node.IsLeaderIn(node.Term))
            {
                MembersChanging?.Invoke(server, true);
            }

            return ValueTask.CompletedTask;
        };
    }
}
