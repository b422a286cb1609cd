using RaftSim.Raft;

namespace RaftSim.Server;

// The leader stops waiting for a follower after FailureTimeout without progress, or 5 minutes if its state machine is busy.

/// <summary>
/// Leader only: asks the followers whether their state machines accept a restore. A follower that does not, for example because
/// it has less memory than the leader, would halt at the commit.
/// </summary>
internal sealed class RestorePoll(ThisServer self, MemberDirectory members, ServerOutbox outbox, LogRestore restore)
{
    private static readonly Duration _interval = Duration.Milliseconds(25);

    // One step may take long, but a state machine that hangs must not block log compaction for ever.
    private static readonly Duration _applyTimeout = Duration.Seconds(300);

    private readonly SortedDictionary<ServerId, RestoreStatus> _responses = [];
    private readonly SortedDictionary<ServerId, (LogIndex Applied, MonoTime At)> _progress = [];
    private MonoTime? _sentAt;
    private MonoTime? _commitRequestedAt;

    public LogRestore Restore => restore;

    /// <summary>Asks all followers, unless that was just done.</summary>
    public void Send(RestoreVerb verb, MonoTime now)
    {
        if (verb == RestoreVerb.Commit && _commitRequestedAt is null)
        {
            _commitRequestedAt = now;
        }
        else if (_sentAt is { } sentAt && now - sentAt < _interval)
        {
            return;
        }

        _sentAt = now;
        foreach (ConfiguredServer server in Followers())
        {
            Ask(server);
        }
    }

    /// <summary>Records a follower's response. A rejection is final. Returns whether a commit may depend on it.</summary>
    public bool Record(in Envelope envelope, RestoreStatus status, MonoTime now)
    {
        bool isMember = self.Raft.Configuration.TryFind(envelope.From, out ConfiguredServer server)
            && server.Disk == envelope.FromDisk && members.Addresses.IsAt(server, envelope.FromAddress);
        if (!isMember || IsRedundant(server, status))
        {
            return false;
        }

        _responses[server.Id] = status;

        // A follower that crashes in the restore and replays it, again and again, makes no progress.
        if (status.Applied > _progress.GetValueOrDefault(server.Id).Applied)
        {
            _progress[server.Id] = (status.Applied, now);
        }

        if (_commitRequestedAt is not null && status is { VerifiedParts: 0, Error: null })
        {
            // A follower verifies just after the leader, so one that makes progress may be done by now.
            Ask(server);
        }

        return _commitRequestedAt is not null;
    }

    /// <summary>Returns the rejection by a follower, with its name; <see langword="null"/> if there is none.</summary>
    public string? FindRejection()
    {
        foreach (ConfiguredServer server in Followers())
        {
            if (ErrorOf(server) is { } error)
            {
                return RestoreStatus.DescribeRejection(members.DisplayName(server.Id), error);
            }
        }

        return null;
    }

    /// <summary>Whether the commit must wait for a follower. It waits for none that has failed or makes no progress.</summary>
    public bool IsPending(ulong parts, MonoTime now)
    {
        foreach (ConfiguredServer server in Followers())
        {
            MonoTime progressAt = _progress.GetValueOrDefault(server.Id).At;
            Duration timeout = StatusOf(server) is { IsApplying: true } ? _applyTimeout : self.Options.FailureTimeout;
            MonoTime waitingSince = MonoTime.Max(progressAt, _commitRequestedAt ?? now);
            bool isAwaited = !HasAccepted(server, parts) && members.IsAlive(server, now);
            if (isAwaited && self.Listening.Elapsed(waitingSince, now) < timeout)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Returns an error unless the voters that have accepted the state are a majority.</summary>
    public string? CheckMajority(ulong parts)
    {
        ConfiguredServer[] voters =
            [.. self.Raft.Configuration.Servers.ToArray().Where(static server => server.Suffrage == Suffrage.Voter)];
        ConfiguredServer[] missing = Array.FindAll(voters, server => server.Id != self.Id && !HasAccepted(server, parts));
        return 2 * missing.Length < voters.Length
            ? null
            : "a majority of the voters must verify the state, but there is no result from "
                + string.Join(", ", missing.Select(server => members.DisplayName(server.Id)));
    }

    private void Ask(in ConfiguredServer server) =>
        outbox.Send(server, Lane.Datagram, ServerMessage.Of(new StatsRequest(0) { Restore = restore.Id }));

    private IEnumerable<ConfiguredServer> Followers() =>
        self.Raft.Configuration.Servers.ToArray().Where(server => server.Id != self.Id);

    private bool IsRedundant(in ConfiguredServer server, RestoreStatus status) =>
        StatusOf(server) == status || ErrorOf(server) is not null;

    private RestoreStatus? StatusOf(in ConfiguredServer server) => _responses.GetValueOrDefault(server.Id);

    private string? ErrorOf(in ConfiguredServer server) =>
        StatusOf(server) is { } status && status.Restore == restore.Id ? status.Error : null;

    private bool HasAccepted(in ConfiguredServer server, ulong parts) =>
        StatusOf(server) is { } status && status.Restore == restore.Id && status.VerifiedParts == parts;
}
