using System.Text;
using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests the health of servers that have committed entries waiting, and apply none.</summary>
public sealed class HungStateMachineTests
{
    private const string CannotApply = " cannot apply: ";

    private readonly RaisedEvents _events = new();
    private SimWorld _world = null!;
    private int _leader;

    private AutopilotState State => _world.Node(_leader).AutopilotState!;

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(0, 1, 2)]
    public void Hung_servers_are_reported_with_the_index_and_stay_in_the_cluster(params int[] stepsFromLeader)
    {
        Start();
        int[] hung = Array.ConvertAll(stepsFromLeader, steps => (_leader + steps) % 3);
        LogIndex index = Hang(hung);

        Assert.False(_world.RunUntil(() => !State.Healthy, Duration.Seconds(14)));
        _world.RunFor(Duration.Seconds(5));

        string reason = $"Apply has not returned from the command at index {index} for ";
        ServerExplanation[] reported =
        [
            .. _world.Ask<AutopilotExplanationReply>(_world.Next(_leader), new GetAutopilotExplanationRequest())
                .Explanation.Servers.Where(static server => !server.Health.Healthy),
        ];
        Assert.Equal(hung.Select(server => _world.Status(server).Self).Order(), reported.Select(static one => one.Id).Order());
        AssertEach(reported, server => Assert.StartsWith(reason, server.HealthReason, StringComparison.Ordinal));
        Assert.False(_world.RunUntil(() => State.Healthy || State.Voters.Count < 3, Script.Patience));
        Assert.Equal(hung.Order(), ServersThatLog(CannotApply + reason).Order());
    }

    [Fact]
    public void A_restart_makes_a_hung_server_healthy()
    {
        Start();
        int hung = _world.Next(_leader);
        Hang(hung);
        _world.Await(() => !State.Healthy, "a report");

        _world.Shutdown(hung);
        Assert.True(_world.RunUntil(() => !_world.IsUp(hung), Duration.Seconds(2)));
        _world.At(hung).ApplyMean = Duration.Zero;
        _world.Restart(hung);

        _world.Await(() => State is { Healthy: true, Voters.Count: 3 }, "a healthy cluster");
    }

    [Fact]
    public void A_new_leader_that_hangs_before_its_first_entry_explains_why_it_has_no_report()
    {
        Start(configure: static (_, options) => options with { LogMemoryBytes = 4 << 10 });
        LogIndex index = Hang(0, 1, 2);
        for (int i = 0; i < 20; i++)
        {
            _world.Begin(_leader, new('x', 500));
        }

        _world.RunFor(Duration.Seconds(20));
        _world.Kill(_leader);
        _world.RunFor(Duration.Seconds(5));

        Assert.Contains(
            $"{CannotApply}Apply has not returned from the command at index {index} ",
            _world.Ask<AutopilotExplanationReply>(_world.Next(_leader), new GetAutopilotExplanationRequest()).Explanation.Problem,
            StringComparison.Ordinal);
    }

    [Fact]
    public void No_standby_replaces_a_hung_voter()
    {
        Start(servers: 6, static (server, options) => Script.InZone($"zone{server % 3}", options));
        _world.Await(() => State is { Healthy: true, Voters.Count: 3 }, "one voter in each zone");
        string voters = _world.Voters();
        Hang([.. Enumerable.Range(0, 6).Where(server => State.Voters.Contains(_world.Status(server).Self)).Take(2)]);
        _world.Await(() => !State.Healthy, "a report");

        Assert.False(_world.RunUntil(() => _world.Voters() != voters, Script.Patience));
    }

    [Fact]
    public void A_state_machine_that_is_always_behind_but_makes_progress_is_healthy()
    {
        Start();
        _world.At(_world.Next(_leader)).ApplyMean = Duration.Seconds(1);
        for (int i = 0; i < 400; i++)
        {
            _world.Begin(_leader, "command");
            Assert.False(_world.RunUntil(() => !State.Healthy, Duration.Milliseconds(100)));
        }

        Assert.Empty(ServersThatLog(CannotApply));
    }

    [Fact]
    public void A_hung_query_counts_only_while_an_entry_waits_and_is_not_blamed_on_it()
    {
        Start();
        _world.At(_leader).ApplyMean = SimWorld.DurationMax;
        _world.Request(_leader, new QueryRequest(default));
        Assert.False(_world.RunUntil(() => !State.Healthy, Script.Patience));

        _world.Begin(_leader, "waits");
        _world.Await(() => !State.Healthy, "a report");

        Assert.Equal([_leader], ServersThatLog(CannotApply + "other work, such as a query"));
    }

    [Fact]
    public void A_restore_counts_as_progress()
    {
        Start();
        _world.Commit(_leader, "before");
        SavedPartReply saved = _world.Ask<SavedPartReply>(_leader, new SaveSnapshotRequest(Stale: false));
        _world.RunFor(Duration.Seconds(1));
        _world.At(_world.Next(_leader)).ApplyMean = SimWorld.DurationMax;

        _world.Ask<CommandReply>(
            _leader, new RestoreSnapshotRequest(new(RestoreVerb.Begin), Encoding.UTF8.GetBytes(saved.StateMachine)));

        Assert.False(_world.RunUntil(() => !State.Healthy, Script.Patience));
    }

    private void Start(int servers = 3, Func<int, ServerOptions, ServerOptions>? configure = null)
    {
        SimOptions options = new() { Checkers = [_events], Configure = configure ?? (static (_, usual) => usual) };
        _world = new(seed: 5, servers, options);
        _leader = _world.AwaitLeader();
        _world.RunFor(Duration.Seconds(15));
        Assert.True(State.Healthy);
    }

    private LogIndex Hang(params int[] servers)
    {
        LogIndex next = _world.Status(_leader).LastIndex.Next;
        Array.ForEach(servers, server => _world.At(server).ApplyMean = SimWorld.DurationMax);
        _world.Begin(_leader, "hangs");
        return next;
    }

    private int[] ServersThatLog(string text) =>
        [.. _events.All.Where(seen => seen.Event.Text.Contains(text, StringComparison.Ordinal)).Select(seen => seen.Server)];
}
