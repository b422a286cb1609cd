using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.DotNext;

// DotNext's members are the voters. The configuration lists all servers, with their server ids and data directory ids. Suffrage
// changes in DotNext's member list first, and the configuration follows.
//
// Safety argument (each hazard, and what prevents it):
// 1. Disjoint majorities (dissertation §4.1). DotNext uses a member list when it is applied, not when it is appended, so this
//    takes three rules. MembershipModel in the tests checks them.
//    a. A list differs from the previous one by one server. It is appended only after an entry of this term is committed, and
//       while the node uses the latest list, which is therefore committed.
//    b. A server that stores a list or a configuration commits the previous one, whether or not the commit index has reached
//       it, and again at startup (LoggedMembership).
//    c. A candidate leads only if it used every committed list when its campaign began (AuditTrail).
//    So a candidate whose last list is n counts votes by list n or n - 1. If list n + 1 is committed, a majority of list n has
//    it, which overlaps both majorities, and refuses the shorter log. Otherwise no server uses a list beyond n.
// 2. A server stops while it is needed for a majority. Its removal is acknowledged when the configuration is committed. That
//    entry is appended only after the node uses the new member list. So a majority of the new members has acknowledged a
//    complete message with the commit index of that list.
// 3. The server confuses a change with another entry. It immediately gets the configuration's reserved index: the one after the
//    member list. Nothing else is appended in between.
// 4. A leader fails between the two entries. The next leader detects the mismatch, and accepts no other change until it is
//    resolved.
// 5. A removed server counts in place of its successor at the same address. A new name has the id of the data directory. Stored
//    names may lack it, so a server campaigns and connects only by a list in its own log, with the names that they have there.

/// <summary>Changes the configuration and DotNext's members, for the leader of one term.</summary>
/// <param name="node">The node.</param>
/// <param name="committed">The committed configuration.</param>
/// <param name="term">The term.</param>
/// <param name="options">The settings.</param>
internal sealed class MembershipChanges(DotNextNode node, CommittedConfiguration committed, Term term, ServerOptions options)
{
    private Configuration? _proposed;
    private bool _isPromotion;

    // The member list that has not taken effect yet, and the configuration to append after it.
    private (long Index, NamedConfiguration? Next)? _pendingChange;

    /// <summary>The index of the last configuration that this leader has appended, or has reserved.</summary>
    public LogIndex LastIndex { get; private set; }

    /// <summary>Whether a member list change is in progress. Nothing may be appended meanwhile.</summary>
    public bool IsChangingMembers => _pendingChange is not null;

    /// <summary>
    /// The configuration that the server has proposed, until it is committed. A promotion is left out, so that the configuration
    /// never overstates the failure tolerance.
    /// </summary>
    public (LogIndex Index, Configuration Configuration)? Proposed => _isPromotion ? null : Pending;

    /// <summary>The configuration that <see cref="Proposed"/> leaves out.</summary>
    public (LogIndex Index, Configuration Configuration)? PendingPromotion => _isPromotion ? Pending : null;

    /// <summary>
    /// The next change needed to make the configuration's voters match DotNext's members. Promotions come first.
    /// </summary>
    public ConfigurationChange? UnrecordedChange
    {
        get
        {
            if (_pendingChange is not null || LastIndex > committed.Index)
            {
                return null;
            }

            ConfigurationChange? demotion = null;
            foreach ((string name, ConfiguredServer server) in committed.Current.Servers)
            {
                switch (server.Suffrage, Members.Contains(name))
                {
                    case (Suffrage.NonVoter, true):
                        return new(ConfigurationChangeKind.Promote, server.Id) { IsUnrecorded = true };
                    case (Suffrage.Voter, false):
                        demotion ??= new(ConfigurationChangeKind.Demote, server.Id) { IsUnrecorded = true };
                        break;
                }
            }

            return demotion;
        }
    }

    private (LogIndex Index, Configuration Configuration)? Pending =>
        _proposed is not null && LastIndex > committed.Index ? (LastIndex, _proposed) : null;

    private MemberList Members => node.Members.List;

    private bool IsIdle => _pendingChange is null && LastIndex <= committed.Index && Members.HasExactly(node.MemberNames);

    // A member that is missing from the configuration. An earlier release removed a server from the configuration first.
    private string? OrphanedMember => Members.Names.Except(committed.Current.Names, StringComparer.Ordinal).FirstOrDefault();

