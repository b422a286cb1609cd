using RaftSim.Autopilot;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Ending;

/// <summary>Requires equal checksums after the faults, or that injected divergence is reported in time.</summary>
internal sealed class FinalChecksumCheck(World world) : IChecker
{
    /// <inheritdoc/>
    public string Name => "checksums";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; }

    private Duration Bound => world.Delays.DivergenceReport;

    /// <summary>Checks the states once the servers have applied everything.</summary>
    public void Run()
    {
        if (!world.HasDivergence)
        {
            RequireSameChecksums();
            return;
        }

        HasJudged = true;
        if (!world.RunUntil(() => ReportError() is null, Bound))
        {
            world.Fail(Name, $"{Bound} after the faults, {ReportError()}");
        }
    }

    private static string StateOf(SimServer server)
    {
        using ISnapshotSource source = server.Apply!.Machine.Capture()!;
        byte[] bytes = new byte[4_096];
        return Convert.ToHexString(bytes, 0, source.Read(bytes));
    }

    private void RequireSameChecksums()
    {
        SortedDictionary<(LogIndex Index, int Version), (int Server, ulong Sum)> seen = [];
        foreach (SimServer server in world.Servers)
        {
            bool runsOld = world.Options.UpgradedStateMachine is not null && !server.Code.RunsNew;
            if (server.Apply is not { } stage || runsOld || stage.Machine.GetStateChecksum() is not { } sum)
            {
                continue;
            }

            (LogIndex, int) key = (stage.LastApplied, stage.Machine.CodeVersion);
            if (!seen.TryAdd(key, (server.Number, sum)))
            {
                HasJudged = true;
                if (seen[key].Sum != sum)
                {
                    world.Fail(Name, $"servers {seen[key].Server} and {server.Number} have different checksums at index "
                        + $"{stage.LastApplied}: their states differ, or the checksum depends on more than the state");
                }
            }
        }
    }

    // Compares the leader's divergence reports with the actual states, which must be small, and byte-identical if equal.
    private string? ReportError()
    {
        if (world.Leader is not int leader || world.Node(leader).AutopilotState is not { } state)
        {
            return "no leader has evaluated the servers";
        }

        (AutopilotServerState Seen, string State)[] members =
        [
            .. world.Servers.Where(server => server.Apply is not null && state.Find(server.Status.Self) is not null)
                .Select(server => (state.Find(server.Status.Self)!, StateOf(server))),
        ];
        int majority = ReferenceRules.Majority(state.Voters.Count);
        foreach ((AutopilotServerState seen, string own) in members)
        {
            int agreeing =
                members.Count(other => ReferenceRules.IsVoter(other.Seen) && own.Equals(other.State, StringComparison.Ordinal));
            bool diverges = agreeing < majority;
            bool isReported = seen.Stats.Divergence.Index > LogIndex.Zero;
            bool isAccurate = diverges ? isReported && !seen.Health.Healthy : !isReported;
            if (!isAccurate)
            {
                return diverges ? $"{seen.Server.Name} diverged, but is not reported" : $"{seen.Server.Name} is still reported";
            }
        }

        return null;
    }
}
