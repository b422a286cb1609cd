using System.Text;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests client sessions with whole clusters. Source: dissertation §6.3.</summary>
public sealed class SessionTests
{
    private static readonly Duration _lifetime = Duration.Seconds(20);

    [Fact]
    public void A_command_repeated_through_another_server_is_applied_once()
    {
        SimWorld world = new(seed: 31);
        int leader = world.AwaitLeader();
        LogIndex session = Open(world, leader);
        CommandReply first = world.Ask<CommandReply>(leader, Command(session, 1, "once"));

        CommandReply again = world.Ask<CommandReply>(world.Next(leader), Command(session, 1, "once"));

        Assert.Equal(first.Index, again.Index);
        Assert.Equal(first.Result.ToArray(), again.Result.ToArray());
        world.AwaitTally(1);
    }

    [Fact]
    public void A_server_retries_automatically_when_the_leader_is_lost()
    {
        SimWorld world = new(seed: 32, servers: 5);
        int leader = world.AwaitLeader();
        int follower = world.Next(leader);
        LogIndex session = Open(world, follower);
        world.Isolate(leader);
        SimRequest request = world.Request(follower, Command(session, 1, "patience"));

        world.Await(() => request.IsOver, "an answer");

        Assert.IsType<CommandReply>(request.Reply);
        Assert.True(request.AnsweredAt - request.AskedAt < Duration.Seconds(6), $"took {request.AnsweredAt - request.AskedAt}");
        world.Heal();
        world.AwaitTally(1);
    }

    [Fact]
    public void A_deposed_leader_continues_with_the_next_one()
    {
        SimWorld world = new(seed: 33, servers: 5);
        int leader = world.AwaitLeader();
        LogIndex session = Open(world, leader);
        world.Isolate(leader);
        SimRequest[] requests =
        [
            .. Enumerable.Range(1, 100).Select(i => world.Request(
                leader, new ProposeRequest(Encoding.UTF8.GetBytes($"{i}")) { Session = new(session, (ulong)i, 1) })),
        ];
        world.AwaitLeaderOtherThan(leader);
        world.Heal();
        Duration healed = world.Now;
        world.Await(() => requests.All(request => request.IsOver), "answers");

        AssertEach(requests, request => Assert.IsType<CommandReply>(request.Reply));
        Assert.True(world.Now - healed < Duration.Seconds(1), $"took {world.Now - healed}");
        world.AwaitTally(100);
    }

    [Fact]
    public void A_command_that_was_already_sent_waits_for_a_leader_until_its_deadline()
    {
        SimWorld world = new(seed: 44);
        int leader = world.AwaitLeader();
        int follower = world.Next(leader);
        LogIndex session = Open(world, follower);
        SimRequest request = world.Request(follower, Command(session, 1, "sent in vain"));
        world.Crash(leader);
        world.Crash(world.Next(follower));
        world.RunFor(Duration.Milliseconds(5_500));
        Assert.False(request.IsOver);
        world.Restart(leader);
        world.Await(() => request.IsOver, "an answer");

        Assert.IsType<CommandReply>(request.Reply);
    }

    [Fact]
    public void A_lost_message_is_sent_again()
    {
        SimWorld world = new(seed: 45);
        int leader = world.AwaitLeader();
        int follower = world.Next(leader);
        LogIndex session = Open(world, follower);
        world.Block(follower, leader);
        SimRequest request = world.Request(follower, Command(session, 1, "lost"));
        world.RunFor(Duration.Milliseconds(100));
        world.Heal();
        world.Await(() => request.IsOver, "an answer");

        Assert.IsType<CommandReply>(request.Reply);
        Assert.Equal(leader, world.Leader);
        Assert.True(request.AnsweredAt - request.AskedAt < Duration.Seconds(2), $"took {request.AnsweredAt - request.AskedAt}");
    }

