using System.Text.Json.Serialization;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests that a simulated server serves nothing and stops if a new build replays the log to another state.</summary>
public sealed partial class ChangedReplayTests
{
    private const int Commands = 8;
    private const string Error = "has changed State.Cents, because Apply";

    private static readonly byte[] _deposit = [.. "10"u8];

    private static SimOptions Upgrade =>
        new() { StateMachine = static () => new Bank(1), UpgradedStateMachine = static () => new Bank(2) };

    [Fact]
    public void A_story_fails_with_the_error_of_the_server()
    {
        SimWorld world = new(seed: 1, 3, Upgrade);
        int follower = Deposit(world);

        SimulationFailedException failure = Assert.Throws<SimulationFailedException>(() =>
        {
            world.UpgradeStateMachine(follower);
            world.RunFor(Duration.Seconds(5));
        });

        Assert.Contains(Error, failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_fault_test_fails_with_the_error_of_the_server()
    {
        FaultTest<Bank> test = new(static () => new(1)) { UpgradedStateMachine = static () => new Bank(2) };

        Exception? failure = await Record.ExceptionAsync(() => test.RunAsync(new(3, 1,
        [
            FaultStep.Wait(1_500), FaultStep.Command(_deposit), FaultStep.Wait(500), FaultStep.Upgrade(0), FaultStep.Wait(1_500),
        ])));

        Assert.Contains(Error, failure?.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Nothing_is_served_or_saved_before_the_replay_is_checked()
    {
        SimWorld world = new(seed: 1, 3, Upgrade with { BuiltInCheckers = static _ => [] });
        int follower = Deposit(world);
        LogIndex allButOne = world.Committed.Previous;
        world.Network.Rewrite = (_, sent) => sent.Message.Raft.Commit > allButOne
            ? sent with { Message = ServerMessage.Of(sent.Message.Raft with { Commit = allButOne }) }
            : sent;
        world.Parts.At(follower).Options = world.Parts.At(follower).Options with { SnapshotEntries = 2 };
        world.UpgradeStateMachine(follower);
        world.RunFor(Duration.Seconds(2));
        SimRequest watch = world.Request(follower, new WatchRequest(LogIndex.Zero));
        SimRequest query = world.Request(follower, new QueryRequest(_deposit, Stale: true));
        SimRequest save = world.Request(follower, new SaveSnapshotRequest(Stale: true));

        Assert.True(world.RunUntil(() => watch.IsOver && query.IsOver && save.IsOver, Duration.Seconds(30)));
        Assert.Equal(allButOne, world.Parts.At(follower).Apply!.LastApplied);
        Assert.Empty(Assert.IsType<WatchReply>(watch.Reply).Batches);
        Assert.IsType<ErrorReply>(query.Reply);
        Assert.Matches("no state to save yet: .* save-from-copy", Assert.IsType<ErrorReply>(save.Reply).Text);
        Assert.DoesNotContain(world.ServerEvents, static one => one.Event.Kind == ServerEventKind.Snapshot);
    }

    [Fact]
    public void A_server_without_a_leader_saves_its_snapshot_while_the_check_is_pending()
    {
        SimWorld world = new(seed: 1, 3, Upgrade with { BuiltInCheckers = static _ => [] });
        int follower = Deposit(world);
        SimServer server = world.Parts.At(follower);
        server.Options = server.Options with { SnapshotEntries = Commands };
        world.Kill(follower);
        world.Restart(follower);
        world.RunFor(Duration.Seconds(2));
        world.Propose(world.AwaitLeader(), _deposit);
        world.RunFor(Duration.Seconds(1));
        Array.ForEach([(follower + 1) % 3, (follower + 2) % 3], world.Kill);
        world.UpgradeStateMachine(follower);
        world.RunFor(Duration.Seconds(2));

        SimRequest save = world.Request(follower, new SaveSnapshotRequest(Stale: true));

        Assert.True(world.RunUntil(() => save.IsOver, Duration.Seconds(30)));
        Assert.True(Assert.IsType<SavedPartReply>(save.Reply).Last.Index < server.AppliedState!.Index);
    }

    // Returns a follower that has applied the commands.
    private static int Deposit(SimWorld world)
    {
        int leader = world.AwaitLeader();
        for (int i = 0; i < Commands; i++)
        {
            world.Propose(leader, _deposit);
        }

        world.RunFor(Duration.Seconds(1));
        return (leader + 1) % 3;
    }

    internal sealed record Account(int Cents);

    [JsonSerializable(typeof(Account))]
    internal sealed partial class ChangedReplayJson : JsonSerializerContext;

    // No result shows the fee.
    private sealed class Bank(int fee) : TypedStateMachine<Account, int, int, int, int>(ChangedReplayJson.Default, new(0))
    {
        protected override int Apply(int command, in AppliedEntry entry)
        {
            State = new(State.Cents + command - fee);
            entry.Publish(command, Serializer);
            return command;
        }

        protected override int Query(int query) => State.Cents;
    }
}
