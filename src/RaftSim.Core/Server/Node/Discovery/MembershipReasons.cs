using RaftSim.Raft;
using static RaftSim.Server.MembershipReasonKind;

namespace RaftSim.Server;

/// <summary>
/// Keeps the reasons why this server, or one that it refuses, is outside its cluster. They are for operators: no admission or
/// bootstrap depends on them. Each expires after the failure timeout without new evidence.
/// </summary>
internal sealed class MembershipReasons(ThisServer self, MemberDirectory members, JoinContacts contacts, InitRequests requests)
{
    private const int ReasonsMax = 1_000;

    // These errors name no server and no path, because clients without a token get them, too.
    private static readonly ErrorReply _removed = Outside(ReasonCode.Removed,
        "this server was removed from its cluster, and stays out. Use another server, and run 'raftsim status' for the remedy.");

    private readonly SortedDictionary<(MembershipReasonKind, ServerAddress, ReasonCode), Evidence> _evidence = [];

    // The host recognizes an unchanged error by its reference.
    private (string? ExpiredDate, ErrorReply Error)? _empty;

    /// <summary>Whether this server follows a leader or leads other voters, so that it is not outside its cluster.</summary>
    public bool IsInCluster => !self.Raft.Leader.IsNone && !self.LeadsAlone;

    /// <summary>Whether a leader has recently refused this server, because it was removed on purpose.</summary>
    public bool IsRemoved => self.Raft.Leader.IsNone && _evidence.Count > 0
        && _evidence.Values.Any(one => one.Reason.Kind == Removed && IsCurrent(one, self.HandledAt));

    /// <summary>The error for requests while only an operator can give this server a leader; otherwise null.</summary>
    public ErrorReply? OutsideError => self.IsStarted switch
    {
        true when requests.IsAwaited => EmptyError(),
        true when IsRemoved => _removed,
        _ => null,
    };

    /// <summary>Lists the current reasons, most urgent first.</summary>
    public MembershipReason[] List(MonoTime now) =>
    [
        .. _evidence.Values.Where(one => IsCurrent(one, now)).Select(static one => one.Reason)
            .Concat(IsInCluster ? [] : DescribeMissedRecovery().Concat(contacts.Missing(now).Select(DescribeMissing)))
            .Concat(self.Raft.Leader.IsNone ? DescribeEmptyVoters(now) : [])
            .Concat(requests.IsAwaited ? [requests.DescribeAwaited()] : [])
            .OrderBy(static reason => reason.Kind),
    ];

    /// <summary>On the leader: lists the servers that run, although they were removed on purpose.</summary>
    public MembershipReason[] ListRemovedServers(MonoTime now) =>
    [
        .. from pair in _evidence
           where pair.Key is (Stranger, _, ReasonCode.Removed or ReasonCode.RemovedByRecovery) && IsCurrent(pair.Value, now)
           select pair.Value.Reason,
    ];

    /// <summary>Records new evidence for a reason that involves the server at an address.</summary>
    public void Record(MembershipReasonKind kind, ServerAddress address, ReasonCode code, string message)
    {
        string remedy = kind == Stranger
            ? MembershipRemedies.For(code, outsider: address, member: self.Options.Address)
            : MembershipRemedies.For(code, outsider: self.Options.Address, member: address);
        Store(new(kind, address, message, remedy), code);
    }

    /// <summary>Records that the sender and this server cannot be in one cluster, and decides which of them is outside.</summary>
    public void RecordMismatch(in Envelope envelope, Announcement other, ReasonCode code, string message)
    {
        bool isAboutJoin = !other.AskedAt.IsNone || other.Intent == JoinIntent.Invites;
        bool isContact = contacts.Contains(envelope.FromAddress) || contacts.Contains(other.AskedAt)
            || (isAboutJoin && self.Raft.Leader.IsNone);
        bool isOutside = isContact && !IsInCluster && (self.HasEmptyLog || !other.IsEmpty);
        MembershipReasonKind kind = isOutside ? Refused : Stranger;
        if (code == ReasonCode.OtherProtocol)
        {
            string remedy =
                MembershipRemedies.ForOtherProtocol(self.Options.Address, self.HasEmptyLog, envelope.FromAddress, other.IsEmpty);
            Store(new(kind, envelope.FromAddress, message, remedy), code);
        }
        else
        {
            Record(kind, envelope.FromAddress, code, message);
        }
    }

