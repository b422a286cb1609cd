using RaftSim.Raft;

namespace RaftSim.DotNext;

// DotNext learns of a new member only from a leader, and rejects its vote requests until then. If that member has the longest
// log, no server could be elected. So leaderless servers advertise their member lists. That includes a list that they have only
// from an advertisement, because they refuse the candidates that it has removed.
//
// Safety argument (each hazard, and what prevents it):
// 1. Disjoint majorities. A newer member list is used only if its entry is committed, so every majority of it includes a server
//    with that entry, which will not vote for a shorter log. Until a server has the entry, it only votes (LoggedMembership).
// 2. The recovered members elect a server that missed an offline recovery. Such a server stores them as provisional, and only
//    in standby: it votes, but does not campaign until it receives a member list through the log.
// 3. An advertised list outlives a recovery. Its version is the index of an entry that the recovered log may not have, and
//    would shadow that log's lists. So a list that is ahead of the log becomes provisional before the recovery's term is
//    stored.
// 4. A server that missed a recovery reintroduces the lost members. Servers that know of the recovery, if only by its
//    term, ignore its advertisements.

/// <summary>The member list that a leaderless server sends to its peers.</summary>
/// <param name="List">The encoded <see cref="MemberList"/>.</param>
/// <param name="Version">
/// The index of its entry; <see cref="MemberStore.Provisional"/> unless that is known to be committed.
/// </param>
/// <param name="LastTerm">The term of the sender's last entry.</param>
internal sealed record MemberAdvertisement(ReadOnlyMemory<byte> List, long Version, long LastTerm)
{
    /// <summary>
    /// Returns what a node advertises; <see langword="null"/> until the log has replaced its initial member list.
    /// </summary>
    public static MemberAdvertisement? Of(DotNextNode node)
    {
        (MemberList list, long version) = node.Members.Current;
        if (version <= MemberStore.Initial)
        {
            return null;
        }

        // Only an offline recovery stores a list that no leader has committed. A snapshot can bring it to other survivors.
        NodeLog log = node.Log;
        bool mayBeRecovered = log.Membership.At(version) is { IsRecovered: true } || SpansRecovery(log.LastTerm, node.Term);
        bool sendsVersion = version <= log.LastCommittedEntryIndex || !mayBeRecovered;
        return new(list.Bytes, sendsVersion ? version : MemberStore.Provisional, log.LastTerm);
    }

    /// <summary>Must be called before a node stores a term that it has learned from another server.</summary>
    public static void PrepareForTerm(DotNextNode node, long term)
    {
        using Lock.Scope scope = node.AdvertisementLock.EnterScope();
        node.RecordTerm(term);
        (MemberList stored, long version) = node.Members.Current;
        if (SpansRecovery(node.Term, term) && version > Math.Max(MemberStore.Initial, node.Log.LastCommittedEntryIndex))
        {
            node.Members.SaveProvisional(stored, version);
        }
    }

    /// <summary>Stores the member list on a running non-leader node, if it is newer than the node's list.</summary>
    public void ApplyTo(DotNextNode node)
    {
        using Lock.Scope scope = node.AdvertisementLock.EnterScope();
        if (MemberList.TryDecode(List) is not { } advertised || SpansRecovery(LastTerm, node.RecordTerm(LastTerm)))
        {
            return;
        }

        // Read the version first, so that a list that arrives through the log after the term comparison is never overwritten.
        (MemberList stored, long version) = node.Members.Current;
        if (!SpansRecovery(node.Log.LastTerm, LastTerm))
        {
            node.Members.Save(advertised, Version);
        }
        else if (version != MemberStore.Provisional)
        {
            node.Members.SaveProvisional(stored, version);
        }
        else if (node.IsStandby && !stored.Members.SetEquals(advertised.Members))
        {
            node.Members.SaveProvisional(advertised, version);
        }
    }

    /// <inheritdoc cref="RecoveryTerms.SpansRecovery"/>
    public static bool SpansRecovery(long earlier, long later) =>
        RecoveryTerms.SpansRecovery(new((ulong)earlier), new((ulong)later));
}
