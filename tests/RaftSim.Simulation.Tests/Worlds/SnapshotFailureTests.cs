using System.Buffers;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>
/// Tests that failures of a state machine in its snapshots have the same consequences in a world as on a real server.
/// </summary>
public sealed class SnapshotFailureTests
{
    private static readonly Duration Span = Duration.Seconds(20);

    [Fact]
    public void A_failed_capture_is_reported_and_tried_again()
    {
        Listener listener = new();
        int captures = 0;

        // Each of the three servers first captures its initial state.
        SimWorld world = WorldOf(listener, step => step == "capture" && ++captures is > 3 and <= 6);

        world.Run(Span).RequireSuccess();

        Assert.Equal(3, listener.Texts.Count(text =>
            text.StartsWith("no snapshot of index ", StringComparison.Ordinal)
            && text.EndsWith("was taken: the state machine failed: no capture", StringComparison.Ordinal)));
        Assert.Contains(listener.Texts, text => text.StartsWith("snapshot taken at index ", StringComparison.Ordinal));
    }

    [Fact]
    public void A_failed_restore_stops_the_server()
    {
        SimWorld world = WorldOf(new Listener(), step => step == "restore");
        int leader = world.AwaitLeader();
        for (int i = 0; i < 50; i++)
        {
            world.Begin(leader, $"{i}");
        }

        world.RunFor(Duration.Seconds(2));
        world.Crash(leader);

        SimulationFailedException failure = Assert.Throws<SimulationFailedException>(() =>
        {
            world.Restart(leader);
            world.RunFor(Duration.Seconds(2));
        });
        Assert.Equal("no-fatal", failure.Result!.Violation!.Checker);
        Assert.EndsWith(
            "the snapshot cannot be restored: the state machine failed: no restore",
            failure.Result.Violation.Explanation,
            StringComparison.Ordinal);
    }

    [Fact]
    public void A_violation_in_a_snapshot_ends_the_run()
    {
        SimWorld world = WorldOf(new Listener(), _ => throw new ViolationException("ledger", "a page is missing"));

        Violation violation = Assert.IsType<Violation>(world.Run(Span).Violation);

        Assert.Equal(("ledger", "a page is missing"), (violation.Checker, violation.Explanation));
    }

    // A snapshot with invalid content violates an invariant. A real server would try again or stop, but a world
    // reports the defect.
    [Fact]
    public void A_broken_invariant_in_a_snapshot_ends_the_run()
    {
        SimWorld world = WorldOf(new Listener(), _ => throw new InvariantException("the pages are in order"));

        Violation violation = Assert.IsType<Violation>(world.Run(Span).Violation);

        Assert.Equal("no-exceptions", violation.Checker);
        Assert.Contains("the pages are in order", violation.Explanation, StringComparison.Ordinal);
    }

    private static SimWorld WorldOf(Listener listener, Func<string, bool> fails) => new(seed: 620, servers: 3, new SimOptions
    {
        Checkers = [listener],
        StateMachine = () => new FailingMachine(fails),
        Configure = (_, options) => options with { SnapshotEntries = 20 },
    });

    private sealed class Listener : IChecker
    {
        public string Name => "listener";

        public List<string> Texts { get; } = [];

        public void Raised(int server, in ServerEvent raised) => Texts.Add(raised.Text);
    }

    private sealed class FailingMachine(Func<string, bool> fails) : IStateMachine
    {
        private readonly TallyMachine _inner = new();

        public void Apply(in AppliedEntry entry, IBufferWriter<byte> result) => _inner.Apply(entry, result);

        public void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) => _inner.Query(query, result);

        public ISnapshotSource? Capture() =>
            fails("capture") ? throw new InvalidOperationException("no capture") : _inner.Capture();

        public ISnapshotSink BeginRestore() =>
            fails("restore") ? throw new InvalidOperationException("no restore") : _inner.BeginRestore();
    }
}
