using RaftSim.Raft;
using RaftSim.Server;
using static RaftSim.Simulation.Tests.States.StateCoverageRig;

namespace RaftSim.Simulation.Tests.States;

/// <summary>
/// Tests the states of logs, requests, members and processes. Each is detected from what the world shows, and only if
/// it has really occurred.
/// </summary>
public sealed class LogAndRequestStateTests
{
    private readonly StateCoverageRig _rig = new();

    [Fact]
    public void Truncated_log_tails_are_counted()
    {
        _rig.Append(0, 1, 109);
        _rig.Say(0, truncateFrom: 101);
        Assert.False(_rig.Has(SimState.TailOfTenLost));
        _rig.Say(0, truncateFrom: 91);
        Assert.True(_rig.Has(SimState.TailOfTenLost));
        Assert.False(_rig.Has(SimState.TailOfHundredLost));
    }

    [Fact]
    public void Unknown_outcomes_are_distinguished()
    {
        ErrorReply unknown = new(ServerErrorKind.OutcomeUnknown, "");
        _rig.Apply(1, "before");
        _rig.Answer(0, Command("before"), unknown);
        Assert.True(_rig.Has(SimState.UnknownButDone));
        Assert.False(_rig.Has(SimState.UnknownThenDone));
        _rig.Answer(0, Command("later"), unknown);
        _rig.Apply(2, "later");
        Assert.True(_rig.Has(SimState.UnknownThenDone));
        _rig.End();
        Assert.False(_rig.Has(SimState.UnknownNeverDone));
        _rig.Answer(0, Command("never"), unknown);
        _rig.End();
        Assert.True(_rig.Has(SimState.UnknownNeverDone));
    }

    [Theory]
    [InlineData(4, false)]
    [InlineData(5, true)]
    public void A_majority_is_down_for_a_while(int seconds, bool isLong)
    {
        _rig.Stop(0);
        _rig.Now += Duration.Seconds(60);
        _rig.Stop(1);
        Assert.False(_rig.Has(SimState.ThreeDown));
        _rig.Now += Duration.Seconds(seconds);
        _rig.Restart(0);
        Assert.Equal(isLong, _rig.Has(SimState.MajorityDownFiveSeconds));
    }

    [Fact]
    public void A_server_with_another_disk_is_known_by_its_id()
    {
        _rig.Raise(0, ServerEventKind.Membership, Replaced(ReasonCode.SameAddress));
        Assert.True(_rig.Has(SimState.FormerSelfRemoved));
        Assert.False(_rig.Has(SimState.OldIdNewDisk));
        _rig.Raise(0, ServerEventKind.Membership, Replaced(ReasonCode.SameIdNewFolder));
        Assert.True(_rig.Has(SimState.OldIdNewDisk));

        static EventCode Replaced(ReasonCode reason) => new(EventAction.ReplaceServer, EventPhase.Issued, reason);
    }

    [Fact]
    public void A_message_to_an_earlier_installation_is_detected()
    {
        RaftMessage heartbeat = new() { Kind = RaftMessageKind.Heartbeat, From = Id(1), To = Id(0), Term = new Term(1) };
        _rig.Receive(0, heartbeat, new DiskId(1, 0));
        Assert.False(_rig.Has(SimState.ForFormerSelf));
        _rig.Receive(0, heartbeat, new DiskId(9, 9));
        Assert.True(_rig.Has(SimState.ForFormerSelf));
    }
}
