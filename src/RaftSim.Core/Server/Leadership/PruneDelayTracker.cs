using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>Provides the inputs of <see cref="PruneDelayRule"/>: which servers may be rebooting, and which ones are new.</summary>
internal sealed class PruneDelayTracker(ThisServer self, MemberDirectory members)
{
    // Followers record this, too, because replacing the machines also replaces the leader.
    private readonly SortedDictionary<ServerId, MonoTime> _firstSeen = [];

    /// <summary>Notes the servers that have entered or left the Raft configuration.</summary>
    public void RecordChange(Configuration before, Configuration after, MonoTime now)
    {
        foreach (ConfiguredServer server in before.Servers)
        {
            if (!after.Contains(server.Id))
            {
                _firstSeen.Remove(server.Id);
            }
        }

        foreach (ConfiguredServer server in after.Servers)
        {
            if (!before.Contains(server.Id))
            {
                _firstSeen[server.Id] = now;
            }
        }
    }

    /// <summary>
    /// Adds the delays and the replacements to a leader's inputs. The longest delay of any server applies, and silence counts
    /// from the start of the term, so no new leader prunes earlier.
    /// </summary>
    public AutopilotInputs AddTo(AutopilotInputs inputs, MonoTime now)
    {
        ConfiguredServer[] servers = [.. self.Raft.Configuration.Servers];
        ConfiguredServer[] failed = Array.FindAll(servers, server => !members.IsAlive(server, now));
        if (failed.Length == 0)
        {
            return inputs;
        }

        Duration delay = members.AllTags(now).Max(ServerTraits.PruneDelayOf);
        IEnumerable<DelayedRemoval> delays =
            from server in failed
            let remaining = delay - members.Detector.SilenceOf(server, now)
            where remaining > Duration.Zero
            select new DelayedRemoval(server.Id, delay, remaining);
        ConfiguredServer[] failedVoters = Array.FindAll(failed, static server => server.Suffrage == Suffrage.Voter);
        IEnumerable<ServerId> replacements =
            from server in servers
            where _firstSeen.TryGetValue(server.Id, out MonoTime firstSeen) && now - firstSeen < delay
            where Array.TrueForAll(failedVoters, voter => voter.AddedAt < server.AddedAt)
            select server.Id;
        return inputs with { PruneDelays = [.. delays], Replacements = [.. replacements] };
    }
}
