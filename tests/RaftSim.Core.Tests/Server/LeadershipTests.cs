using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests how a term of leadership begins and ends, and when a leader changes the configuration.</summary>
public sealed class LeadershipTests
{
    [Fact]
    public void A_new_leader_writes_the_first_settings_and_starts_autopilot()
    {
        PartsRig rig = new(nonVoters: []);
        Leadership leadership = rig.Leadership;
        Assert.False(leadership.TryChangeTerm(rig.Now));
        rig.Elect();

        Assert.Equal([true, false], [leadership.TryChangeTerm(rig.Now), leadership.TryChangeTerm(rig.Now)]);
        Assert.False(leadership.RunDueWork(rig.Now));
        Assert.Equal([true, false], [leadership.TryBecomeReady(rig.Now), leadership.TryBecomeReady(rig.Now)]);
        Assert.Equal([true, false], [leadership.RunDueWork(rig.Now), leadership.RunDueWork(rig.Now)]);
        Assert.Equal(MonoTime.Never, leadership.NextDeadline);

        rig.Settle();
        leadership.RunDueWork(rig.Now);

        Assert.Single(rig.Events, static happened => happened.Kind == ServerEventKind.AutopilotConfigChanged);
        Assert.True(leadership.Autopilot.Driver.IsRunning);
    }

    [Fact]
    public void A_deposed_leader_stops_its_duties()
    {
        PartsRig rig = Leading([2]);
        RaftMessage heartbeat = new() { Kind = RaftMessageKind.Heartbeat, From = new("s2"), To = new("s1"), Term = new(9) };

        rig.Self.Raft.Receive(heartbeat, rig.Now);

        Assert.True(rig.Leadership.TryChangeTerm(rig.Now));
        Assert.Equal((null, MonoTime.Never), (rig.Leadership.Term, rig.Leadership.NextDeadline));
        Assert.Null(rig.Leadership.Autopilot.StateAt(rig.Now));
        rig.Welcome(PartsRig.From(3));
        Assert.Equal(["s1", "s2"], Members(rig));
    }

    // Otherwise a leader whose disk hangs would keep every command that it has refused.
    [Fact]
    public void A_leader_without_capacity_drops_a_command_that_has_timed_out()
    {
        PartsRig rig = Leading([]);
        ProposeRequest request = new(new byte[Limits.CommandBytesMax]);
        PendingRequest pending = null!;
        for (ulong sequence = 1; sequence <= 8 && pending?.IsDeferred != true; sequence++)
        {
            pending = new(new(new("s1"), 1, sequence), request);
            rig.Requests.TryAdd(pending);
            UserCommand command = new(request.Payload) { Id = pending.Command, Time = default };
            rig.Leadership.Proposer.Propose(pending, command, rig.Now);
        }

        rig.Leadership.RunDueWork(rig.Now);
        Assert.True(pending!.IsDeferred);

        rig.Requests.Remove(pending);
        rig.Leadership.RunDueWork(rig.Now);

        Assert.False(pending.IsDeferred);
    }

    [Fact]
    public void A_leader_admits_initial_peers()
    {
        PartsRig rig = Leading([]);

        rig.Welcome(PartsRig.From(9));
        rig.Welcome(PartsRig.From(2));

        Assert.Equal(["s1", "s2"], Members(rig));
        Assert.Equal(1, rig.Self.Raft.Configuration.VoterCount);
        ServerEvent refusal = Assert.Single(rig.Events, static happened => happened.Code.Reason == ReasonCode.NotListed);
        Assert.EndsWith($"start it with {SettingNames.Join}", refusal.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a2", "s3", ReasonCode.SameAddress)]
    [InlineData("a3", "s2", ReasonCode.SameName)]
    public void A_predecessor_is_removed_only_after_it_has_failed(string address, string name, ReasonCode reason)
    {
        PartsRig rig = Leading([2]);
        rig.Hear(PartsRig.From(2, PartsRig.Cluster));
        Envelope successor = PartsRig.From(3, address: address, name: name);

        rig.Welcome(successor);
        Assert.Equal(["s1", "s2"], Members(rig));

        rig.Now += rig.Self.Options.FailureTimeout * 2;
        rig.Welcome(successor);
        Assert.Equal(["s1"], Members(rig));
        Assert.Contains(
            new(EventAction.ReplaceServer, EventPhase.Issued, reason), rig.Events.Select(static happened => happened.Code));

        rig.Welcome(successor);
        Assert.Equal(["s1", "s3"], Members(rig));
    }

    [Fact]
    public void A_predecessor_that_was_never_heard_from_has_its_name_from_the_peer_list()
    {
        PartsRig rig = Leading([2]);
        Envelope successor = PartsRig.From(3, name: "s2");

        rig.Welcome(successor);
        Assert.Equal(["s1", "s2"], Members(rig));

        rig.Now += rig.Self.Options.FailureTimeout * 2;
        rig.Welcome(successor);
        rig.Welcome(successor);
        Assert.Equal(["s1", "s3"], Members(rig));
    }

    [Fact]
    public void A_stale_name_in_the_peer_list_removes_no_server_that_responds()
    {
        PartsRig rig = Leading([2]);
        Envelope namesake = PartsRig.From(3, name: "s2");
        rig.Now += rig.Self.Options.FailureTimeout * 2;
        rig.Members.RecordContact(PartsRig.From(2, PartsRig.Cluster), rig.Now).AnsweredAt = rig.Now;

        rig.Welcome(namesake);
        Assert.Equal(["s1", "s2"], Members(rig));

        rig.Hear(PartsRig.From(2, PartsRig.Cluster, name: "renamed"));
        rig.Welcome(namesake);
        Assert.Equal(["s1", "s2", "s3"], Members(rig));
    }

    [Fact]
    public void A_stale_name_in_the_peer_list_removes_no_failed_server_that_has_announced_another()
    {
        PartsRig rig = Leading([2]);
        rig.Hear(PartsRig.From(2, PartsRig.Cluster, name: "renamed"));
        rig.Now += rig.Self.Options.FailureTimeout * 2;

        rig.Welcome(PartsRig.From(3, name: "s2"));

        Assert.Equal(["s1", "s2", "s3"], Members(rig));
    }

    [Fact]
    public void A_stale_name_in_the_peer_list_is_not_reported_as_a_duplicate()
    {
        PartsRig rig = Leading([2, 3]);

        rig.Hear(PartsRig.From(3, PartsRig.Cluster, name: "s2"));
        Assert.DoesNotContain(rig.Events, static happened => happened.Code.Reason == ReasonCode.SameName);

        rig.Hear(PartsRig.From(2, PartsRig.Cluster));
        Assert.Contains(rig.Events, static happened => happened.Code.Reason == ReasonCode.SameName);
    }

    private static PartsRig Leading(int[] nonVoters)
    {
        PartsRig rig = new(nonVoters);
        rig.Elect();
        Assert.True(rig.Leadership.TryChangeTerm(rig.Now) && rig.Leadership.TryBecomeReady(rig.Now));
        rig.Leadership.RunDueWork(rig.Now);
        rig.Settle();
        rig.Leadership.RunDueWork(rig.Now);
        Assert.True(rig.Leadership.Autopilot.Driver.IsRunning);
        return rig;
    }

    private static IEnumerable<string> Members(PartsRig rig) =>
        rig.Self.Raft.Configuration.Servers.ToArray().Select(static server => server.Id.ToString());
}
