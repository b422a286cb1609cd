using RaftSim.DotNext;
using static RaftSim.Simulation.Tests.Models.ModelState;

namespace RaftSim.Simulation.Tests.Models;

/// <summary>Checks that each majority elects a leader, if it restarts in a state of the model and reaches nobody else.</summary>
/// <remarks>
/// The model does not track what followers have learned. So this tries every commit index and stored list that each server of
/// the majority could have. The servers exchange heartbeats, and then one of them must win a pre-vote.
/// </remarks>
internal sealed class LivenessCheck(MembershipModel model)
{
    private readonly HashSet<(UInt128, long)> _checked = [];

    /// <summary>Returns a step that names a majority without a leader; <see langword="null"/> if there is none.</summary>
    public ModelStep? FindViolation(ModelState state)
    {
        if (_checked.Contains(Restarted(state, AllServers).ToKey()))
        {
            return null;
        }

        // A change is complete when the next configuration or list is committed. Until then, it takes both majorities.
        int latest = state.MembersOf(state.ListAt(state.Committed));
        int previous = state.MembersOf(state.ListAt(state.Entries[state.MembershipAt(state.Committed)].Parent));
        for (int connected = 1; connected <= AllServers; connected++)
        {
            if (!IsMajority(connected, latest) || !IsMajority(connected, previous))
            {
                continue;
            }

            ModelState restarted = Restarted(state, connected);
            if (_checked.Add(restarted.ToKey()) && !AlwaysElects(ref restarted, connected, server: 0))
            {
                return new(ModelAction.Partition, 0, connected, 0, restarted, ModelViolation.NoLeader);
            }
        }

        return null;
    }

    // Keeps only the logs and terms of the connected servers.
    private static ModelState Restarted(ModelState state, int connected)
    {
        for (int server = 0; server < ServerCount; server++)
        {
            ModelServer durable = new() { Last = state.Servers[server].Last, Term = state.Servers[server].Term };
            state.Servers[server] = IsIn(server, connected) ? durable : default;
        }

        return state;
    }

    // A server reaches only those in its committed configuration.
    private static int ReachedBy(ModelState state, int server, int connected) =>
        IsIn(server, connected) ? connected & state.ConfiguredAt(state.Servers[server].Commit) : 0;

    // Chooses a commit index and a list for this server and those after it.
    private bool AlwaysElects(ref ModelState state, int connected, int server)
    {
        if (server == ServerCount)
        {
            return Elects(state, connected);
        }

        if (!IsIn(server, connected))
        {
            return AlwaysElects(ref state, connected, server + 1);
        }

        int last = state.Servers[server].Last;
        int proven = model.Has(MembershipRules.CommitAtStartup) ? model.ProvenCommit(state, last) : 0;
        for (int commit = proven; commit <= last; commit++)
        {
            if (!state.Entries[commit].IsMembership || !state.Contains(last, commit) || !state.Contains(state.Committed, commit))
            {
                continue;
            }

            for (int list = state.ListAt(commit); list < state.EntryCount; list++)
            {
                state.Servers[server] = state.Servers[server] with { Commit = commit, List = list };
                if (model.MayBeStored(state, list) && !AlwaysElects(ref state, connected, server + 1))
                {
                    return false;
                }
            }
        }

        return true;
    }

    private bool Elects(ModelState state, int connected)
    {
        bool hasChanged = true;
        while (hasChanged)
        {
            hasChanged = false;
            for (int sender = 0; sender < ServerCount; sender++)
            {
                hasChanged |= SendHeartbeats(ref state, sender, ReachedBy(state, sender, connected));
            }
        }

        for (int candidate = 0; candidate < ServerCount; candidate++)
        {
            if (WinsPreVote(state, candidate, ReachedBy(state, candidate, connected)))
            {
                return true;
            }
        }

        return false;
    }

    // A heartbeat carries a member list, and its response a term. Returns whether any server has learned something.
    private bool SendHeartbeats(ref ModelState state, int sender, int recipients)
    {
        bool hasChanged = false;
        ref ModelServer source = ref state.Servers[sender];
        bool advertises = source.List <= source.Commit || model.Has(MembershipRules.RelayLists);
        for (int recipient = 0; recipient < ServerCount; recipient++)
        {
            if (!IsIn(recipient, recipients))
            {
                continue;
            }

            ref ModelServer target = ref state.Servers[recipient];
            if (advertises && source.List > target.List)
            {
                target = target with { List = source.List };
                hasChanged = true;
            }

            if (model.Has(MembershipRules.ExchangeTerms) && PeerHeartbeat.ShouldAdoptTerm(source.Term, target.Term))
            {
                source = source with { Term = target.Term };
                hasChanged = true;
            }
        }

        return hasChanged;
    }

    // DotNext's rules. The winner of a pre-vote gets the same votes, at the latest in the term after the next.
    private bool WinsPreVote(ModelState state, int server, int reached)
    {
        if (!IsIn(server, reached))
        {
            return false;
        }

        ModelServer candidate = state.Servers[server];
        int granted = reached & state.NotAheadOf(server);
        for (int other = 0; other < ServerCount; other++)
        {
            ModelServer voter = state.Servers[other];
            if (voter.Term > candidate.Term + 1 || !IsIn(state.NameOf(server), state.Entries[voter.List].Members))
            {
                granted &= ~(1 << other);
            }
        }

        return IsMajority(granted, model.VotersOf(state, server, candidate.List, candidate.Commit));
    }
}
