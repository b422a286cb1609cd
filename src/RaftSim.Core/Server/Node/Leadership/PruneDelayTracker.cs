using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>Provides the inputs of <see cref="PruneDelayRule"/>: the servers that may be rebooting, and the new ones.</summary>
internal sealed class PruneDelayTracker(ThisServer self, MemberDirectory members)
{
    // Followers record this, too, because replacing the machines also replaces the leader.
    private readonly List<Promotion> _promotions = [];

    /// <summary>Notes the servers that have gained a vote.</summary>
    public void RecordChange(Configuration before, Configuration after, LogIndex index, MonoTime now)
    {
        // An engine may replay the configurations of its log at startup.
        if (index <= self.RecoveredThrough)
        {
            return;
        }

        _promotions.RemoveAll(promotion => !after.IsVoter(promotion.Server));
        foreach (ConfiguredServer server in after.Servers)
        {
            bool isInitialPeer = server.AddedAt <= new LogIndex(1);
            if (server.Suffrage == Suffrage.Voter && !before.IsVoter(server.Id) && !isInitialPeer)
            {
                _promotions.Add(new(server.Id, now, before.VoterCount));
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
        List<Promotion> recent = _promotions.FindAll(promotion => now - promotion.At < delay);

        // A non-voter counts once it is promoted, which an explanation anticipates.
        IEnumerable<ServerId> replacements =
            from server in servers
            where server.Suffrage != Suffrage.Voter || recent.Exists(promotion => promotion.Server == server.Id)
            where Array.TrueForAll(failedVoters, voter => voter.AddedAt < server.AddedAt)
            select server.Id;
        return inputs with
        {
            PruneDelays = [.. delays],
            Replacements = [.. replacements],
            FormerVoterCount = recent.Select(static one => one.VotersBefore).Append(self.Raft.Configuration.VoterCount).Min(),
        };
    }

    private sealed record Promotion(ServerId Server, MonoTime At, int VotersBefore);
}
