using RaftSim.Raft;
using RaftSim.Server;
using static RaftSim.Simulation.Trials.TrialCluster;

namespace RaftSim.Simulation.Trials;

/// <summary>
/// Loses or repeats writes on their way to the log. Each must be applied once, as soon as its server can know that this is safe.
/// Source: docs/RAFT.md, "Writes whose leader is lost".
/// </summary>
internal static class LostWriteTrials
{
    public static Trial[] All =>
    [
        new("a leader is lost with forwarded writes", 100, LoseForwarded),
        new("a leader is deposed with its own writes", 80, LoseProposed),
        new("a former leader is sent writes", 40, AskFormerLeader),
        new("a follower has numbered very many requests", 30, NumberFarAhead),
    ];

    // The next leader may be the same server. No log shows whether a transfer has happened.
    private static void LoseForwarded(TrialCluster cluster)
    {
        cluster.Form();
        LogIndex session = SessionTrials.Open(cluster);
        cluster.Forwarding = Forwarding.Lost;
        ServerRequest[] writes = [Note("note"), SessionTrials.Numbered(session, 1, 1), new RemoveServerRequest("unknown", null)];
        SimRequest[] asked = [.. writes.Select(write => cluster.Send(cluster.Follower, write))];
        SimRequest transfer = cluster.Send(cluster.Follower, new TransferLeadershipRequest(null, null));
        cluster.Restart(Leader);
        cluster.Forwarding = Forwarding.Works;
        cluster.Candidate = cluster.Random.Chance(1, 2) ? Leader : cluster.Other;
        Duration followed = AwaitNextLeader(cluster, cluster.Follower);
        cluster.ReplyTo<CommandReply>(asked[0], AtOnce);
        cluster.ReplyTo<CommandReply>(asked[1], AtOnce);
        Require(cluster.ReplyTo<ErrorReply>(asked[2], AtOnce) is { Kind: ServerErrorKind.NotFound } refusal
            && refusal.Text.Contains("id \"unknown\"", StringComparison.Ordinal), $"a lost removal gets {asked[2].Reply}");
        RequireOverdue(cluster, transfer, followed);
        cluster.RequireNotes(2);
    }

    // The old leader may follow the next one without getting its entries. Only a numbered command can be repeated then.
    private static void LoseProposed(TrialCluster cluster)
    {
        Duration limit = Duration.Seconds(10);
        cluster.Form(options => options with { RequestTimeout = limit, RpcHoldTimeout = limit });
        LogIndex session = SessionTrials.Open(cluster);
        cluster.Loses = static (from, to, _) => from == Leader || to == Leader;
        SimRequest[] plain = [.. Enumerable.Range(0, 3).Select(_ => cluster.Send(Leader, Note("note")))];
        SimRequest numbered = cluster.Send(Leader, SessionTrials.Numbered(session, 1, 1));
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
    private static void AskFormerLeader(TrialCluster cluster)
    {
        cluster.Form(static options => options with { RpcHoldTimeout = Duration.Milliseconds(500) });
        LogIndex session = SessionTrials.Open(cluster);
        cluster.Loses = (_, to, _) => to == cluster.Follower;
        TransferLeadershipRequest transfer = new(cluster.World.Status(cluster.Other).Self.Value, null);
        cluster.Ask<TransferLeadershipReply>(Leader, transfer);
        cluster.World.RunFor(AtOnce);
        cluster.Loses = (_, to, message) => to == cluster.Follower && message.Kind != ServerMessageKind.ForwardReply;
        SimRequest plain = cluster.Send(cluster.Follower, Note("note"));
        SimRequest numbered = cluster.Send(cluster.Follower, SessionTrials.Numbered(session, 1, 1));
        Require(cluster.ReplyTo<ErrorReply>(plain, cluster.Options.RpcHoldTimeout + (Soon / 4)).Kind == ServerErrorKind.NoLeader,
            $"a write that the former leader has refused gets {plain.Reply}");
        cluster.Loses = null;
        cluster.ReplyTo<CommandReply>(numbered, Soon);
        cluster.RequireNotes(1);
    }

    // The leader recognizes copies among the last 65,536 numbers of a follower, and takes no command that is older.
    private static void NumberFarAhead(TrialCluster cluster)
    {
        const int Width = 65_536;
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
    private static Duration AwaitNextLeader(TrialCluster cluster, int server)
    {
        cluster.Await(() => cluster.World.Status(server) is { Leader.IsNone: false } status && status.Term > cluster.FirstTerm,
            cluster.Options.ElectionTimeout * 3, $"server {server} follows no new leader");
        return cluster.World.Now;
    }

    private static void RequireOverdue(TrialCluster cluster, SimRequest write, Duration followed) => cluster.RequireError(
        write, followed + cluster.Options.ElectionTimeout - write.AskedAt, ServerErrorKind.OutcomeUnknown);
}
