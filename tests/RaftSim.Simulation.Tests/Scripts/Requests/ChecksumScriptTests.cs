using RaftSim.Server;
using static RaftSim.Simulation.Tests.Scripts.TimedCluster;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Checks when states are compared, and each report that follows. Source: docs/guides/SERVICES.md, "Divergence".
/// </summary>
public sealed class ChecksumScriptTests
{
    // Servers of different releases compare their checksums, so that of the state with one note must never change.
    private const ulong ChecksumOfOneNote = 13_120_442_553_228_237_956;

    // An idle state is compared after five of autopilot's intervals, and a verdict needs a few more.
    private static readonly Duration _interval = Duration.Milliseconds(100);
    private static readonly Duration _verdict = _interval * 14;

    // Samples are about 10 s apart. Commands wait for each sample. A follower that catches up must not take one for each
    // period that it has missed.
    [Theory]
    [Seeds]
    public void A_cluster_is_idle_and_then_busy(ulong seed)
    {
        TimedCluster cluster = new(seed);
        Duration span = Duration.Seconds(25);
        cluster.Form(static options => options with { HeartbeatInterval = Duration.Milliseconds(250) });
        LogIndex first = cluster.Write();
        cluster.World.RunFor(span);
        foreach (List<int> samples in NonEmpty(cluster.Servers.Select(server => cluster.MachineOf(server).Samples)))
        {
            Assert.True(samples.Count == 2, $"an idle state is sampled {samples.Count} times in {span}");
            samples.Clear();
        }

        cluster.Loses = cluster.EntriesAfter(first, cluster.Follower);
        int notes = 1;
        for (Duration end = cluster.World.Now + span; cluster.World.Now < end; cluster.World.RunFor(Soon), notes++)
        {
            cluster.Write();
        }

        cluster.Loses = null;
        cluster.RequireNotes(notes);
        int[] busy = Sampled(Leader);
        Assert.True(busy.Length is 2 or 3 && busy.SequenceEqual(Sampled(cluster.Other)),
            $"in {span}, busy servers take samples at {string.Join(", ", busy)} and {string.Join(", ", Sampled(cluster.Other))}");
        Assert.True(Sampled(cluster.Follower).Length < 2, "a follower takes several samples while it catches up");

        int[] Sampled(int server) => [.. cluster.MachineOf(server).Samples.Where(static count => count > 1)];
    }

    // Each change is reported once, and a known state has its known checksum.
    [Theory]
    [Seeds]
    public void One_state_after_the_other_diverges(ulong seed)
    {
        TimedCluster cluster = new(seed);
        Form(cluster, servers: 3);
        ulong? checksum = cluster.MachineOf(Leader).GetStateChecksum();
        Assert.True(checksum == ChecksumOfOneNote, $"the checksum of a known state is {checksum}, not {ChecksumOfOneNote}");
        ulong kind = cluster.Random.Below(3);
        Array.ForEach(cluster.Servers, server => cluster.MachineOf(server).HasChecksum = kind == 0);
        RequireReports(cluster, static _ => "");
        SavedPartReply saved = cluster.Save();

        Plant(cluster.Follower, 1);
        RequireReports(cluster, server => server == cluster.Follower ? "D" : "");

        // Late copies of the leader's earlier verdicts change nothing.
        foreach (Envelope copy in cluster.Asked.FindAll(one => one.To == cluster.World.Status(cluster.Follower).Self))
        {
            cluster.World.Network.Transport(Leader).TrySend(copy);
        }

        // The tie does not replace the follower's report.
        Plant(cluster.Other, 2);
        RequireReports(cluster, static _ => "D");

        // Divergent results stay in the checksum until the state is replaced.
        Array.ForEach(cluster.Servers, server => Plant(server, 0));
        cluster.Restore(saved);
        RequireReports(cluster, static _ => "DW");

        void Plant(int server, byte flaw) => cluster.MachineOf(server).Flaws =
            (kind == 0 ? flaw : default, kind == 1 ? flaw : default, kind == 2 ? flaw : default);
    }

    [Theory]
    [Seeds]
    public void Half_of_the_states_diverge(ulong seed)
    {
        TimedCluster cluster = new(seed);
        Form(cluster, servers: cluster.Random.Chance(1, 2) ? 2 : 4);
        Array.ForEach(cluster.Servers, server => cluster.MachineOf(server).Flaws = ((byte)(server % 2), 0, 0));
        RequireReports(cluster, static _ => "D");
    }

    // Divergence is still detected. One checksum throws, and another one is of a later version. The results are compared
    // instead.
    [Theory]
    [Seeds]
    public void Checksums_of_states_cannot_be_compared(ulong seed)
    {
        TimedCluster cluster = new(seed);
        Form(cluster, servers: 3);
        cluster.MachineOf(cluster.Follower).CannotSave = true;
        cluster.MachineOf(cluster.Other).Version = 1;
        cluster.MachineOf(cluster.Other).Flaws = (1, 0, 0);
        RequireReports(cluster, server => server == cluster.Follower ? "F" : "");
        cluster.MachineOf(cluster.Other).Flaws = (1, 1, 0);
        RequireReports(cluster, server => (server == cluster.Follower ? "F" : "") + (server == cluster.Other ? "D" : ""));
    }

    private static void Form(TimedCluster cluster, int servers)
    {
        cluster.Form(static options => options with { AutopilotStateInterval = _interval }, servers);
        cluster.Write();
    }

    // Writes a command, and compares all reports so far. D: divergence. W: that is withdrawn. F: the checksum has failed.
    private static void RequireReports(TimedCluster cluster, Func<int, string> expected)
    {
        cluster.Write();
        cluster.World.RunFor(_verdict);
        foreach (int server in cluster.Servers)
        {
            List<ServerEvent> reports =
                cluster.EventsOf(server).FindAll(static one => one.Code.Action == EventAction.CompareState);
            string letters = string.Concat(reports.Select(static one => one.Code switch
            {
                { Phase: EventPhase.Failed } => 'F',
                { Reason: ReasonCode.StateDiffers } => 'D',
                _ => 'W',
            }));
            Assert.True(string.Equals(letters, expected(server), StringComparison.Ordinal), $"server {server} owes "
                + $"{expected(server).Length} reports, and has made [{string.Join("; ", reports.Select(one => one.Text))}]");
        }
    }
}
