using RaftSim.Server;
using static RaftSim.Simulation.Tests.Scripts.TimedCluster;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>Checks what an operator learns about wrong settings, and about the commits of a leader.</summary>
public sealed class OperatorScriptTests
{
    [Theory]
    [Seeds]
    public void A_server_has_a_wrong_setting(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form(static options => options with
        {
            Region = "Eu-west_1.a",
            LogMemoryBytes = 4 << 10,
            SnapshotEntries = 1,
            SnapshotBytes = 1,
            SkipCommands = "7-0000000a, 9-0000000b-5",
        }, servers: 1);
        (string Setting, ServerOptions Options)[] invalid = InvalidVariantsOf(cluster.Options);
        foreach ((string setting, ServerOptions options) in invalid)
        {
            Assert.True(options.Problems().Any(problem => problem.StartsWith(setting, StringComparison.Ordinal)),
                $"a wrong value of {setting} is accepted");
        }

        // A failure ends the world, so this comes last.
        (string name, cluster.World.At(Leader).Options) = invalid[0];
        try
        {
            cluster.Restart(Leader);
        }
        catch (SimulationFailedException failed)
            when (failed.Message.Contains(nameof(ArgumentException), StringComparison.Ordinal))
        {
            return;
        }

        Assert.Fail($"a server starts with a wrong value of {name}");
    }

    private static (string Setting, ServerOptions Options)[] InvalidVariantsOf(ServerOptions right) =>
    [
        (nameof(right.Region), right with { Region = "eu west" }),
        (nameof(right.Name), right with { Name = "" }),
        (nameof(right.Version), right with { Version = "" }),
        (nameof(right.ElectionTimeout), right with { ElectionTimeout = Duration.Zero }),
        (nameof(right.AutopilotStateInterval), right with { AutopilotStateInterval = Duration.Zero }),
        (nameof(right.AutopilotReconcileInterval), right with { AutopilotReconcileInterval = Duration.Zero }),
        (nameof(right.AnnounceInterval), right with { AnnounceInterval = Duration.Zero }),
        (nameof(right.FormationDelay), right with { FormationDelay = new(-1) }),
        (nameof(right.FailureTimeout), right with { FailureTimeout = Duration.Zero }),
        (nameof(right.RpcHoldTimeout), right with { RpcHoldTimeout = Duration.Zero }),
        (nameof(right.RequestTimeout), right with { RequestTimeout = Duration.Zero }),
        (nameof(right.SegmentBytes), right with { SegmentBytes = 4_095 }),
        (nameof(right.LogMemoryBytes), right with { LogMemoryBytes = 4_095 }),
        (nameof(right.SnapshotEntries), right with { SnapshotEntries = 0 }),
        (nameof(right.SnapshotBytes), right with { SnapshotBytes = 0 }),
        (nameof(right.SnapshotChunkBytes), right with { SnapshotChunkBytes = 63 }),
        (nameof(right.InitialAutopilot), right with { InitialAutopilot = null! }),
        (nameof(right.SkipCommands), right with { SkipCommands = "57-9f3a" }),
        (nameof(right.Meta), right with { Meta = null! }),
        (nameof(right.Peers), right with { Peers = [] }),
        (nameof(right.Join), right with { Join = [right.Address] }),
    ];

    // A leader shows what was measured. The script measures commits, as the shell of a real server does. The metrics cover
    // the last ten seconds or a little less.
    [Theory]
    [Seeds]
    public void An_operator_reads_the_commit_metrics(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form(servers: 1);
        RecentCommits commits = cluster.World.Node(Leader).Commits;
        Assert.True(Figures() is null, "a leader has figures although nothing was measured");
        MonoTime began = Now();
        commits.Begin(began);
        List<(MonoTime At, long Count, Duration Latency)> measured = [];
        for (int i = 0; i < 80; i++)
        {
            cluster.World.RunFor(cluster.Random.Between(Hop, Soon));
            measured.Add((Now(), 1 + (long)cluster.Random.Below(3), cluster.Random.Between(Hop, Soon)));
            commits.Add(measured[^1].Count, measured[^1].Latency, Now());
            CommitStats? shown = Figures();
            Duration span = shown?.Window ?? Duration.Zero;
            List<(MonoTime At, long Count, Duration Latency)> recent = measured.FindAll(one => Now() - one.At <= span);
            Duration total = new(recent.Sum(static one => one.Count * one.Latency.Nanos));
            Duration longest = new(recent.Select(static one => one.Latency.Nanos).DefaultIfEmpty().Max());
            bool isRight = span <= Duration.Seconds(10) && (span == Now() - began || span >= Duration.Milliseconds(9_750))
                && shown == new CommitStats(span, recent.Sum(static one => one.Count), total, longest);
            Assert.True(isRight, $"{Now() - began} after its election, the leader shows {shown}");
        }

        MonoTime Now() => cluster.World.At(Leader).TimeAt(cluster.World.Parts.Timeline.Now);

        CommitStats? Figures() => cluster.Ask<AutopilotExplanationReply>(Leader, new GetAutopilotExplanationRequest()).Commits;
    }
}
