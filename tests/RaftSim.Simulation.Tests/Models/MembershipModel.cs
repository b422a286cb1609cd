using System.Numerics;
using RaftSim.DotNext;
using static RaftSim.Simulation.Tests.Models.ModelState;

namespace RaftSim.Simulation.Tests.Models;

/// <summary>The DotNext engine's membership protocol as a transition system: DESIGN.md of that project has its bounds.</summary>
/// <remarks>
/// <para>
/// Any step may be left out for any time. That covers lost messages, partitions and one-way links. A crash may follow
/// any durable write: a term and each prefix of a message are steps of their own, and the commit index is never durable.
/// </para>
/// <para>
/// A follower's member list matters only when it campaigns. So every message is cut off before its commit index, and a candidate
/// then picks any list that it could have learned: from a complete message, a snapshot or an advertisement. Voters accept
/// candidates that they do not know, or whose pre-vote would fail. Both add behaviours, and remove none.
/// <see cref="LivenessCheck"/> has the refusals.
/// </para>
/// <para>
/// A member list has names, and a configuration says which server has each name. A removed server keeps running.
/// </para>
/// </remarks>
/// <param name="Terms">The highest term.</param>
/// <param name="Changes">The number of member lists that leaders may append.</param>
/// <param name="Commands">The number of commands that leaders may append.</param>
internal sealed record MembershipModel(int Terms, int Changes, int Commands)
{
    public MembershipRules Omitted { get; init; }

    /// <summary>A removal leaves at least this many members.</summary>
    public int MembersMin { get; init; } = 3;

    /// <summary>The number of configurations that leaders may append.</summary>
    public int Configurations { get; init; }

    /// <summary>Whether a configuration may replace a non-voter by a new server at the same address.</summary>
    public bool ReusesAddress { get; init; }

    public ModelState InitialState => Initial(ReusesAddress ? AllServers & ~(1 << Spare) : AllServers);

    public bool Has(MembershipRules rule) => (Omitted & rule) == MembershipRules.None;

    /// <summary>Whether an entry is a list that any server may have stored, also without the entry.</summary>
    public bool MayBeStored(ModelState state, int entry) => state.Entries[entry].Members != 0
        && (state.Contains(state.Committed, entry) || !Has(MembershipRules.AdvertiseCommitted));

    /// <summary>Returns the servers whose votes a candidate counts; none if it may not campaign.</summary>
    /// <param name="state">The state.</param>
    /// <param name="server">The candidate.</param>
    /// <param name="list">The list that it has stored.</param>
    /// <param name="commit">The last entry that it knows to be committed.</param>
    public int VotersOf(ModelState state, int server, int list, int commit)
    {
        int resolvedAt = commit;
        if (Has(MembershipRules.ResolveByOwnLog))
        {
            // A stored list has no term, so it may be mistaken for another entry with the same index and names.
            ModelEntry stored = state.Entries[list];
            resolvedAt = EntryAt(state, state.Servers[server].Last, stored.Index);
            if (state.Entries[resolvedAt].Index != stored.Index || state.Entries[resolvedAt].Members != stored.Members)
            {
                return 0;
            }
        }

        int voters = state.Resolve(list, resolvedAt);
        return IsIn(server, voters) ? voters : 0;
    }

    /// <summary>Returns the last entry that the log ending with <paramref name="last"/> proves to be committed.</summary>
    public int ProvenCommit(ModelState state, int last)
    {
        List<MembershipEntry> entries = [];
        for (int id = state.MembershipAt(last); id > 0; id = state.MembershipAt(state.Entries[id].Parent))
        {
            if (state.Entries[id].Members != 0 || Has(MembershipRules.ConfigurationsProveCommits))
            {
                entries.Insert(0, new(state.Entries[id].Index, IsRecovered: false));
            }
        }

        return EntryAt(state, last, LoggedMembership.ProvenCommitOf(entries));
    }

    /// <summary>Adds every step that is possible in a state to a list.</summary>
    public void AddSteps(ModelState state, List<ModelStep> steps)
    {
        for (int server = 0; server < ServerCount; server++)
        {
            if (state.Servers[server].IsLeader)
            {
                Propose(state, server, steps);
                Replicate(state, server, steps);
                Commit(state, server, steps);
                Apply(state, server, steps);
            }
            else
            {
                Campaign(state, server, steps);
            }

            Crash(state, server, steps);
        }
    }

    // Returns the last entry of a log that is not beyond an index.
    private static int EntryAt(ModelState state, int last, long index)
    {
        int entry = last;
        while (entry > 0 && state.Entries[entry].Index > index)
        {
            entry = state.Entries[entry].Parent;
        }

        return entry;
    }

