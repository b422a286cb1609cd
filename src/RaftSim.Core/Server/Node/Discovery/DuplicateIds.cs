using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>Reports another data directory with this server's id. Neither server records the other as a member.</summary>
internal sealed class DuplicateIds(
    ThisServer self, Reporter events, Announcer announcer, JoinContacts contacts, JoinAttempts attempts,
    MembershipReasons reasons)
{
    /// <summary>
    /// Handles its announcement, where one of the two has no log, or leads their cluster. The response lets the other one report
    /// it, too.
    /// </summary>
    public void Report(in Envelope envelope, Announcement other)
    {
        bool isOutside = self.HasEmptyLog || (!other.IsEmpty && self.Raft.Role != RaftRole.Leader);
        (ServerAddress outsider, ServerAddress member) =
            isOutside ? (self.Options.Address, envelope.FromAddress) : (envelope.FromAddress, self.Options.Address);
        string text = $"{other.Name} at {envelope.FromAddress} has the same id as {self.Options.Name}: {self.Id}";
        string remedy = self.HasEmptyLog || other.IsEmpty
            ? MembershipRemedies.ForSameId(outsider)
            : MembershipRemedies.ForReplacedDirectory(outsider, member);
        ServerAddress target = other.AskedAt.IsNone ? envelope.FromAddress : other.AskedAt;
        contacts.RecordResponse(target);
        attempts.ForAll(attempt => attempt.RecordFailure(target, text, isFinal: false));
        (EventAction action, MembershipReasonKind kind) = isOutside
            ? (EventAction.JoinCluster, MembershipReasonKind.Refused)
            : (EventAction.AddServer, MembershipReasonKind.Stranger);
        events.ReportRefusal(action, ReasonCode.FormerSelfAnswers, $"{text}. {remedy}", self.Id);
        reasons.Store(new(kind, envelope.FromAddress, text, remedy), ReasonCode.FormerSelfAnswers);
        if (!isOutside && !other.IsEmpty && !self.IsMemberOrAbsent(envelope))
        {
            string removed = MembershipRemedies.DescribeRemoval(other.Name, outsider);
            reasons.Store(new(kind, outsider, removed, remedy), ReasonCode.Removed);
        }

        if (other.WantsAnswer)
        {
            announcer.Respond(envelope, other);
        }
    }
}
