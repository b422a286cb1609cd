using System.Globalization;
using FsCheck;
using FsCheck.Fluent;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>
/// States autopilot's guarantees through the public API. Each runs on both engines, simulated and real. The quick tier has all of
/// them on the simulator, and the vetted one on real nodes of DotNext.
/// </summary>
public abstract class GuaranteeTests(FaultTarget target)
{
    [FaultProperty]
    [Slow]
    public Property Dead_servers_are_pruned_but_never_below_MinQuorum_or_a_quorum() =>
        Prop.ForAll(Gen.Choose(0, 5).ToArbitrary(), minQuorum => new FaultTest
        {
            Target = target,
            Schedules = FaultsWithoutOperators(),
            Configure = Settings(options =>
                options.InitialAutopilot = options.InitialAutopilot with { MinQuorum = (ulong)minQuorum }),
            AfterEachStep = cluster =>
            {
                // Two voters cannot lose one without losing their quorum.
                int floor = Math.Clamp(minQuorum, 2, cluster.Servers.Count);
                AssertEach(VoterCounts(cluster.Servers), voters => Assert.InRange(voters, floor, cluster.Servers.Count));
            },
            AfterSettling = cluster =>
            {
                int running = cluster.Servers.Count(server => server.IsRunning);
                Assert.Equal(Math.Clamp(minQuorum, running, cluster.Servers.Count), cluster.Voters.Count);
            },
        }.ToProperty());

    [FaultProperty]
    [Slow]
    public Property No_server_is_pruned_before_its_delay() => new FaultTest
    {
        Target = target,
        Schedules = FaultsWithoutOperators(),
        Configure = Settings(options => options.PruneDelay = TimeSpan.FromHours(1)),
        AfterEachStep = cluster =>
            AssertEach(VoterCounts(cluster.Servers), voters => Assert.Equal(cluster.Servers.Count, voters)),
        AfterSettling = cluster =>
        {
            int quorum = (cluster.Servers.Count / 2) + 1;
            Assert.Equal(cluster.Servers.Count, cluster.Voters.Count);
            Assert.Equal(cluster.Servers.Count(server => server.IsRunning) - quorum, cluster.FailureTolerance);
        },
    }.ToProperty();

    [Fact]
    public Task A_dead_server_is_pruned_after_its_delay() => new FaultTest
    {
        Target = target,
        Configure = Settings(options => options.PruneDelay = TimeSpan.FromSeconds(3)),
        AfterSettling = cluster => Assert.Equal(2, cluster.Voters.Count),
    }.RunAsync(new FaultSchedule(servers: 3, seed: 1, [FaultStep.Crash(0)]));

    [FaultProperty]
    [Slow]
    public Property The_failure_tolerance_returns_while_all_machines_are_replaced() =>
        Prop.ForAll(MachineReplacement.Generator.ToArbitrary(), replacement => new FaultTest
        {
            Target = target,
            Configure = Settings(replacement.Configure),
        }.RunAsync(replacement.ToSchedule()));

    // The servers are named s0, s1 and so on. A cluster whose leadership keeps moving does not settle.
    [FaultProperty]
    [Slow]
    public Property The_running_voter_with_the_highest_priority_leads() => new FaultTest
    {
        Target = target,
        Schedules = FaultsWithoutOperators(),
        Configure = Settings(options => options.LeaderPriority = int.Parse(options.Name[1..], CultureInfo.InvariantCulture)),
        AfterSettling = cluster =>
            Assert.Equal(cluster.Voters.Where(voter => voter.IsRunning).Max(voter => voter.Number), cluster.Leader.Number),
    }.ToProperty();

    [FaultProperty]
    [Vetted]
    public Property Exactly_as_many_servers_may_fail_as_autopilot_reports() => new FaultTest
    {
        Target = target,
        Schedules = FaultsWithoutOperators(),
        Configure = Settings(TestBed.KeepDeadServers),
        AfterSettling = cluster =>
        {
            ServerView[] running = [.. cluster.Voters.Where(voter => voter.IsRunning)];
            cluster.Crash(running[..cluster.FailureTolerance]);
            cluster.WaitUntilServing();

            cluster.Crash(running[^1]);
            Assert.False(cluster.IsServing(), "one more failure was tolerated than reported");
        },
    }.ToProperty();

