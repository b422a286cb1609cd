using System.Collections.Immutable;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Puts together the rosters that leaders send in parts, and knows which one each follower has reported to have. A part must
/// continue the roster of this term that its receiver has reported last. Source: docs/TRANSPORT.md, "The roster".
/// </summary>
internal sealed class Rosters(PerServer<Voices> voices)
{
    private const int PartMembersMax = 64;

    private readonly Lookup<ulong, (Term Term, ImmutableSortedDictionary<ServerId, AgentMember> Members)> _versions = new();
    private readonly PerServer<(ulong Version, MonoTime At)> _copies = new(_ => default);

    // For each leader: the versions that it has certainly been told.
    private readonly PerServer<Lookup<ServerId, ulong>> _reported = new(_ => new());

    // A roster that takes several rounds is a mixture of versions meanwhile, so worlds that have one are not judged.
    private bool _isLarge;

    /// <summary>Returns what a follower's roster says about a server, and when the follower last reported that roster.</summary>
    public bool TryFind(int follower, ServerId id, out AgentMember? told, out MonoTime at)
    {
        (ulong version, at) = _copies[follower];
        told = null;
        if (_isLarge || !_versions.TryFind(version, out var roster))
        {
            return false;
        }

        told = roster.Members.GetValueOrDefault(id);
        return true;
    }

    /// <summary>Forgets what a server has, because it has stopped or begun to lead.</summary>
    public void ForgetCopy(int server) => _copies[server] = default;

    /// <summary>Forgets what a leader was told, because its term or its configuration has changed.</summary>
    public void ForgetReports(int server) => _reported[server].Clear();

    /// <summary>Records the version that a server reports.</summary>
    public void Report(int server, StatsReply reply, MonoTime now) => _copies[server] = (reply.RosterVersion, now);

    /// <summary>Records a report that arrives.</summary>
    public void Hear(SimServer server, in Envelope envelope, StatsReply reply)
    {
        bool counts = Senders.Has(server.Current.Configuration, envelope) && envelope.ToDisk == server.DiskId
            && voices[server.Number].IsAlone(envelope.From);
        _reported[server.Number][envelope.From] = counts ? reply.RosterVersion : 0;
    }

    /// <summary>
    /// Returns the roster that the receiver of a part will have; <see langword="null"/> if that is not known. Throws
    /// <see cref="ViolationException"/> if the part continues the wrong one.
    /// </summary>
    public ImmutableSortedDictionary<ServerId, AgentMember>? Send(int leader, Term term, ServerId follower, RosterPart part)
    {
        _isLarge |= part.Members.Count >= PartMembersMax;
        if (_isLarge)
        {
            return null;
        }

        bool continues = _versions.TryFind(part.Since, out var before) && before.Term == term;
        bool isOwed = _reported[leader].TryFind(follower, out ulong reported) && _versions.TryFind(reported, out var known)
            && known.Term == term;
        if ((part.Since != 0 && !continues) || (isOwed && part.Since != reported))
        {
            throw new ViolationException(MemberReports.Rule, $"server {leader} sends {follower} the changes to a roster that "
                + $"is not of term {term}, or not the one that {follower} has reported");
        }

        ImmutableSortedDictionary<ServerId, AgentMember> members =
            continues ? before.Members : ImmutableSortedDictionary<ServerId, AgentMember>.Empty;
        foreach (AgentMember member in part.Members)
        {
            members = members.SetItem(member.Id, member);
        }

        _versions[part.Through] = (term, members);
        return members;
    }
}