    [Fact]
    public void A_command_that_was_already_sent_is_not_reported_as_refused()
    {
        SimWorld world = new(seed: 34);
        int leader = world.AwaitLeader();
        int follower = world.Next(leader);
        LogIndex session = Open(world, follower);
        world.Block(leader, follower);
        SimRequest request = world.Request(follower, Command(session, 1, "heard by the leader"));
        world.Await(() => world.Tally(leader) == 1, "the leader has applied it");
        world.Isolate(follower);

        world.Await(() => request.IsOver, "an answer");

        Assert.Equal(ServerErrorKind.OutcomeUnknown, Assert.IsType<ErrorReply>(request.Reply).Kind);
        world.Heal();
        CommandReply reply = world.Ask<CommandReply>(follower, Command(session, 1, "heard by the leader"));
        Assert.True(reply.Index > session);
        world.AwaitTally(1);
    }

    [Fact]
    public void A_session_that_is_not_used_expires()
    {
        SimWorld world = new(seed: 35);
        int leader = world.AwaitLeader();
        LogIndex kept = Open(world, leader);
        LogIndex unused = Open(world, leader);
        for (int i = 0; i < 3; i++)
        {
            world.RunFor(Duration.Seconds(15));
            world.Ask<DoneReply>(leader, new KeepSessionRequest(kept));
        }

        ErrorReply gone = world.Ask<ErrorReply>(leader, Command(unused, 1, "too late"));
        world.Ask<CommandReply>(leader, Command(kept, 1, "in time"));

        Assert.Equal(ServerErrorKind.SessionGone, gone.Kind);
        Assert.StartsWith($"session {unused} is not open: it expired", gone.Text, StringComparison.Ordinal);
        Assert.Equal(ServerErrorKind.SessionGone, world.Ask<ErrorReply>(leader, new KeepSessionRequest(unused)).Kind);
        world.AwaitTally(1);
    }

    [Fact]
    public void Neither_absent_leaders_nor_wall_clocks_expire_a_session()
    {
        long year = Duration.Seconds(365L * 24 * 3600).Nanos;
        SimWorld world = new(seed: 36, options: new SimOptions
        {
            Configure = (number, options) =>
                options with { WallClockOrigin = new WallTime(options.WallClockOrigin.UnixNanos + (number * year)) },
        });
        int leader = world.AwaitLeader();
        LogIndex session = Open(world, leader);
        world.Crash(leader);
        world.Crash(world.Next(leader));
        world.RunFor(_lifetime * 10);
        world.Restart(leader);
        world.Restart(world.Next(leader));
        for (int i = 0; i < 3; i++)
        {
            leader = world.AwaitLeader();
            world.Ask<CommandReply>(leader, Command(session, (ulong)i + 1, $"by {leader}"));
            world.Crash(leader);
            world.AwaitLeaderOtherThan(leader);
            world.Restart(leader);
        }

        world.AwaitTally(3);
    }

    // Snapshots contain the sessions and their results, so a server that was restored from one applies no command
    // twice and gives the same replies.
    [Fact]
    public void Sessions_survive_in_snapshots()
    {
        SimWorld world = new(seed: 37, options: new SimOptions
        {
            Configure = (_, options) => options with { SnapshotEntries = 8, TrailingEntries = 0, SnapshotChunkBytes = 64 },
        });
        int leader = world.AwaitLeader();
        LogIndex session = Open(world, leader);
        CommandReply first = world.Ask<CommandReply>(leader, Command(session, 1, "remembered"));
        int late = world.Next(leader);
        world.Crash(late);
        for (int i = 0; i < 40; i++)
        {
            world.Commit(leader, $"filler {i}");
        }

        world.Restart(late);
        world.AwaitTally(41);
        Assert.True(world.Status(late).Snapshot.Index > first.Index);
        world.Ask<TransferLeadershipReply>(leader, new TransferLeadershipRequest(world.Status(late).Self.Value, null));

        CommandReply again = world.Ask<CommandReply>(late, Command(session, 1, "remembered"));

        Assert.Equal(first.Index, again.Index);
        Assert.Equal(first.Result.ToArray(), again.Result.ToArray());
        world.AwaitTally(41);
    }