    private static void Append(ModelState state, int server, List<ModelStep> steps, int members = 0, int servers = 0)
    {
        state.Append(server, members, servers);
        steps.Add(new(ModelAction.Append, server, 0, state.EntryCount - 1, state));
    }

    // Only the member lists and configurations among the committed entries matter to a follower.
    private static void BecomeFollower(ref ModelState state, int server, int term)
    {
        ModelServer before = state.Servers[server];
        state.Servers[server] = before with { Term = term, IsLeader = false, Commit = state.MembershipAt(before.Commit) };
    }

    // Counts the members that have acknowledged an entry of the leader's term (dissertation §3.6.2).
    private static void Commit(ModelState state, int server, List<ModelStep> steps)
    {
        ModelServer leader = state.Servers[server];
        for (int entry = leader.Last; entry > leader.Commit && state.Entries[entry].Term == leader.Term;
            entry = state.Entries[entry].Parent)
        {
            int holders = 0;
            for (int other = 0; other < ServerCount; other++)
            {
                ModelServer follower = state.Servers[other];
                holders |= follower.Term == leader.Term && state.Contains(follower.Last, entry) ? 1 << other : 0;
            }

            if (IsMajority(holders, state.MembersOf(leader.List)))
            {
                ModelState next = state;
                next.Servers[server] = leader with { Commit = entry };
                next.Committed = Math.Max(entry, state.Committed);
                bool isLoss = !state.Contains(next.Committed, Math.Min(entry, state.Committed));
                steps.Add(new(ModelAction.Commit, server, holders, entry, next, isLoss ? ModelViolation.LostEntry : default));
            }
        }
    }

    // DotNext uses a member list when it has applied it, at any time after the commit. A leader that it removes steps down.
    private static void Apply(ModelState state, int server, List<ModelStep> steps)
    {
        ModelServer leader = state.Servers[server];
        for (int list = state.ListAt(leader.Commit); list > leader.List; list = state.ListAt(state.Entries[list].Parent))
        {
            ModelState next = state;
            next.Servers[server] = leader with { List = list };
            if (!state.IsMember(server, list))
            {
                BecomeFollower(ref next, server, leader.Term);
            }

            steps.Add(new(ModelAction.Apply, server, 0, list, next));
        }
    }

    private ModelViolation CommitProven(ref ModelState state, int server)
    {
        ModelServer follower = state.Servers[server];
        int proven = ProvenCommit(state, follower.Last);
        state.Servers[server] = follower with { Commit = Math.Max(follower.Commit, proven) };
        return state.Contains(state.Committed, proven) ? default : ModelViolation.FalseCommit;
    }

    private void Propose(ModelState state, int server, List<ModelStep> steps)
    {
        ModelServer leader = state.Servers[server];
        if (state.Entries[leader.Commit].Term != leader.Term)
        {
            return;
        }

        int lists = 0;
        int configurations = 0;
        int commands = 0;
        for (int id = 1; id < state.EntryCount; id++)
        {
            ModelEntry entry = state.Entries[id];
            if (entry.Members != 0)
            {
                lists++;
            }
            else if (entry.Servers != 0)
            {
                configurations++;
            }
            else if (entry.Term == state.Entries[entry.Parent].Term)
            {
                commands++;
            }
        }

        if (commands < Commands)
        {
            Append(state, server, steps);
        }

        bool isIdle = leader.List == state.ListAt(leader.Last) && state.MembershipAt(leader.Last) <= leader.Commit;
        if (!isIdle && Has(MembershipRules.OneChangeAtATime))
        {
            return;
        }

        if (lists < Changes)
        {
            ProposeLists(state, server, steps);
        }

        if (configurations < Configurations)
        {
            ProposeConfigurations(state, server, steps);
        }
    }

    private void ProposeLists(ModelState state, int server, List<ModelStep> steps)
    {
        int last = state.Servers[server].Last;
        int latest = state.ListAt(last);
        for (int changed = 0; changed < ServerCount; changed++)
        {
            int members = state.Entries[latest].Members ^ (1 << state.NameOf(changed));
            bool isAllowed = state.IsMember(changed, latest)
                ? changed != server && BitOperations.PopCount((uint)members) >= MembersMin
                : IsIn(changed, state.ConfiguredAt(last));
            if (isAllowed)
            {
                Append(state, server, steps, members);
            }
        }
    }

