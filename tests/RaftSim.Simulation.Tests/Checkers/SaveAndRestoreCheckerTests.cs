using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Tests.Worlds;
using static RaftSim.Simulation.Tests.Checkers.Forge;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Tests the checkers of saves and restores with forged replies, in a cluster whose state has two parts.</summary>
public sealed class SaveAndRestoreCheckerTests
{
    private const ulong Forged = 2;

    private static readonly ErrorReply _gone = new(ServerErrorKind.NotFound, "gone");
    private static readonly ErrorReply _refused = new(ServerErrorKind.Refused, "no");

    private readonly SimWorld _world = new(seed: 1, servers: 3, new SimOptions
    {
        Configure = (_, options) => options with { StateLimits = new(SavedPartBytes: 600) },
    });

    private readonly SnapshotSaveChecker _saves;
    private readonly RestoreReplyChecker _restores;
    private readonly int _leader;
    private readonly SavedPartReply _first;

    public SaveAndRestoreCheckerTests()
    {
        _saves = _world.Checkers.Find<SnapshotSaveChecker>()!;
        _restores = _world.Checkers.Find<RestoreReplyChecker>()!;
        _leader = _world.AwaitLeader();
        _world.Commit(_leader, "before");
        _first = _world.Ask<SavedPartReply>(_leader, new SaveSnapshotRequest(Stale: true));
    }

    // The second part is from the state of the first one, although a command came between them. Any other is detected.
    [Fact]
    public void Parts_of_different_states_are_detected()
    {
        Answer(new(Stale: false), _first with { Save = Forged });
        _world.Commit(_leader, "between");
        Assert.True(_world.Ask<SavedPartReply>(_leader, Next()).IsLast);
        SavedPartReply later = _world.Ask<SavedPartReply>(_leader, new SaveSnapshotRequest(Stale: true));
        later = _world.Ask<SavedPartReply>(_leader, new SaveSnapshotRequest(Stale: true, later.Save, 1));

        ViolationException violation = Assert.Throws<ViolationException>(
            () => Answer(new(Stale: false, Forged, 1), later with { Save = Forged, Last = _first.Last }));

        Assert.Equal("saved-states", violation.Checker);
        Assert.EndsWith("another state of the state machine", violation.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Wrong_parts_are_detected()
    {
        Caught(_saves, () => Answer(new(Stale: false), _first with { Save = Forged, IsLast = true }));
        Caught(_saves, () => Answer(Next() with { Part = 2 }, _first with { Part = 2 }));
        Caught(_saves, () => Answer(Next() with { Part = 0 }, _first with { Content = _first.Content[1..] }));
        _world.Commit(_leader, "later");
        Caught(_saves, () => Answer(new(Stale: false), _first with { Save = Forged + 2 }));
    }

    // A copy may be gone after a pause of 30 s, or after four newer ones. Before that, its loss is detected.
    [Theory]
    [InlineData(20, 0, 11, 0)]
    [InlineData(0, 3, 0, 1)]
    public void A_copy_that_is_dropped_too_soon_is_detected(int seconds, int copies, int moreSeconds, int moreCopies)
    {
        Disturb(seconds, copies);
        Caught(_saves, () => Answer(Next(), _gone));
        Disturb(moreSeconds, moreCopies);
        Assert.Equal(ServerErrorKind.NotFound, _world.Ask<ErrorReply>(_leader, Next()).Kind);

        void Disturb(int pause, int others)
        {
            _world.RunFor(Duration.Seconds(pause));
            for (int i = 0; i < others; i++)
            {
                _world.Ask<SavedPartReply>(_leader, new SaveSnapshotRequest(Stale: true));
            }
        }
    }

    [Fact]
    public void A_false_answer_to_a_step_is_detected()
    {
        LogIndex restore = WriteState();
        RestoreSnapshotRequest verify = new(new(RestoreVerb.Verify, restore, 2));
        LogIndex verified = _world.Ask<CommandReply>(_leader, verify).Index;
        Caught(_restores, () => _restores.Replied(new(_leader, verify, _refused)));

        RestoreSnapshotRequest commit = new(new(RestoreVerb.Commit, restore, 2));
        _restores.Requested(_leader, commit);
        Caught(_restores, () => _restores.Replied(new(_leader, commit, new CommandReply(verified, default))));
    }

    [Fact]
    public void A_commit_that_is_refused_without_a_reason_is_detected()
    {
        LogIndex restore = WriteState();
        _world.Ask<CommandReply>(_leader, new RestoreSnapshotRequest(new(RestoreVerb.Verify, restore, 2)));
        RestoreSnapshotRequest commit = new(new(RestoreVerb.Commit, restore, 2));
        _restores.Requested(_leader, commit);
        _restores.Replied(new(_leader, commit, _refused));

        SimulationFailedException failure = Assert.Throws<SimulationFailedException>(() => _world.Commit(_leader, "next"));

        Assert.Equal("restore-answers", failure.Result?.Violation?.Checker);
    }

    // A part that is written after the check was never verified. Its commit would stop every server, so it is refused.
    [Fact]
    public void A_state_that_has_grown_since_its_check_is_not_committed()
    {
        LogIndex restore = WriteState();
        _world.Ask<CommandReply>(_leader, new RestoreSnapshotRequest(new(RestoreVerb.Verify, restore, 2)));
        _world.Ask<CommandReply>(_leader, new RestoreSnapshotRequest(new(RestoreVerb.Write, restore, 2), new byte[1]));

        ErrorReply refusal = _world.Ask<ErrorReply>(_leader, new RestoreSnapshotRequest(new(RestoreVerb.Commit, restore, 3)));

        Assert.Equal($"restore {restore} was not verified", refusal.Text);
        _world.Commit(_leader, "after");
        _world.AwaitTally(2);
    }

    // A server that has applied the end of a restore must not keep it, because it would never take a snapshot again.
    [Fact]
    public void A_restore_that_is_kept_after_its_end_is_detected()
    {
        RestoreSnapshotRequest abandon = new(new(RestoreVerb.Abandon, WriteState()));
        LogIndex end = _world.Ask<CommandReply>(_leader, abandon).Index;
        WriteState();
        Raft.RaftStatus earlier = _world.Status(_leader) with { Applied = end, HandedOut = end };
        ServerObservation seen = new(_leader, 1, default, earlier, earlier, default, _world.At(_leader).Log, end);

        Assert.Contains("keeps a restore", Caught(_restores, () => _restores.Observe(seen)), StringComparison.Ordinal);
    }

    private SaveSnapshotRequest Next() => new(Stale: true, _first.Save, 1);

    // Begins to restore the saved state, and writes both parts. Returns the name of the restore.
    private LogIndex WriteState()
    {
        SavedPartReply[] parts = [_first, _world.Ask<SavedPartReply>(_leader, Next())];
        LogIndex restore = _world.Ask<CommandReply>(
            _leader, new RestoreSnapshotRequest(new(RestoreVerb.Begin), "TallyMachine"u8.ToArray())).Index;
        foreach (SavedPartReply part in parts)
        {
            _world.Ask<CommandReply>(
                _leader, new RestoreSnapshotRequest(new(RestoreVerb.Write, restore, part.Part), part.Content));
        }

        return restore;
    }

    private void Answer(SaveSnapshotRequest request, ServerReply reply)
    {
        _saves.Requested(_leader, request);
        _saves.Replied(new(_leader, request, reply));
    }
}