    // A session expires even if leaders have changed or restarted, because the time under all leaders counts.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_session_expires_under_a_leader_that_was_not_there_when_it_was_used(bool allRestart)
    {
        SimWorld world = new(seed: 41);
        int leader = world.AwaitLeader();
        LogIndex other = world.Ask<SessionReply>(leader, new OpenSessionRequest(Duration.Seconds(10_000))).Session;
        world.RunFor(Duration.Seconds(900));
        world.Ask<DoneReply>(leader, new KeepSessionRequest(other));
        LogIndex session = Open(world, leader);
        foreach (int server in allRestart ? (int[])[0, 1, 2] : [leader])
        {
            world.Crash(server);
        }

        world.Restart(0);
        world.Restart(1);
        world.Restart(2);
        leader = world.AwaitLeader();
        world.RunFor(_lifetime * 2);
        Assert.Equal(leader, world.Leader);

        Assert.Equal(
            ServerErrorKind.SessionGone, world.Ask<ErrorReply>(leader, new KeepSessionRequest(session)).Kind);
        world.Ask<DoneReply>(leader, new KeepSessionRequest(other));
    }

    [Fact]
    public void A_command_that_waits_for_an_election_is_proposed_once()
    {
        for (ulong seed = 100; seed < 120; seed++)
        {
            SimWorld world = new(seed, servers: 3, new SimOptions { StepMean = Duration.Milliseconds(15) });
            int leader = world.AwaitLeader();
            LogIndex session = world.Ask<SessionReply>(leader, new OpenSessionRequest(Duration.Seconds(1_000))).Session;
            int follower = world.Next(leader);
            int other = world.Next(follower);
            world.RunFor(Duration.Seconds(1));
            world.Crash(leader);
            world.Crash(other);
            world.RunFor(Duration.Seconds(3));
            world.Restart(other);
            SimRequest[] asked =
            [
                .. Enumerable.Range(1, 200).Select(i => world.Request(
                    i % 2 == 0 ? other : follower,
                    new ProposeRequest(Encoding.UTF8.GetBytes($"{i}")) { Session = new(session, (ulong)i, 1) })),
            ];
            world.Await(() => asked.All(request => request.IsOver), "answers");

            AssertEach(asked, request => Assert.IsType<CommandReply>(request.Reply));
            LogIndex last = world.Status(world.Leader!.Value).LastIndex;
            Assert.True(last <= session + 203, $"seed {seed}: the log grew from {session} to {last} for 200 commands");
        }
    }

    [Fact]
    [Extended]
    public void A_busy_leader_is_not_flooded_with_retries()
    {
        SimWorld world = new(seed: 60, servers: 3, new SimOptions { ApplyMean = Duration.Seconds(2) });
        int leader = world.AwaitLeader();
        LogIndex session = Open(world, leader);
        world.RunFor(Duration.Seconds(1));
        for (int i = 0; i < Limits.PendingRequestsMax; i++)
        {
            world.Propose(leader, BitConverter.GetBytes(i));
        }

        SimRequest[] asked =
        [
            .. Enumerable.Range(1, 100).Select(i => world.Request(
                world.Next(leader),
                new ProposeRequest(Encoding.UTF8.GetBytes($"busy {i}")) { Session = new(session, (ulong)i, 1) })),
        ];
        long sent = world.Network.Sent;
        world.RunFor(Duration.Milliseconds(1_500));
        Assert.True(world.Network.Sent - sent < 3_000, $"{world.Network.Sent - sent} messages in 1.5 s");

        world.Await(() => asked.All(request => request.IsOver), "answers");
        AssertEach(asked, request => Assert.True(
            request.Reply is CommandReply or ErrorReply { Kind: ServerErrorKind.OutcomeUnknown }, $"{request.Reply}"));
    }