    // Concurrent clients use a setting as a counter. A lost update or a stale read would repeat a value.
    [FaultProperty]
    public Property Check_and_set_of_the_autopilot_configuration_is_linearizable() => new FaultTest
    {
        Target = target,
        Schedules =
        {
            StepsMax = 8,
            Commands = Gen.Constant("increment"u8.ToArray()),
            Weights = { [FaultStepKind.Autopilot] = 0 },
        },
        Configure = Settings(options => options.InitialAutopilot = options.InitialAutopilot with { MaxTrailingLogs = 1_000 }),
        Client = (client, _) => IncrementMaxTrailingLogsAsync(client),
        Model = SequentialModel.Of(1_000, command: (value, _) => (value + 1, $"{value + 1}")),
    }.ToProperty();

    [FaultProperty]
    [Slow]
    public Property All_servers_converge_on_one_configuration() => new FaultTest
    {
        Target = target,
        Schedules =
        {
            StepsMax = 12,
            Commands = Gen.Constant("x"u8.ToArray()),
            Weights = { [FaultStepKind.Command] = 2, [FaultStepKind.Join] = 3, [FaultStepKind.Leave] = 3 },
        },
        Configure = Settings(),
        AfterHealing = cluster =>
        {
            // Only on real nodes can a slow machine cause a further election.
            ServerView leader = cluster.Leader ?? cluster.Servers.MaxBy(server => server.Term)!;
            AssertEach(leader.Voters, voter => Assert.Equal(leader.Voters, cluster.Servers[voter].Voters));
        },
    }.ToProperty();

    private static async Task<string> IncrementMaxTrailingLogsAsync(FaultClient client)
    {
        LogIndex outdated = LogIndex.Zero;
        while (true)
        {
            var read = await client.RequestAsync<AutopilotConfigReply>(new GetAutopilotConfigRequest(Stale: false));
            Assert.True(read.ModifyIndex > outdated, "a check-and-set has failed without a conflict");

            ulong next = read.Config.MaxTrailingLogs + 1;
            SetAutopilotConfigRequest write = new(read.Config with { MaxTrailingLogs = next }, Cas: read.ModifyIndex.Value);
            if ((await client.RequestAsync<SetAutopilotConfigReply>(write)).Applied)
            {
                return $"{next}";
            }

            outdated = read.ModifyIndex;
        }
    }

    // A follower has no configuration if it crashed before its first one was durable.
    private static IEnumerable<int> VoterCounts(IEnumerable<ServerView> servers) =>
        servers.Select(server => server.Voters.Count).Where(voters => voters > 0);

    private static FaultScheduleGenerator FaultsWithoutOperators() => new()
    {
        StepsMax = 8,
        Weights = { [FaultStepKind.Autopilot] = 0, [FaultStepKind.Join] = 0, [FaultStepKind.Leave] = 0 },
    };

    // The servers' timeouts do not expire while the test process stalls.
    private static Action<RaftServerOptions> Settings(Action<RaftServerOptions>? configure = null) =>
        configure + (options => options.SystemTime = RunningTime.Clock);
}

[Deterministic]
[Schedules(quick: 5, full: 5)]
[TestGroup(TestGroup.Bursty)]
public sealed class GuaranteeQuickSimulatorTests() : GuaranteeTests(FaultTarget.Simulator);

[Deterministic]
[Schedules(quick: 3, full: 3)]
[TestGroup(TestGroup.Bursty)]
public sealed class GuaranteeQuickSimulatedDotNextTests() : GuaranteeTests(SimulatedDotNext.Target);

[Extended]
[Schedules(quick: 10, full: 150)]
[TestGroup(TestGroup.Bursty)]
[Slow]
public sealed class GuaranteeSimulatedDotNextTests() : GuaranteeTests(SimulatedDotNext.Target);

[Extended]
[Schedules(quick: 20, full: 1_000)]
[TestGroup(TestGroup.Bursty)]
[Slow]
public sealed class GuaranteeSimulatorTests() : GuaranteeTests(FaultTarget.Simulator);

[Extended]
[Schedules(quick: 2, full: 60)]
[TestGroup(TestGroup.Bursty)]
public sealed class GuaranteeBuiltinTests() : GuaranteeTests(FaultTarget.Builtin(TestTransports.Tcp));

[Schedules(quick: 1, full: 20)]
[TestGroup(TestGroup.Bursty)]
public sealed class GuaranteeDotNextTests() : GuaranteeTests(FaultTarget.DotNext(TestTransports.WebSockets));