    /// <summary>
    /// Proposes a change. <see cref="ProposeResult.TransferInProgress"/> means that it would remove this server as a voter,
    /// which only another leader can do.
    /// </summary>
    public ProposeResult Propose(in ConfigurationChange change, MonoTime now)
    {
        if (!IsIdle || node.Members.Version == MemberStore.Initial || OrphanedMember is not null)
        {
            return ProposeResult.ChangePending;
        }

        LogIndex at = new((ulong)node.Log.LastEntryIndex + 1);
        ProposeResult result = ConfigurationRules.Apply(committed.Current.Configuration, change, at, out Configuration changed);
        if (result != ProposeResult.Accepted)
        {
            return result;
        }

        NamedConfiguration next = committed.Current.Next(changed, supportsNonVoters: true);
        ConfigurationChange? unrecorded = UnrecordedChange;
        bool isUnrecordedChange = unrecorded is { } due && due.Kind == change.Kind && due.Server == change.Server;
        if (Members.HasExactly(next.VoterNames) || isUnrecordedChange)
        {
            result = Append(next) ? ProposeResult.Accepted : ProposeResult.NotLeader;
        }
        else
        {
            result = unrecorded is null ? ChangeSuffrage(next, now) : ProposeResult.ChangePending;
        }

        _proposed = result == ProposeResult.Accepted ? changed : null;
        _isPromotion = change.Kind == ConfigurationChangeKind.Promote;
        return result;
    }

    /// <summary>Appends the pending configuration once the node uses the new member list.</summary>
    public void Advance()
    {
        if (_pendingChange is not var (index, next) || node.Members.Version < index || !Members.HasExactly(node.MemberNames))
        {
            return;
        }

        if (next is null)
        {
            // The server never gets a member list, so an idle log that ended with one would look as if it were not committed.
            node.Append(EntryKind.Noop, EntryKinds.NoopPayload, term);
            _pendingChange = null;
            return;
        }

        LogIndex appended = node.Append(EntryKind.Configuration, next.Payload, term);
        Invariant.Require(appended == LogIndex.Zero || appended == LastIndex, "the configuration must get its reserved index");
        if (appended == LastIndex)
        {
            _pendingChange = null;
        }
    }

    /// <summary>
    /// Starts the next engine-internal membership change. Returns false if that is the removal of this server, which only
    /// another leader can do.
    /// </summary>
    public bool Reconcile()
    {
        if (!IsIdle)
        {
            return true;
        }

        NamedConfiguration current = committed.Current;
        if (!committed.IsReplicated || !current.SupportsNonVoters)
        {
            Append(current.Next(current.Configuration, supportsNonVoters: true));
        }
        else if (node.Members.Version == MemberStore.Initial)
        {
            // Servers that join later learn the members from the log.
            ChangeMembers(Members, null);
        }
        else if (OrphanedMember is { } orphaned)
        {
            if (string.Equals(orphaned, node.Name, StringComparison.Ordinal))
            {
                return false;
            }

            ChangeMembers(MemberList.Of(Members.Names.Except([orphaned], StringComparer.Ordinal)), current);
        }

        return true;
    }

    private ProposeResult ChangeSuffrage(NamedConfiguration next, MonoTime now)
    {
        MemberList voters = MemberList.Of(next.VoterNames);
        if (!voters.Contains(node.Name!))
        {
            return ProposeResult.TransferInProgress;
        }

        if (voters.Names.FirstOrDefault(name => !Members.Contains(name)) is { } promoted && !IsCaughtUp(promoted, now))
        {
            return ProposeResult.NotCaughtUp;
        }

        return ChangeMembers(voters, next) ? ProposeResult.Accepted : ProposeResult.NotLeader;
    }

    // Dissertation §4.2.1: commits would wait for a voter that is far behind. A non-voter gets only committed entries.
    private bool IsCaughtUp(string name, MonoTime now) =>
        node.ProgressOf(name) is { Match: > 0, RespondedAt: { } at } progress && now - at <= options.ElectionTimeout
        && (ulong)Math.Max(0, node.Log.LastCommittedEntryIndex - progress.Match) <= options.PromoteLagMax;

    private bool Append(NamedConfiguration next)
    {
        LastIndex = node.Append(EntryKind.Configuration, next.Payload, term);
        _proposed = null;
        return LastIndex != LogIndex.Zero;
    }

    private bool ChangeMembers(MemberList members, NamedConfiguration? next)
    {
        LogIndex index = node.AppendMembers(members, term);
        if (index == LogIndex.Zero)
        {
            return false;
        }

        _pendingChange = ((long)index.Value, next);
        if (next is not null)
        {
            LastIndex = index.Next;
        }

        _proposed = null;
        return true;
    }
}
