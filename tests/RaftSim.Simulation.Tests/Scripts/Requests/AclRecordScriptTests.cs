using RaftSim.Server;
using static RaftSim.Server.CatchUpStep;
using static RaftSim.Simulation.Tests.Scripts.TimedCluster;
using static RaftSim.Simulation.Tests.Scripts.ScriptedCluster;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Checks how much a reader of ACL records gets, and what a check of a token waits for. Source: docs/guides/SECURITY.md.
/// </summary>
public sealed class AclRecordScriptTests
{
    // A reader gets the changes that it lacks, while they are remembered. The server has room for the names of about ten
    // changes.
    [Theory]
    [Seeds]
    public void Many_acl_records_change(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form(static options => options with { StateLimits = new(ChangeLogChars: 340) }, servers: 1);
        List<LogIndex> written = [];
        for (int i = 10; i < 40; i++)
        {
            written.Add(cluster.Ask<WriteRecordsReply>(Leader, new WriteRecordsRequest([new($"{i}", new byte[1])])).Index);
            Assert.True(written.Count < 5 || Read(written[^5]) is { Records.Count: 4, Deleted: [] },
                "a reader that lacks four changes gets something else");
            Assert.True(written.Count < 12 || Read(written[^12]) is { Deleted: null }, "a server remembers too many changes");
        }

        RecordsReply Read(LogIndex known) =>
            cluster.Ask<RecordsReply>(Leader, new GetRecordsRequest("") { Known = known, OnlyChanges = true });
    }

    // A server that has applied the log that it started with, or what a leader has left of it, does not wait for an
    // election.
    [Theory]
    [Seeds]
    public void A_server_checks_tokens_with_and_without_a_leader(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form();
        RequireSteps(cluster, Leader, isComplete: true, Complete);
        RequireSteps(cluster, Leader, isComplete: false, ReadLocal, ReadLeaderWithTimeout, Complete);
        RequireSteps(cluster, cluster.Follower, isComplete: true, ReadLeaderWithTimeout, Complete);
        bool isShortened = cluster.Random.Chance(1, 2);
        cluster.Loses = static (_, _, _) => true;
        for (int i = 0; i < (isShortened ? 3 : 1); i++)
        {
            cluster.Send(Leader, Note("lost"));
        }

        cluster.World.RunFor(AtOnce);
        cluster.World.Kill(Leader);
        cluster.Loses = null;
        cluster.Candidate = cluster.Follower;
        cluster.AwaitLeader();
        cluster.Loses = static (_, to, _) => to == Leader;
        cluster.Restart(Leader);
        RequireSteps(cluster, Leader, isComplete: false, ReadLeader);
        cluster.Loses = null;
        cluster.ReplyTo<QueryReply>(cluster.Send(Leader, Count), Soon);
        if (!isShortened)
        {
            // The server gets one more entry, and does not learn of its commit.
            cluster.Send(cluster.Follower, Note("note"));
        }

        cluster.Loses = static (_, _, _) => true;
        cluster.Await(() => cluster.World.Status(Leader).Leader.IsNone, cluster.Options.ElectionTimeout * 3, "the leader stays");
        RequireSteps(cluster, Leader, isComplete: false, ReadLocal, Complete);
    }

    private static void RequireSteps(TimedCluster cluster, int server, bool isComplete, params CatchUpStep[] expected)
    {
        AgentReply agent = cluster.ReplyTo<AgentReply>(cluster.Send(server, new GetAgentRequest()), Soon);
        CatchUpStep[] steps =
            [.. new AclRecordCache<RawAclRecordView>("", RawAclRecordView.None) { IsComplete = isComplete }.CatchUp(agent)];
        Assert.True(steps.SequenceEqual(expected), $"server {server} checks a token with the steps {string.Join(", ", steps)}, "
            + $"not {string.Join(", ", expected)}");
    }
}
