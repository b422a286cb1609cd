namespace RaftSim.Server;

/// <summary>The joins that are in progress on this server, and their outcomes so far.</summary>
internal sealed class JoinAttempts(ThisServer self, Reporter events, MembershipReasons reasons)
{
    /// <summary>The open requests of operators.</summary>
    public List<JoinAttempt> Requested { get; } = [];

    /// <summary>The outcomes for the join addresses given at startup, until this server has joined.</summary>
    public JoinAttempt? AtStartup { get; set; }

    /// <summary>Whether an open request has an address.</summary>
    public bool IsRequested(ServerAddress address) => Requested.Exists(attempt => attempt.Contains(address));

    public void ForAll(Action<JoinAttempt> action)
    {
        Requested.ForEach(action);
        if (AtStartup is not null)
        {
            action(AtStartup);
        }
    }

    /// <summary>Records and reports why this server cannot join the sender of an announcement.</summary>
    public void RecordRefusal(
        ServerAddress target, (ReasonCode Reason, string Text) failure, in Envelope envelope, Announcement response, bool isFinal)
    {
        Requested.ForEach(attempt => attempt.RecordFailure(target, failure.Text, isFinal));
        AtStartup?.RecordResponse(new PeerIdentity(target, envelope.From, default));
        string remedy = response.RejectionReason == ReasonCode.StateDiffers
            ? $". {DataRemedies.ForReplacedEntries(self.Options.Address)}"
            : "";
        events.ReportRefusal(EventAction.JoinCluster, failure.Reason, $"cannot join: {failure.Text}{remedy}", envelope.From);
        if (failure.Reason != ReasonCode.Rejected)
        {
            reasons.RecordMismatch(envelope, response, failure.Reason, failure.Text);
        }
        else
        {
            reasons.Record(MembershipReasonKind.Refused, envelope.FromAddress, response.RejectionReason, failure.Text);
        }
    }
}
