using System.Numerics;
using RaftSim.DotNext;

namespace RaftSim.Simulation.Tests.Models;

/// <summary>The rules of the membership protocol that a model can omit, to show what each one prevents.</summary>
[Flags]
internal enum MembershipRules
{
    None = 0,

    /// <summary>A follower that has appended a member list commits the previous one.</summary>
    CommitAfterAppend = 1,

    /// <summary>So does a server that starts.</summary>
    CommitAtStartup = 2,

    /// <summary>A candidate uses every member list that it knows to be committed.</summary>
    CampaignWithCommitted = 4,

    /// <summary>A leader appends a member list only while it uses the latest one.</summary>
    OneChangeAtATime = 8,

    /// <summary>Servers advertise only member lists that are committed.</summary>
    AdvertiseCommitted = 16,
}

/// <summary>The DotNext engine's membership protocol as a transition system: DESIGN.md of that project has its bounds.</summary>
/// <remarks>
/// <para>
/// Any step may be left out for any time. That covers lost messages, partitions and one-way links. A crash may follow
/// any durable write: a term and each prefix of a message are steps of their own, and the commit index is never durable.
/// </para>
/// <para>
/// A follower's member list matters only when it campaigns. So every message is cut off before its commit index, and a candidate
/// then picks any list that it could have learned: from a complete message, a snapshot or an advertisement. Voters accept
/// candidates that they do not know, which DotNext's refuse. Both add behaviours, and remove none.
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

    /// <summary>Adds every step that is possible in a state to a list.</summary>
    public void AddSteps(ModelState state, List<ModelStep> steps)
    {
        for (int server = 0; server < ModelState.ServerCount; server++)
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

    private static bool IsMajority(int servers, int members) =>
        BitOperations.PopCount((uint)(servers & members)) * 2 > BitOperations.PopCount((uint)members);

    // Dissertation §3.6.1.
    private static bool IsAtLeastAsUpToDate(ModelEntry last, ModelEntry other) =>
        last.Term > other.Term || (last.Term == other.Term && last.Index >= other.Index);

    // Only the member lists among the committed entries matter to a follower.
    private static void BecomeFollower(ref ModelState state, int server, int term)
    {
        ModelServer before = state.Servers[server];
        state.Servers[server] = before with { Term = term, IsLeader = false, Commit = state.ListAt(before.Commit) };
    }

    // Counts the members that have acknowledged an entry of the leader's term (dissertation §3.6.2).
    private static void Commit(ModelState state, int server, List<ModelStep> steps)
    {
        ModelServer leader = state.Servers[server];
        for (int entry = leader.Last; entry > leader.Commit && state.Entries[entry].Term == leader.Term;
            entry = state.Entries[entry].Parent)
        {
            int holders = 0;
            for (int other = 0; other < ModelState.ServerCount; other++)
            {
                ModelServer follower = state.Servers[other];
                holders |= follower.Term == leader.Term && state.Contains(follower.Last, entry) ? 1 << other : 0;
            }

            if (IsMajority(holders, state.Entries[leader.List].Members))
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

    private static ModelViolation CommitProvenLists(ref ModelState state, int server)
    {
        ModelServer follower = state.Servers[server];
        List<LoggedMemberList> lists = [];
        for (int list = state.ListAt(follower.Last); list > follower.Commit; list = state.ListAt(state.Entries[list].Parent))
        {
            lists.Insert(0, new(state.Entries[list].Index, state.Entries[list].Term, FollowsServerEntry: false));
        }

        long proven = LoggedMemberLists.ProvenCommit(lists);
        if (proven == 0)
        {
            return default;
        }

        int commit = follower.Last;
        while (state.Entries[commit].Index > proven)
        {
            commit = state.Entries[commit].Parent;
        }

        state.Servers[server] = follower with { Commit = commit };
        return state.Contains(state.Committed, commit) ? default : ModelViolation.FalseCommit;
    }

    private bool Has(MembershipRules rule) => (Omitted & rule) == MembershipRules.None;

    private void Propose(ModelState state, int server, List<ModelStep> steps)
    {
        int lists = 0;
        int commands = 0;
        for (int id = 1; id < state.EntryCount; id++)
        {
            ModelEntry entry = state.Entries[id];
            lists += entry.Members != 0 ? 1 : 0;
            commands += entry.Members == 0 && entry.Term == state.Entries[entry.Parent].Term ? 1 : 0;
        }

        ModelServer leader = state.Servers[server];
        if (state.Entries[leader.Commit].Term != leader.Term)
        {
            return;
        }

        if (commands < Commands)
        {
            ModelState next = state;
            next.Append(server, members: 0);
            steps.Add(new(ModelAction.Append, server, 0, state.EntryCount, next));
        }

        int latest = state.ListAt(leader.Last);
        bool mayChange = lists < Changes && (leader.List == latest || !Has(MembershipRules.OneChangeAtATime));
        for (int changed = 0; mayChange && changed < ModelState.ServerCount; changed++)
        {
            int members = state.Entries[latest].Members ^ (1 << changed);
            bool isAdded = !state.IsMember(changed, latest);
            if (isAdded || (changed != server && BitOperations.PopCount((uint)members) >= MembersMin))
            {
                ModelState next = state;
                next.Append(server, members);
                steps.Add(new(ModelAction.Append, server, 0, state.EntryCount, next));
            }
        }
    }

    // A message may be old or cut off, so it brings the follower any prefix of the leader's log. Non-voters get committed ones.
    private void Replicate(ModelState state, int server, List<ModelStep> steps)
    {
        ModelServer leader = state.Servers[server];
        for (int other = 0; other < ModelState.ServerCount; other++)
        {
            ModelServer follower = state.Servers[other];
            bool isDone = other == server || follower.Term > leader.Term;
            for (int entry = state.IsMember(other, leader.List) ? leader.Last : leader.Commit; !isDone;
                entry = state.Entries[entry].Parent)
            {
                isDone = state.Contains(follower.Last, entry);
                ModelState next = state;
                BecomeFollower(ref next, other, leader.Term);
                next.Servers[other] = next.Servers[other] with { Last = isDone ? follower.Last : entry };
                ModelViolation violation =
                    Has(MembershipRules.CommitAfterAppend) && !isDone ? CommitProvenLists(ref next, other) : default;
                steps.Add(new(ModelAction.Replicate, server, 1 << other, entry, next, violation));
            }
        }
    }

    private void Campaign(ModelState state, int server, List<ModelStep> steps)
    {
        ModelServer candidate = state.Servers[server];
        int oldest = Has(MembershipRules.CampaignWithCommitted) ? Math.Max(candidate.List, candidate.Commit) : candidate.List;
        int voters = 0;
        for (int other = 0; other < ModelState.ServerCount; other++)
        {
            ModelEntry last = state.Entries[state.Servers[other].Last];
            voters |= IsAtLeastAsUpToDate(state.Entries[candidate.Last], last) ? 1 << other : 0;
        }

        for (int list = oldest; list < state.EntryCount; list++)
        {
            bool isKnown = state.Contains(state.Committed, list) || !Has(MembershipRules.AdvertiseCommitted);
            int members = state.Entries[list].Members;
            int possible = isKnown && state.IsMember(server, list) ? voters & members : 0;
            for (int quorum = possible; quorum != 0; quorum = (quorum - 1) & possible)
            {
                if ((quorum & (1 << server)) != 0 && IsMajority(quorum, members))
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
        for (int other = 0; other < ModelState.ServerCount; other++)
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
            for (int other = 0; other < ModelState.ServerCount; other++)
            {
                if ((quorum & (1 << other)) != 0)
                {
                    BecomeFollower(ref next, other, term);
                }
            }

            ModelServer winner = next.Servers[server];
            next.Servers[server] = winner with { IsLeader = true, List = list, Commit = Math.Max(list, winner.Commit) };
            next.Append(server, members: 0);
            steps.Add(new(ModelAction.Elect, server, quorum, list, next));
        }
    }

    // The checkpoint with the commit index is written after the entries, so a crash can lose all commits since the stored list.
    private void Crash(ModelState state, int server, List<ModelStep> steps)
    {
        ModelState next = state;
        next.Servers[server] = state.Servers[server] with { IsLeader = false, Commit = state.Servers[server].List };
        ModelViolation violation = Has(MembershipRules.CommitAtStartup) ? CommitProvenLists(ref next, server) : default;
        if (next.Servers[server] != state.Servers[server])
        {
            steps.Add(new(ModelAction.Crash, server, 0, 0, next, violation));
        }
    }
}