    // A leader is deposed while it handles a forwarded command, and later leads again. It then accepts the
    // command again, although it still waits for the first attempt.
    [Fact]
    public void A_leader_that_returns_gets_the_command_again()
    {
        SimWorld world = new(seed: 42, servers: 5);
        int first = world.AwaitLeader();
        int follower = world.Next(first);
        LogIndex session = Open(world, follower);

        // Only the server with the request reaches the leader, so the leader cannot commit the command.
        foreach (int other in Enumerable.Range(0, 5).Where(server => server != first && server != follower))
        {
            world.Block(first, other);
            world.Block(other, first);
        }

        SimRequest request = world.Request(follower, Command(session, 1, "twice over"));
        int second = world.AwaitLeaderOtherThan(first);
        world.Heal();
        world.Ask<TransferLeadershipReply>(second, new TransferLeadershipRequest(world.Status(first).Self.Value, null));
        world.Await(() => request.IsOver, "an answer");

        Assert.IsType<CommandReply>(request.Reply);
        Assert.True(request.AnsweredAt - request.AskedAt < Duration.Seconds(9), $"took {request.AnsweredAt - request.AskedAt}");
        world.AwaitTally(1);
    }

    // A former leader that was restored from a snapshot cannot see which entry replaced its command, so it sends
    // the command again.
    [Fact]
    public void A_command_that_a_snapshot_covers_is_sent_again()
    {
        SimWorld world = new(seed: 43, options: new SimOptions
        {
            Configure = (_, options) =>
                options with { SnapshotEntries = 8, TrailingEntries = 0, RequestTimeout = Duration.Seconds(30) },
        });
        int leader = world.AwaitLeader();
        LogIndex session = Open(world, leader);
        world.Isolate(leader);
        SimRequest request = world.Request(leader, Command(session, 1, "left behind"));
        int next = world.AwaitLeaderOtherThan(leader);
        for (int i = 0; i < 40; i++)
        {
            world.Commit(next, $"filler {i}");
        }

        world.Heal();
        world.Await(() => request.IsOver, "an answer");

        Assert.IsType<CommandReply>(request.Reply);
        world.AwaitTally(41);
    }

    [Fact]
    public void An_invalid_value_is_refused_with_its_name()
    {
        SimWorld world = new(seed: 38);
        int leader = world.AwaitLeader();
        LogIndex session = Open(world, leader);
        Assert.Equal(
            "lifetime 999ms of a session: must be 1s to 720h0m0s",
            world.Ask<ErrorReply>(leader, new OpenSessionRequest(Duration.Milliseconds(999))).Text);
        foreach (SessionNumber wrong in (SessionNumber[])
            [new(session, 0, 0), new(session, 1, 0), new(session, 1, 2), new(session, 257, 1)])
        {
            ErrorReply error = world.Ask<ErrorReply>(leader, new ProposeRequest(new byte[8]) { Session = wrong });
            Assert.Equal(ServerErrorKind.Refused, error.Kind);
            Assert.StartsWith($"number {wrong.Number} of session {session}", error.Text, StringComparison.Ordinal);
        }

        world.Ask<CommandReply>(leader, new ProposeRequest(new byte[8]) { Session = new(session, 257, 2) });
        world.Ask<DoneReply>(leader, new CloseSessionRequest(session));
        world.Ask<DoneReply>(leader, new CloseSessionRequest(session));
        Assert.Equal(ServerErrorKind.SessionGone, world.Ask<ErrorReply>(leader, Command(session, 258, "closed")).Kind);
    }

    private static LogIndex Open(SimWorld world, int server) =>
        world.Ask<SessionReply>(server, new OpenSessionRequest(_lifetime)).Session;

    private static ProposeRequest Command(LogIndex session, ulong number, string text) =>
        new(Encoding.UTF8.GetBytes(text)) { Session = new SessionNumber(session, number, number) };
}
