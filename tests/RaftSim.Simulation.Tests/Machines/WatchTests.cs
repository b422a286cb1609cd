using System.Buffers;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Tests.Machines;

/// <summary>Tests watches, waiting for an index, and their checker.</summary>
public sealed class WatchTests
{
    private static readonly Duration _moment = Duration.Milliseconds(200);

    private static readonly Workload _news = new()
    {
        Command = random => EventMachine.PublishCommand((int)random.Below(3), 0, 1 + (long)random.Below(300)),
        Query = _ => [1],
        SessionsPerMille = 300,
    };

    [Fact]
    public void Readers_follow_under_all_faults()
    {
        List<WatchReply> replies = [];
        for (int run = 0; run < Repeats.Of(4, 200) || (run < 40 && !replies.Exists(one => one.IsLost)); run++)
        {
            ulong seed = FaultSeeds.First + (ulong)run;
            SimWorld world =
                SimWorld.Swarm(seed, options => options with { StateMachine = () => new EventMachine(), Workload = _news });
            world.Run(Duration.Seconds(20)).RequireSuccess();
            replies.AddRange(world.Requests.Select(request => request.Reply).OfType<WatchReply>());
        }

        Assert.Contains(replies, reply => reply.IsLost);
        Assert.Contains(replies, reply => reply.Batches.Count > 1);
    }

    [Fact]
    public void Callers_wait_for_their_index()
    {
        SimWorld world = Started(3);
        int follower = (world.Leader!.Value + 1) % 3;
        LogIndex last = world.Committed;
        SimRequest watch = world.Request(follower, new WatchRequest(last));
        SimRequest wait = world.Request(follower, new WaitForIndexRequest(last.Next));
        SimRequest far = world.Request(follower, new WaitForIndexRequest(new(ulong.MaxValue)));
        world.RunFor(_moment);
        Assert.False(watch.IsOver || wait.IsOver);

        Assert.Equal(last.Next, Write(world, EventMachine.PublishCommand(events: 0)));
        Assert.Equal((true, false), (wait.IsOver, watch.IsOver));
        LogIndex index = Write(world, EventMachine.PublishCommand(events: 2));
        Assert.Equal([$"{index}: 0 1"], Assert.IsType<WatchReply>(watch.Reply).Batches.Select(EventMachine.Text));

        Assert.False(far.IsOver);
        world.RunFor(Duration.Seconds(11));
        Assert.InRange(Assert.IsType<WatchReply>(far.Reply).Through.Value, index.Value, world.Committed.Value);
    }

    [Fact]
    public void Followers_learn_of_events_at_once()
    {
        SimWorld world = Started(3);
        for (int i = 0; i < 10; i++)
        {
            SimRequest watch = world.Request((world.Leader!.Value + 1) % 3, new WatchRequest(world.Committed));
            SimRequest write = world.Propose(world.Leader.Value, EventMachine.PublishCommand());
            Assert.True(world.RunUntil(() => write.IsOver, _moment));
            Assert.True(world.RunUntil(() => watch.IsOver, Duration.Milliseconds(15)));
        }
    }

    [Theory]
    [InlineData(EventBuffer.EventsMax / 4, 0)]
    [InlineData(2, EventBuffer.BytesMax / 8)]
    public void A_slow_reader_loses_events(int events, int bytes)
    {
        SimWorld world = Started(1);
        LogIndex[] indexes = [.. Enumerable.Range(0, 5).Select(_ => Write(world, EventMachine.PublishCommand(events, bytes)))];
        Assert.True(Watch(world, indexes[0].Previous).IsLost);
        for (int i = 1; i < indexes.Length; i++)
        {
            EventBatch batch = Assert.Single(Watch(world, indexes[i - 1]).Batches);
            Assert.Equal((indexes[i], events), (batch.Index, batch.Events.Count));
        }
    }

    [Fact]
    public void Too_many_events_at_one_index_are_lost()
    {
        SimWorld world = Started(1);
        LogIndex large = Write(world, EventMachine.PublishCommand(EventBuffer.EventsMax + 1));
        LogIndex next = Write(world, EventMachine.PublishCommand());
        Assert.True(Watch(world, large.Previous).IsLost);
        Assert.Equal([$"{next}: 0"], Watch(world, large).Batches.Select(EventMachine.Text));
    }

    [Fact]
    public void Events_belong_to_a_call()
    {
        EntryKeepingMachine keeper = new();
        AppliedEntry entry = EntryAt(1) with { Payload = EventMachine.PublishCommand() };
        keeper.Apply(entry, new ArrayBufferWriter<byte>());
        Assert.Equal("1: 0", EventMachine.Text(new SessionMachine(keeper).Apply(entry).Events!));
        Assert.Throws<InvalidOperationException>(() => keeper.Kept.Publish("late"u8));
    }

    [Fact]
    public void Events_that_differ_are_found()
    {
        byte made = 0;
        SimWorld world = new(1, 3, new() { StateMachine = () => new DivergentEventMachine(made++), Workload = _news });
        Assert.Equal("watches", world.Run(Duration.Seconds(5)).Violation?.Checker);
    }

    [Theory]
    [InlineData(1, 3, new[] { 3 }, false, "differ from those published")]
    [InlineData(2, 3, new[] { 2, 3 }, false, "differ from those published")]
    [InlineData(3, 4, new int[0], false, "the state was restored")]
    [InlineData(1, 3, new int[0], true, "without a cause")]
    [InlineData(4, 5, new int[0], false, "has reported 5 as applied")]
    public void A_forged_reply_is_found(ulong after, ulong through, int[] batches, bool isLost, string text)
    {
        Watches watches = new(index => index);
        watches.Published(0, EntryAt(2), BatchAt(2));
        watches.Published(0, EntryAt(3), BatchAt(3));
        watches.Published(0, EntryAt(4) with { Restore = new(RestoreVerb.Commit) }, null);
        WatchReply reply = new(new(through), [.. batches.Select(BatchAt)]) { IsLost = isLost };
        ViolationException violation = Assert.Throws<ViolationException>(() =>
        {
            watches.Replied(new(0, new WatchRequest(new(after)), reply));
            watches.Published(0, EntryAt(5), null);
        });
        Assert.Contains(text, violation.Message, StringComparison.Ordinal);
    }

    private static AppliedEntry EntryAt(ulong index) => new(new(index), new(1), default, default, default);

    private static EventBatch BatchAt(int index) => new(new((ulong)index), [new byte[] { 1 }]);

    private static SimWorld Started(int servers)
    {
        SimWorld world = new(1, servers, new() { StateMachine = () => new EventMachine() });
        Assert.True(world.RunUntil(() => world.Leader is not null, Duration.Seconds(10)));
        world.RunFor(Duration.Seconds(30));
        return world;
    }

    private static LogIndex Write(SimWorld world, byte[] command)
    {
        SimRequest write = world.Propose(world.Leader!.Value, command);
        world.RunFor(_moment);
        return Assert.IsType<CommandReply>(write.Reply).Index;
    }

    private static WatchReply Watch(SimWorld world, LogIndex after)
    {
        SimRequest watch = world.Request(0, new WatchRequest(after));
        world.RunFor(_moment);
        return Assert.IsType<WatchReply>(watch.Reply);
    }

    private sealed class EntryKeepingMachine : EventMachine
    {
        public AppliedEntry Kept { get; private set; }

        public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result) => base.Apply(Kept = entry, result);
    }

    private sealed class DivergentEventMachine(byte name) : EventMachine
    {
        public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result) => entry.Publish([name]);
    }
}
