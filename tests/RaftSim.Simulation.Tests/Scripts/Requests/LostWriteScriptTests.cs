using RaftSim.Raft;
using RaftSim.Server;
using static RaftSim.Simulation.Tests.Scripts.TimedCluster;
using static RaftSim.Simulation.Tests.Scripts.ScriptedCluster;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Loses or repeats writes on their way to the log. Each must be applied once, as soon as its server can know that this is safe.
/// Source: docs/internals/RAFT.md, "In-doubt writes".
/// </summary>
public sealed class LostWriteScriptTests
{
    // Each write is applied once, or is reported as unknown. The next leader may be the same server. No log shows whether
    // a transfer has happened.
    [Theory]
    [Seeds]
    public void A_leader_is_lost_with_forwarded_writes(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form();
        LogIndex session = SessionScriptTests.Open(cluster);
        cluster.Forwarding = Forwarding.Lost;
        ServerRequest[] writes =
            [Note("note"), SessionScriptTests.Numbered(session, 1, 1), new RemoveServerRequest("unknown", null)];
        SimRequest[] asked = [.. writes.Select(write => cluster.Send(cluster.Follower, write))];
        SimRequest transfer = cluster.Send(cluster.Follower, new TransferLeadershipRequest(null, null));
        cluster.Restart(Leader);
        cluster.Forwarding = Forwarding.Works;
        cluster.Candidate = cluster.Random.Chance(1, 2) ? Leader : cluster.Other;
        Duration followed = AwaitNextLeader(cluster, cluster.Follower);
        cluster.ReplyTo<CommandReply>(asked[0], AtOnce);
        cluster.ReplyTo<CommandReply>(asked[1], AtOnce);
        Assert.True(cluster.ReplyTo<ErrorReply>(asked[2], AtOnce) is { Kind: ServerErrorKind.NotFound } refusal
            && refusal.Text.Contains("id \"unknown\"", StringComparison.Ordinal), $"a lost removal gets {asked[2].Reply}");
        RequireOverdue(cluster, transfer, followed);
        cluster.RequireNotes(2);
    }

    // Each write is applied once, or is reported as unknown. The old leader may follow the next one without getting its
    // entries. Only a numbered command can be repeated then.
    [Theory]
    [Seeds]
    public void A_leader_is_deposed_with_its_own_writes(ulong seed)
    {
        TimedCluster cluster = new(seed);
        Duration limit = Duration.Seconds(10);
        cluster.Form(options => options with { RequestTimeout = limit, RpcHoldTimeout = limit });
        LogIndex session = SessionScriptTests.Open(cluster);
        cluster.Loses = static (from, to, _) => from == Leader || to == Leader;
        SimRequest[] plain = [.. Enumerable.Range(0, 3).Select(_ => cluster.Send(Leader, Note("note")))];
        SimRequest numbered = cluster.Send(Leader, SessionScriptTests.Numbered(session, 1, 1));
        SimRequest query = cluster.Send(Leader, Count);
        cluster.Candidate = cluster.Follower;
        cluster.AwaitLeader();
        bool getsEntries = cluster.Random.Chance(1, 2);
        cluster.Loses = (_, to, message) => to == Leader && message.Raft.Kind == RaftMessageKind.Append && !getsEntries;
        Duration followed = AwaitNextLeader(cluster, Leader);
        cluster.ReplyTo<CommandReply>(numbered, Soon);
        if (getsEntries)
        {
            Array.ForEach(plain, write => cluster.ReplyTo<CommandReply>(write, Soon));
        }
        else
        {
            Array.ForEach(plain, write => RequireOverdue(cluster, write, followed));
        }

        cluster.Loses = null;
        cluster.ReplyTo<QueryReply>(query, Soon);
        cluster.RequireNotes(getsEntries ? 4 : 1);
    }

    // A former leader refuses a write once. The follower knows then that nothing was done, and does not ask it again.
    [Theory]
    [Seeds]
    public void A_former_leader_is_sent_writes(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form(static options => options with { RpcHoldTimeout = Duration.Milliseconds(500) });
        LogIndex session = SessionScriptTests.Open(cluster);
        cluster.Loses = (_, to, _) => to == cluster.Follower;
        TransferLeadershipRequest transfer = new(cluster.World.Status(cluster.Other).Self.Value, null);
        cluster.Ask<TransferLeadershipReply>(Leader, transfer);
        cluster.World.RunFor(AtOnce);
        cluster.Loses = (_, to, message) => to == cluster.Follower && message.Kind != ServerMessageKind.ForwardReply;
        SimRequest plain = cluster.Send(cluster.Follower, Note("note"));
        SimRequest numbered = cluster.Send(cluster.Follower, SessionScriptTests.Numbered(session, 1, 1));
        Assert.True(
            cluster.ReplyTo<ErrorReply>(plain, cluster.Options.RpcHoldTimeout + (Soon / 4)).Kind == ServerErrorKind.NoLeader,
            $"a write that the former leader has refused gets {plain.Reply}");
        cluster.Loses = null;
        cluster.ReplyTo<CommandReply>(numbered, Soon);
        cluster.RequireNotes(1);
    }

    // The leader detects duplicates among the last 2^24 request numbers of a follower, and accepts no command that is older.
    [Theory]
    [Seeds]
    public void A_follower_has_numbered_very_many_requests(ulong seed)
    {
        TimedCluster cluster = new(seed);
        const int Width = 1 << 24;
        cluster.Form();
        cluster.Ask<CommandReply>(cluster.Follower, Note("note"));
        Envelope first = cluster.Asked.FindLast(static one => one.Message.Body is ForwardedRequest);
        ForwardedRequest forwarded = (ForwardedRequest)first.Message.Body!;
        (int Ahead, int Notes)[] steps =
            [(Width - 1, 2), (0, 2), (Width, 3), (Width - 1, 3), (0, 3), (1, 4), (Width + 3, 5), (2, 5), (Width + 1, 6)];
        foreach ((int ahead, int notes) in steps)
        {
            CommandId later = forwarded.Command with { Sequence = forwarded.Command.Sequence + (ulong)ahead };
            cluster.World.Network.Transport(cluster.Follower)
                .TrySend(first with { Message = ServerMessage.Of(forwarded with { Command = later }) });
            cluster.World.RunFor(AtOnce);
            cluster.RequireNotes(notes);
        }
    }

    // Returns when the server has learned of it.
    private static Duration AwaitNextLeader(TimedCluster cluster, int server)
    {
        cluster.Await(() => cluster.World.Status(server) is { Leader.IsNone: false } status && status.Term > cluster.FirstTerm,
            cluster.Options.ElectionTimeout * 3, $"server {server} follows no new leader");
        return cluster.World.Now;
    }

    private static void RequireOverdue(TimedCluster cluster, SimRequest write, Duration followed) => cluster.RequireError(
        write, followed + cluster.Options.ElectionTimeout - write.AskedAt, ServerErrorKind.OutcomeUnknown);
}
