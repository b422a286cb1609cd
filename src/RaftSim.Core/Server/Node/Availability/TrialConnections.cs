using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Makes this server's trial connections, and keeps the latest result for each other server. An open connection outlives a
/// change of certificates, but an election and a restart need new ones. A failed trial is repeated until it succeeds, so that
/// a failure is reported only while it lasts.
/// </summary>
internal sealed class TrialConnections(ThisServer self, MemberDirectory members)
{
    private static readonly Duration _retryInterval = Duration.Seconds(1);

    private readonly SortedDictionary<ServerId, Trial> _running = [];
    private readonly SortedDictionary<ServerId, Trial> _completed = [];

    /// <summary>When the failed trials are repeated.</summary>
    public MonoTime NextDeadline { get; private set; } = MonoTime.Never;

    /// <summary>Starts the trials that a query asks for, except to the servers to which one is running.</summary>
    public void Start(AvailabilityQuery query, MonoTime now)
    {
        foreach (ServerId peer in query.TrialPeers)
        {
            Start(peer, query.IdentityPeers.Contains(peer), now);
        }
    }

    /// <summary>Records the end of the running trial to a server.</summary>
    public void Complete(ServerId peer, string failure, MonoTime now)
    {
        _completed[peer] = _running[peer] with { Failure = failure };
        _running.Remove(peer);
        ForgetRemovedServers();
        if (failure.Length > 0)
        {
            NextDeadline = MonoTime.Min(NextDeadline, now + _retryInterval);
        }
    }

    public void RetryIfDue(MonoTime now)
    {
        if (now >= NextDeadline)
        {
            NextDeadline = MonoTime.Never;
            ForgetRemovedServers();
            foreach (TrialResult failed in FailuresAt(now))
            {
                Start(failed.Peer, failed.ChecksIdentity, now);
            }
        }
    }

    /// <summary>Returns the latest result for each server; <see langword="null"/> if the transport makes no trials.</summary>
    public TrialResult[]? Report(MonoTime now) => self.Options.StartTrial is null ? null : [.. ResultsAt(now)];

    /// <summary>Returns the last of this server's trials that still fail, if any.</summary>
    public TrialResult? LastFailure(MonoTime now) => FailuresAt(now).MinBy(static trial => trial.Age);

    /// <summary>Describes the last failure of this server, or of those whose stats it receives; empty if there is none.</summary>
    public IEnumerable<string> DescribeLastFailureInCluster(MonoTime now) => (
        from server in self.Raft.Configuration.Members
        from trial in FailuresOf(server, now)
        where IsConfigured(trial.Peer)
        orderby trial.Age
        select $"{trial.DescribeFailure(members.DisplayName(server.Id), members.DisplayName(trial.Peer))} "
            + $"(tried {trial.Age.Rounded()} ago); {TrialResult.Remedy}").Take(1);

    private void Start(ServerId peer, bool checksIdentity, MonoTime now)
    {
        if (self.Options.StartTrial is { } start && self.Raft.Configuration.TryFind(peer, out ConfiguredServer server)
            && _running.TryAdd(peer, new(now, checksIdentity)))
        {
            start(peer, members.AddressOf(server), checksIdentity ? server.Disk : null);
        }
    }

    // No trial would repeat such a failure, so it would be reported when its server has returned.
    private void ForgetRemovedServers()
    {
        foreach (ServerId removed in _completed.Keys.Where(id => !IsConfigured(id)).ToArray())
        {
            _completed.Remove(removed);
        }
    }

    private IEnumerable<TrialResult> FailuresOf(ConfiguredServer server, MonoTime now)
    {
        if (server.Id == self.Id)
        {
            return FailuresAt(now);
        }

        return members.Find(server)?.FailedTrial is var (trial, receivedAt)
            ? [trial with { Age = trial.Age + (now - receivedAt) }]
            : [];
    }

    private IEnumerable<TrialResult> FailuresAt(MonoTime now) => ResultsAt(now).Where(static trial => trial.HasFailed);

    private IEnumerable<TrialResult> ResultsAt(MonoTime now) =>
        from trial in _completed
        where IsConfigured(trial.Key)
        select new TrialResult(trial.Key, now - trial.Value.StartedAt, trial.Value.Failure)
        {
            ChecksIdentity = trial.Value.ChecksIdentity,
        };

    private bool IsConfigured(ServerId id) => self.Raft.Configuration.TryFind(id, out _);

    private readonly record struct Trial(MonoTime StartedAt, bool ChecksIdentity, string Failure = "");
}
