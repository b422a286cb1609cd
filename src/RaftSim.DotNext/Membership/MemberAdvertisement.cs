using RaftSim.Server;

namespace RaftSim.DotNext;

// DotNext learns of a new member only from a leader, and refuses its requests for votes until then. If that member has the
// longest log, no server could be elected. So servers without a leader advertise their members.
//
// What could break, and why it does not:
// 1. Two majorities. Newer members are used only if their entry is committed, so every majority of them has a server with that
//    entry, which votes for no shorter log.
// 2. A server that lacks an offline recovery is elected by the recovered members. It stores them as provisional, and only in
//    standby: it votes, and does not campaign before the log has brought members.
// 3. Advertised members outlive a recovery. Their version is the index of an entry that the recovered log may not have, and would
//    hide that log's lists. So members that are ahead of the log become provisional before the recovery's term is stored.
// 4. A server that lacks a recovery brings the lost members back. Whoever has heard of the recovery ignores its advertisements.

/// <summary>The members that a server without a leader sends to the others.</summary>
/// <param name="List">The encoded <see cref="MemberList"/>.</param>
/// <param name="Version">
/// The index of its entry; <see cref="MemberFile.Provisional"/> unless that is known to be committed.
/// </param>
/// <param name="LastTerm">The term of the sender's last entry. Earlier releases send 0.</param>
internal sealed record MemberAdvertisement(ReadOnlyMemory<byte> List, long Version, long LastTerm)
{
    /// <summary>Returns what a node advertises; <see langword="null"/> until the log has changed its first members.</summary>
    public static MemberAdvertisement? Of(DotNextNode node) =>
        node.Members.Current is (var list, > MemberFile.First and var version)
        ? new(list.Bytes, version <= node.Log.LastCommittedEntryIndex ? version : MemberFile.Provisional, node.Log.LastTerm)
        : null;

    /// <summary>Must be called before a node stores a term that it has learned from another server.</summary>
    public static void PrepareForTerm(DotNextNode node, long term)
    {
        (MemberList stored, long version) = node.Members.Current;
        if (SpansRecovery(node.Term, term) && version > Math.Max(MemberFile.First, node.Log.LastCommittedEntryIndex))
        {
            node.Members.SaveProvisional(stored, version);
        }
    }

    /// <summary>Stores the members on a running node that does not lead, if they are newer than its own.</summary>
    public void ApplyTo(DotNextNode node)
    {
        if (MemberList.TryDecode(List) is not { } advertised || SpansRecovery(LastTerm, node.NoteLastTerm(LastTerm)))
        {
            return;
        }

        // The version is read first, so that a list that the log brings after the comparison of the terms is never replaced.
        (MemberList stored, long version) = node.Members.Current;
        if (!SpansRecovery(node.Log.LastTerm, LastTerm))
        {
            node.Members.Save(advertised, Version);
        }
        else if (version != MemberFile.Provisional)
        {
            node.Members.SaveProvisional(stored, version);
        }
        else if (node.StandsBy && !stored.Members.SetEquals(advertised.Members))
        {
            node.Members.SaveProvisional(advertised, version);
        }
    }

    // A recovery skips more terms than elections ever use. Half of them allow for elections that the recovered server has missed.
    private static bool SpansRecovery(long earlier, long later) => later - earlier >= (long)MembershipRecovery.TermGap / 2;
}
