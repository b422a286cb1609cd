namespace RaftSim.Server;

/// <summary>Tracks the outcome for each address of a <see cref="JoinRequest"/>.</summary>
internal sealed class JoinAttempt
{
    private readonly SortedDictionary<ServerAddress, Outcome> _outcomes = [];

    // Why the leader, which the request does not name, does not admit this server.
    private string _rejection = "";

    /// <summary>Starts without any knowledge about the addresses. A repeated address counts once.</summary>
    public JoinAttempt(IReadOnlyList<ServerAddress> addresses)
    {
        foreach (ServerAddress address in addresses)
        {
            _outcomes[address] = new Outcome();
        }
    }

    /// <summary>When to contact the addresses again.</summary>
    public MonoTime AskAt { get; set; }

    /// <summary>Whether the outcome for every address is final.</summary>
    public bool IsSettled => _outcomes.Values.All(static outcome => outcome.IsSettled);

    /// <summary>The addresses without a final outcome, which are worth another message.</summary>
    public IReadOnlyList<ServerAddress> Open =>
        [.. _outcomes.Where(static pair => !pair.Value.IsSettled).Select(static pair => pair.Key)];

    /// <summary>Records that a server has answered at an address.</summary>
    public void Met(PeerIdentity identity)
    {
        if (_outcomes.TryGetValue(identity.Address, out Outcome? outcome) && !outcome.IsSettled)
        {
            (outcome.Server, outcome.Disk, outcome.Objection) = (identity.Id, identity.Disk, "");
        }
    }

    /// <summary>Whether the request names an address.</summary>
    public bool Contains(ServerAddress address) => _outcomes.ContainsKey(address);

    /// <summary>Records why the leader does not admit this server. This counts for all addresses that have no result.</summary>
    public void Rejected(string reason) => _rejection = reason;

    /// <summary>Records why an address was not joined. A final reason will not change.</summary>
    public void Objected(ServerAddress address, string reason, bool isFinal)
    {
        if (_outcomes.TryGetValue(address, out Outcome? outcome) && !outcome.IsSettled)
        {
            outcome.Objection = reason;
            outcome.IsSettled = isFinal;
        }
    }

    /// <summary>Settles the addresses of the servers that are in the cluster now.</summary>
    public void Settle(Func<ServerId, DiskId, bool> isMember)
    {
        foreach (Outcome outcome in _outcomes.Values)
        {
            if (!outcome.IsSettled && !outcome.Server.IsNone && isMember(outcome.Server, outcome.Disk))
            {
                outcome.Objection = "";
                outcome.IsSettled = true;
            }
        }
    }

    /// <summary>Returns the answer, as far as it is known.</summary>
    public JoinReply Conclude()
    {
        List<string> problems = [];
        int joined = 0;
        foreach ((ServerAddress address, Outcome outcome) in _outcomes)
        {
            if (outcome.Objection.Length > 0 || outcome.Server.IsNone)
            {
                problems.Add(outcome.Objection.Length > 0 ? outcome.Objection : $"{address} did not answer");
                continue;
            }

            if (!outcome.IsSettled && _rejection.Length > 0)
            {
                problems.Add(_rejection);
                continue;
            }

            joined++;
            if (!outcome.IsSettled)
            {
                problems.Add($"{address} has answered, and admission is in progress");
            }
        }

        string text = string.Join("; ", problems);
        return joined == 0 ? new JoinReply(0, text, "") : new JoinReply(joined, "", text);
    }

    private sealed class Outcome
    {
        public ServerId Server { get; set; }

        public DiskId Disk { get; set; }

        public string Objection { get; set; } = "";

        public bool IsSettled { get; set; }
    }
}