    // Each configuration records the latest members as its voters. One of them may also replace a non-voter.
    private void ProposeConfigurations(ModelState state, int server, List<ModelStep> steps)
    {
        int last = state.Servers[server].Last;
        int configured = state.ConfiguredAt(last);
        Append(state, server, steps, servers: configured);
        for (int id = 0; id < state.EntryCount; id++)
        {
            if (IsIn(Spare, state.Entries[id].Servers))
            {
                return;
            }
        }

        for (int removed = 0; removed < Spare; removed++)
        {
            if (!state.IsMember(removed, state.ListAt(last)))
            {
                state.SpareName = Has(MembershipRules.UniqueNames) ? Spare : removed;
                Append(state, server, steps, servers: AllServers & ~(1 << removed));
            }
        }
    }

    // A message may be old or cut off, so it brings the follower any prefix of the leader's log. Non-voters get committed ones.
    private void Replicate(ModelState state, int server, List<ModelStep> steps)
    {
        ModelServer leader = state.Servers[server];
        for (int other = 0; other < ServerCount; other++)
        {
            ModelServer follower = state.Servers[other];
            bool isDone = other == server || follower.Term > leader.Term || !IsIn(other, state.ConfiguredAt(leader.Commit));
            for (int entry = state.IsMember(other, leader.List) ? leader.Last : leader.Commit; !isDone;
                entry = state.Entries[entry].Parent)
            {
                isDone = state.Contains(follower.Last, entry);
                ModelState next = state;
                BecomeFollower(ref next, other, leader.Term);
                next.Servers[other] = next.Servers[other] with { Last = isDone ? follower.Last : entry };
                ModelViolation violation =
                    Has(MembershipRules.CommitAfterAppend) && !isDone ? CommitProven(ref next, other) : default;
                steps.Add(new(ModelAction.Replicate, server, 1 << other, entry, next, violation));
            }
        }
    }

    private void Campaign(ModelState state, int server, List<ModelStep> steps)
    {
        ModelServer candidate = state.Servers[server];
        int oldest = candidate.List;
        if (Has(MembershipRules.CampaignWithCommitted))
        {
            oldest = Math.Max(oldest, state.ListAt(candidate.Commit));
        }

        int willing = state.NotAheadOf(server);
        for (int list = oldest; list < state.EntryCount; list++)
        {
            if (!MayBeStored(state, list))
            {
                continue;
            }

            int voters = VotersOf(state, server, list, candidate.Commit);
            int possible = willing & voters;
            for (int quorum = possible; quorum != 0; quorum = (quorum - 1) & possible)
            {
                if (IsIn(server, quorum) && IsMajority(quorum, voters))
                {
                    Elect(state, server, list, quorum, steps);
                }
            }
        }
    }

    // The votes are cast at once. Failed campaigns only raise terms, so the winner takes the lowest term that its voters allow.
    private void Elect(ModelState state, int server, int list, int quorum, List<ModelStep> steps)
    {
        int term = 0;
        int highest = 0;
        for (int other = 0; other < ServerCount; other++)
        {
            term = (quorum & (1 << other)) != 0 ? Math.Max(term, state.Servers[other].Term + 1) : term;
            highest = Math.Max(highest, state.Servers[other].Term);
        }

        if (!state.Contains(state.Servers[server].Last, state.Committed))
        {
            steps.Add(new(ModelAction.Elect, server, quorum, list, state, ModelViolation.IncompleteLeader));
        }
        else if (term <= highest)
        {
            steps.Add(new(ModelAction.Elect, server, quorum, list, state, ModelViolation.TwoLeaders));
        }
        else if (term <= Terms)
        {
            ModelState next = state;
            for (int other = 0; other < ServerCount; other++)
            {
                if ((quorum & (1 << other)) != 0)
                {
                    BecomeFollower(ref next, other, term);
                }
            }

            ModelServer winner = next.Servers[server];
            next.Servers[server] = winner with { IsLeader = true, List = list, Commit = Math.Max(list, winner.Commit) };
            next.Append(server);
            steps.Add(new(ModelAction.Elect, server, quorum, list, next));
        }
    }

    // The checkpoint with the commit index is written after the entries, so a crash can lose all commits since the stored list.
    private void Crash(ModelState state, int server, List<ModelStep> steps)
    {
        ModelState next = state;
        next.Servers[server] = state.Servers[server] with { IsLeader = false, Commit = state.Servers[server].List };
        ModelViolation violation = Has(MembershipRules.CommitAtStartup) ? CommitProven(ref next, server) : default;
        if (next.Servers[server] != state.Servers[server])
        {
            steps.Add(new(ModelAction.Crash, server, 0, 0, next, violation));
        }
    }
}