    /// <summary>Drops the reasons that have expired or ended, which includes those about a member of this leader.</summary>
    public void Prune(MonoTime now, ServerAddress member = default)
    {
        foreach (((MembershipReasonKind, ServerAddress, ReasonCode) key, Evidence evidence) in _evidence.ToArray())
        {
            if (!IsCurrent(evidence, now) || (self.Raft.Role == RaftRole.Leader && evidence.Reason.Address.IsSameAs(member)))
            {
                _evidence.Remove(key);
            }
        }
    }

    /// <summary>Records new evidence for a reason that has its own remedy.</summary>
    public void Store(MembershipReason reason, ReasonCode code)
    {
        // Strangers must not crowd out this server's own reasons.
        (MembershipReasonKind, ServerAddress, ReasonCode) key = (reason.Kind, reason.Address, code);
        if (_evidence.Count < (reason.Kind == Stranger ? ReasonsMax / 2 : ReasonsMax) || _evidence.ContainsKey(key))
        {
            _evidence[key] = new(reason, self.HandledAt);
        }
    }

    private static ErrorReply Outside(ReasonCode code, string cause) =>
        new(ServerErrorKind.NoLeader, ErrorPrefix.NoLeaderWithCauses + cause) { Reason = code };

    private ErrorReply EmptyError()
    {
        if (_empty is not { } cached || !string.Equals(cached.ExpiredDate, requests.ExpiredDate, StringComparison.Ordinal))
        {
            string cause = $"this server {MembershipRemedies.DescribeNoData(requests.ExpiredDate)}";
            _empty = (requests.ExpiredDate, Outside(ReasonCode.NotInitialized, $"{cause}. {MembershipRemedies.ForNoData(null)}"));
        }

        return _empty.Value.Error;
    }

    private bool IsCurrent(Evidence evidence, MonoTime now) =>
        self.Listening.Elapsed(evidence.At, now) <= self.Options.FailureTimeout && evidence.Reason.Kind switch
        {
            Split or Stranger => true,
            Removed => self.Raft.Leader.IsNone,
            _ => !IsInCluster,
        };

    private IEnumerable<MembershipReason> DescribeEmptyVoters(MonoTime now)
    {
        foreach (ConfiguredServer voter in self.Raft.Configuration.Members.Where(static one => one.Suffrage == Suffrage.Voter))
        {
            if (members.Table.FindLatest(members.AddressOf(voter)) is { Announcement: { IsEmpty: true } announced } occupant
                && occupant.Disk != voter.Disk && members.Detector.IsHeard(occupant, now))
            {
                yield return new(
                    Stranger, occupant.Address,
                    $"{announced.Name} at {occupant.Address} runs with an empty data directory, so it cannot vote",
                    "If an empty server's old data directory is intact, as on a volume that is not mounted, restart it with "
                    + "that. Otherwise that voter is permanently lost.");
            }
        }
    }

    private IEnumerable<MembershipReason> DescribeMissedRecovery()
    {
        if (self.Raft.Configuration.IsVoter(self.Id) && RecoveryTerms.SpansRecovery(self.Raft.Status.LastTerm, self.Raft.Term))
        {
            yield return new(
                Waiting, self.Options.Address, $"{self.Options.Name} does not campaign, because it lacks the log of a recovery",
                "Start the servers that the recovery has kept, and run raftsim status on them. Only if the recovered server is "
                + "permanently lost, recover again: raftsim help lost-quorum");
        }
    }

    private MembershipReason DescribeMissing(ServerAddress address) => new(
        Waiting, address, JoinAttempt.DescribeSilence(address, self.Options.Address),
        MembershipRemedies.For(ReasonCode.Silent, self.Options.Address, address));

    private sealed record Evidence(MembershipReason Reason, MonoTime At);
}
