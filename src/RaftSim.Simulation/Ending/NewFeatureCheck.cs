using RaftSim.Server;
using RaftSim.Simulation.Faults;

namespace RaftSim.Simulation.Ending;

/// <summary>Uses the features that an old release lacked, after its last server was upgraded.</summary>
internal sealed class NewFeatureCheck(SimWorld world)
{
    private const string Name = "old-releases";
    private const int TriesMax = 60;

    private static readonly Duration _backoff = Duration.Seconds(1);

    /// <summary>Requires that the new features work. All servers must be upgraded, and the faults must have ended.</summary>
    public void Require()
    {
        int leader = world.Leader ?? 0;
        int asked = Enumerable.Range(0, world.ServerCount).LastOrDefault(other => other != leader && world.IsUp(other), leader);
        LogIndex restore = Require(asked, () => ReleaseFaults.BeginRestore(Limits.RestoreBytesMax + 1));
        world.Call(asked, new RestoreSnapshotRequest(new(RestoreVerb.Abandon, restore)));
        Require(asked, () => ReleaseFaults.UpgradedCommand((ulong)world.Requests.Count));
        if (!world.RunUntil(() => world.Node(asked).State.Clock > Duration.Zero, _backoff * TriesMax))
        {
            world.Fail(Name, "every server is upgraded, but the cluster's time has not started");
        }
    }

    private LogIndex Require(int server, Func<ServerRequest> request)
    {
        for (int tries = 1; ; tries++)
        {
            SimRequest asked = world.Call(server, request());
            world.RunUntil(() => asked.IsOver, _backoff * TriesMax);
            if (asked.Reply is CommandReply done)
            {
                return done.Index;
            }

            if (tries == TriesMax)
            {
                world.Fail(Name, $"every server is upgraded, but {Tracer.Summarize(asked.Request)} fails: {asked.Reply}");
            }

            world.RunFor(_backoff);
        }
    }
}
