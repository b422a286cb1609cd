namespace RaftSim.Server;

/// <summary>Tracks the outcome for each address of a <see cref="JoinRequest"/>.</summary>
internal sealed class JoinAttempt
{
    private readonly SortedDictionary<ServerAddress, Outcome> _outcomes = [];

    // The leader's rejection reason, if the leader is not among the request's addresses.
    private string _rejection = "";

    /// <summary>Starts with no outcome for any address. Duplicate addresses are merged.</summary>
    public JoinAttempt(IReadOnlyList<ServerAddress> addresses)
    {
        foreach (ServerAddress address in addresses)
        {
            _outcomes[address] = new Outcome();
        }
    }

    /// <summary>When to retry the pending addresses.</summary>
    public MonoTime RetryAt { get; set; }

    /// <summary>This server's commit index when it last sent to the pending addresses.</summary>
    public LogIndex SentAtCommit { get; set; }

    /// <summary>Whether the outcome for every address is final.</summary>
    public bool IsFinal => _outcomes.Values.All(static outcome => outcome.IsFinal);

    /// <summary>The addresses without a final outcome, which should be retried.</summary>
    public IReadOnlyList<ServerAddress> PendingAddresses =>
        [.. _outcomes.Where(static pair => !pair.Value.IsFinal).Select(static pair => pair.Key)];

    /// <summary>Records that a server has responded at an address.</summary>
    /// <param name="identity">The server and the address.</param>
    /// <param name="mayLapse">Whether the joining server may have been removed, so that it needs an open request.</param>
    public void RecordResponse(PeerIdentity identity, bool mayLapse = false)
    {
        if (_outcomes.TryGetValue(identity.Address, out Outcome? outcome) && !outcome.IsFinal)
        {
            outcome.Server = identity.Id;
            outcome.Disk = identity.Disk;
            outcome.FailureReason = "";
            outcome.MayLapse = mayLapse;
        }
    }

    /// <summary>Whether the request contains an address.</summary>
    public bool Contains(ServerAddress address) => _outcomes.ContainsKey(address);

    /// <summary>Records the leader's rejection reason. It applies to all addresses that have no outcome yet.</summary>
    public void RecordRejection(string reason) => _rejection = reason;

    /// <summary>Records why an address was not joined. A final reason will not change.</summary>
    public void RecordFailure(ServerAddress address, string reason, bool isFinal)
    {
        if (_outcomes.TryGetValue(address, out Outcome? outcome) && !outcome.IsFinal)
        {
            outcome.FailureReason = reason;
            outcome.IsFinal = isFinal;
        }
    }

    /// <summary>
    /// Records a final reason, unless the server at the address has responded before. It may have been admitted since, before
    /// this server has learned that.
    /// </summary>
    public void RefuseFirstResponse(ServerAddress address, string reason)
    {
        if (_outcomes.GetValueOrDefault(address) is { Server.IsNone: true })
        {
            RecordFailure(address, reason, isFinal: true);
        }
    }

    /// <summary>Records a final reason for all addresses that have no outcome yet.</summary>
    public void Refuse(string reason)
    {
        foreach (ServerAddress address in PendingAddresses)
        {
            RecordFailure(address, reason, isFinal: true);
        }
    }

    /// <summary>Marks the addresses of servers that are now cluster members as joined.</summary>
    public void CompleteJoined(Func<ServerId, DiskId, bool> isMember)
    {
        foreach (Outcome outcome in _outcomes.Values)
        {
            if (!outcome.IsFinal && !outcome.Server.IsNone && isMember(outcome.Server, outcome.Disk))
            {
                outcome.FailureReason = "";
                outcome.IsFinal = true;
            }
        }
    }

    /// <summary>Describes a missing response. Responses go to the advertised address, so either address may be wrong.</summary>
    public static string DescribeSilence(ServerAddress contact, ServerAddress advertised) =>
        $"{contact} did not respond, or cannot reach this server at its advertised address {advertised}";

    /// <summary>Builds the reply from the outcomes so far, for a server with the given address.</summary>
    public JoinReply ToReply(ServerAddress advertised)
    {
        List<string> problems = [];
        int joined = 0;
        foreach ((ServerAddress address, Outcome outcome) in _outcomes)
        {
            if (outcome.FailureReason.Length > 0 || outcome.Server.IsNone)
            {
                problems.Add(outcome.FailureReason.Length > 0 ? outcome.FailureReason : DescribeSilence(address, advertised));
                continue;
            }

            if (!outcome.IsFinal && (_rejection.Length > 0 || outcome.MayLapse))
            {
                problems.Add(_rejection.Length > 0 ? _rejection : $"{address} has responded, but the join has not completed: "
                    + "run raftsim status on the joining server for the cause, and then repeat the join");
                continue;
            }

            joined++;
            if (!outcome.IsFinal)
            {
                problems.Add($"{address} has responded, and admission is in progress");
            }
        }

        string text = string.Join("; ", problems.Distinct(StringComparer.Ordinal));
        return joined == 0 ? new JoinReply(0, text, "") : new JoinReply(joined, "", text);
    }

    private sealed class Outcome
    {
        public ServerId Server { get; set; }

        public DiskId Disk { get; set; }

        public string FailureReason { get; set; } = "";

        public bool IsFinal { get; set; }

        public bool MayLapse { get; set; }
    }
}
