using RaftSim.Server;
using static RaftSim.Simulation.Tests.Scripts.TimedCluster;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Checks that each waiting caller gets its response as soon as its event or index is there. Source: docs/guides/SERVICES.md,
/// Watches.
/// </summary>
public sealed class WatchScriptTests
{
    [Theory]
    [Seeds]
    public void Callers_wait_for_events_and_indexes(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form();
        int server = cluster.Random.Chance(1, 2) ? Leader : cluster.Follower;
        bool watches = cluster.Random.Chance(1, 2);
        LogIndex first = cluster.Write();

        // The restore below raises the indexes to the wall clock, which stays below this one.
        SimRequest never = cluster.Send(server, new WaitForIndexRequest(first + (1UL << 53)));
        SimRequest[] asked =
        [
            .. Enumerable.Range(0, 3).Select(ahead => first + (ulong)ahead).Select(index =>
                cluster.Send(server, watches ? new WatchRequest(index) : new WaitForIndexRequest(index.Next))),
        ];
        foreach (SimRequest next in NonEmpty(asked))
        {
            Assert.True(!next.IsOver, $"{next.Request} ends too soon, with {next.Reply}");
            LogIndex index = cluster.Write();
            WatchReply reply = cluster.ReplyTo<WatchReply>(next, Hop * 2);
            Assert.True(reply.Through == index && reply.Batches.Count == (watches ? 1 : 0), $"{next.Request} ends with {reply}");
        }

        // No entry follows the restore, and callers count from a higher index after it.
        SimRequest ended = cluster.Send(server, new WatchRequest(first + 3));
        cluster.Restore(cluster.Save());
        WatchReply lost = cluster.ReplyTo<WatchReply>(ended, Soon);
        Assert.True(lost.IsLost && lost.Through > first + 1_000, $"a restore ends a watch with {lost}");
        Assert.True(cluster.MachineOf(server).Restores.SequenceEqual([(lost.Through, RestoreReason.Operator)]),
            $"the state machine is not notified once of the restore at index {lost.Through}");
        cluster.ReplyTo<WatchReply>(never, cluster.Options.RequestTimeout);
        Assert.True(never.AnsweredAt == never.AskedAt + cluster.Options.RequestTimeout, "a wait does not end at its time limit");
    }
}
