namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>
/// Tests seeds that once failed, and explains their failures. They run as on the command line:
/// <c>simulate --seed N</c>.
/// </summary>
public sealed class PinnedSeedTests
{
    // Goal: seeds that failed once now succeed.
    // 100563, 101950: the only server that knew the first configuration was wiped before anything was committed, and
    // the others formed another cluster. That is correct (docs/decisions/0002), but the fault budget must not allow the
    // wipe.
    // 602679, 800574: a server with a disk that was full until just before the faults ended waited ten more seconds
    // before it fetched the snapshot that it needed. So did a server that had abandoned its own snapshot for the
    // leader's.
    // 900463: a session expired after a tenth of its lifetime. A leader that got a request in the same step in which it
    // was elected counted the time since its start as time in which it had led.
    // 545 of four servers: a server with a wiped disk returned under its id between two autopilot states, took over the
    // status of its earlier installation, and got a vote before the stabilization time.
    // 1001458 of five servers: a paused server counted as undisturbed while its disk was still stalled.
    // 3000781 of five servers, false alarm: a server started an election, for which it had been promised votes, before
    // the leader of that time was elected.
    // 4007281 of four servers, false alarm: a leader that was asked for a transfer learned only then that a successor
    // had been elected, which was already down again when the request was sent.
    // 4007445 of five servers, false alarm: callers sent only reads, and no write for eight seconds.
    // 5003515 of five servers, false alarm: a removal that was requested before the faults ended was committed after
    // all servers had been seen to vote, and the removed server was then expected to lead.
    // 5010681 of five servers, false alarm: a bit rotted after a starting server had read its disk and before its start
    // was complete. The successful start was treated as proof that the disk was intact.
    // 5015697 of four servers, false alarm: a server that started on a full disk gave up when there was space again.
    // 5022156 of three servers, false alarm: the writes were sent to the isolated server.
    // 5028824 of three servers, false alarm: the leader's disk was stalled, and all servers waited for one that had
    // much to catch up.
    // 5031637 of three servers: a leader with a hanging disk could not send its snapshot to the server that it needed
    // for a majority, and continued to lead although a third server had written its whole log.
    // 5051306 of three servers, false alarm: a server led only within one step, in which it reported that it already
    // leads.
    // 90074628 of four servers, false alarm: a request for pre-votes was created again for a newer term and arrived
    // late, with the log as it was when it was created.
    // 707721967 of four servers, false alarm: a removal reduced the quorum, and the time before the removal counted,
    // too.
    [Theory]
    [InlineData(100563)]
    [InlineData(101950)]
    [InlineData(602679, 4)]
    [InlineData(800574, 3)]
    [InlineData(900463, 3)]
    [InlineData(545, 4)]
    [InlineData(1001458, 5)]
    [InlineData(3000781, 5)]
    [InlineData(4007281, 4)]
    [InlineData(4007445, 5)]
    [InlineData(5003515, 5)]
    [InlineData(5010681, 5)]
    [InlineData(5015697, 4)]
    [InlineData(5022156, 3)]
    [InlineData(5028824, 3)]
    [InlineData(5031637, 3)]
    [InlineData(5051306, 3)]
    [InlineData(90074628, 4)]
    [InlineData(707721967, 4)]
    public void A_seed_that_failed_once_succeeds(ulong seed, int? servers = null) =>
        SimWorld.Swarm(seed, servers, zones: 0).Run(Duration.Seconds(60)).RequireSuccess();

    // Goal: default worlds with rare coincidences succeed.
    [Theory]
    [InlineData(1900000040)] // A voter is removed as an upgrade begins to count.
    [InlineData(1900001206)] // A folder has two snapshots, and the older one suffices.
    [InlineData(1900004417)] // An old release asks to join in the moment of its upgrade.
    [InlineData(1900007576)] // The target of a transfer is removed meanwhile.
    [InlineData(1900008347)] // The check of a restore, which has no time limit, is lost on its way to the leader.
    [InlineData(1900008928)] // A leader's disk hangs while its only follower needs entries from it.
    [InlineData(1900010365)] // A lease rests on the promise of a server that was wiped since.
    [InlineData(1900014008)] // A server starts on a full disk from a state that is ahead of its log.
    [InlineData(1900021358)] // A follower gets a late announcement with an earlier version of its leader.
    [InlineData(1900024709)] // A new leader learns of a zone just before a round, and of its health just after it.
    [InlineData(1900029982)] // A follower applies new settings before it has stored them.
    public void A_default_world_that_failed_once_succeeds(ulong seed) =>
        SimWorld.Swarm(seed).Run(Duration.Seconds(60)).RequireSuccess();

    // Goal: no false alarm when a promotion completes a majority, and late replies of an earlier membership follow.
    [Fact]
    public void A_late_reply_makes_no_commit_due() => SimWorld.Swarm(1500001409).Run(Duration.Seconds(60)).RequireSuccess();

    // Goal: a leader is elected after all servers have moved, although only the former leader has stored its own removal.
    [Fact]
    public void A_server_that_is_being_removed_may_move() =>
        SimWorld.Swarm(1500078260).Run(Duration.Seconds(60)).RequireSuccess();

    // Goal: no false alarm when a leader's heartbeat and its request for votes reach a server in its first step.
    [Fact]
    public void A_promise_may_end_at_the_start() => SimWorld.Swarm(1710066486).Run(Duration.Seconds(60)).RequireSuccess();

    // Goal: no false alarm when the last step of a restore is lost just before the faults end.
    [Fact]
    public void A_restore_may_be_answered_late() => SimWorld.Swarm(1720009761).Run(Duration.Seconds(60)).RequireSuccess();

    // Goal: no false alarm when a state shows a server as alive that was just admitted and has not answered yet.
    [Fact]
    public void A_newcomer_has_time_to_answer() => SimWorld.Swarm(1800000005).Run(Duration.Seconds(60)).RequireSuccess();

    // Goal: a server that was once the only voter, and returns with a wiped disk, does not elect itself while it catches up.
    [Fact]
    public void A_wiped_server_does_not_inherit_its_former_vote() => SimScenario.Parse("""
        swarm
        seed 206
        servers 4
        zones 0
        faults isolate,crash,wipe,configure,remove,upgrade,leave,force-leave
        """).Run().RequireSuccess();

    // Goal: no false alarm when a leader marks a moved server as failed, although a late answer came from its old address.
    [Fact]
    public void A_late_answer_from_an_old_address_need_not_count() =>
        SimWorld.Swarm(1820000276).Run(Duration.Seconds(60)).RequireSuccess();

    // Goal: the four first servers form no second cluster when they lose their disks after newer servers have taken over.
    [Fact]
    public void The_first_servers_form_only_one_cluster() =>
        SimWorld.Swarm(1710071752).Run(Duration.Seconds(60)).RequireSuccess();
}
