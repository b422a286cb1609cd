using System.Diagnostics.Metrics;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>The sources of a server's gauges. A collector may call them on any thread.</summary>
/// <param name="Status">The latest status of the server.</param>
/// <param name="Now">The server's clock.</param>
/// <param name="InboxDepth">The number of inputs queued for the loop.</param>
/// <param name="PendingRequests">The number of requests waiting for a reply.</param>
/// <param name="Disk">The disk, if it has a queue.</param>
/// <param name="Apply">The apply stage, once it exists.</param>
/// <param name="Transport">The transport, if its queues are visible.</param>
/// <param name="CodeVersion">The version of the state machine.</param>
internal sealed record GaugeSources(
    Func<ServerStatus> Status,
    Func<MonoTime> Now,
    Func<int> InboxDepth,
    Func<int> PendingRequests,
    Func<FileDisk?> Disk,
    Func<ApplyStage?> Apply,
    Func<TcpTransport?> Transport,
    int CodeVersion);

// Observable gauges, evaluated when a collector polls. They never access the server directly; they read values that its loop
// has published.
public sealed partial class ServerMetrics
{
    // The leader's view of follower progress changes with every message, but is published at most this often.
    private static readonly TimeSpan _publishInterval = TimeSpan.FromMilliseconds(10);

    private readonly RaftServerOptions _options;
    private readonly GaugeSources _sources;
    private readonly Instrument[] _followerGauges;
    private readonly Instrument[] _autopilotGauges;
    private LeaderView? _leaderView;
    private long _publishedAt;

    private void ObserveLog()
    {
        StatusGauge("raftsim.code_version", "{version}", "The CodeVersion of the state machine.", _ => _sources.CodeVersion);
        StatusGauge("raftsim.term", "{term}", "Raft term.", status => (long)status.Term.Value);
        StatusGauge("raftsim.role", "{role}", "0 follower, 1 pre-candidate, 2 candidate, 3 leader.",
            status => (long)status.Role);
        StatusGauge("raftsim.log.last_index", "{entry}", "Last index of the log.", status => (long)status.LastIndex.Value);
        StatusGauge("raftsim.log.commit_index", "{entry}", "Last committed index.", status => (long)status.Commit.Value);
        StatusGauge("raftsim.log.applied_index", "{entry}", "Last applied index.", status => (long)status.Applied.Value);
        StatusGauge("raftsim.log.start_index", "{entry}", "The index before the first entry of the log.",
            status => (long)status.LogStart.Index.Value);
        StatusGauge("raftsim.log.snapshot_index", "{entry}", "Last index in the latest snapshot; 0 for none.",
            status => (long)status.Snapshot.Index.Value);
        StatusGauge("raftsim.servers", "{server}", "Servers in the configuration.",
            status => status.Configuration.Servers.Length);
        StatusGauge("raftsim.voters", "{server}", "Voters in the configuration.",
            status => status.Configuration.VoterCount);
        StatusGauge("raftsim.diverged", "{state}", "1 if the state is not that of a majority of the voters, otherwise 0.",
            status => Convert.ToInt64(status.Divergence.IsDetected));
    }

    private void ObserveQueues()
    {
        Observe("raftsim.inbox.depth", "{input}", "Inputs waiting for the server's loop.", () =>
        {
            // An alert on a counter's increase needs a sample from before it. A collector misses what was recorded before it
            // subscribed, and may evict an idle series, so every collection adds zero.
            RecordStarvation(Duration.Zero);
            return _sources.InboxDepth();
        });
        Observe("raftsim.requests.waiting", "{request}", "Requests waiting for a reply.", () => _sources.PendingRequests());
        Observe("raftsim.disk.queue.depth", "{operation}", "Operations waiting for the disk thread.",
            () => _sources.Disk()?.QueueDepth);
        Observe("raftsim.apply.queue.depth", "{batch}", "Batches and queries waiting for the state machine thread.",
            () => _sources.Apply()?.QueueDepth);
        Observe("raftsim.sessions", "{session}", "Open client sessions.", () => _sources.Apply()?.SessionCount);
        Observe("raftsim.idempotency.keys", "{key}", "Live idempotency keys, as of the last applied command.",
            () => _sources.Apply()?.KeyCount);
        StatusGauge("raftsim.idempotency.keys_max", "{key}", "The setting IdempotencyKeysMax. The leader's value decides.",
            _ => _options.IdempotencyKeysMax);
        Observe("raftsim.certificate.remaining", "s", "Time until the first certificate in the chain expires.",
            () => (long?)_sources.Transport()?.Options.Certificates?.TimeLeft.TotalSeconds);
        _meter.CreateObservableGauge("raftsim.transport.queue.depth", MeasureTransport, "{message}",
            "Messages waiting for a connection, by peer and lane.");
    }

    private Instrument[] ObserveFollowers() =>
    [
        PeerGauge<long>("raftsim.follower.match_index", "{entry}", "Last index known to be durable on the peer.",
            (_, follower) => (long)follower.Match.Value),
        PeerGauge<long>("raftsim.follower.next_index", "{entry}", "Next index to send to the peer.",
            (_, follower) => (long)follower.Next.Value),
        PeerGauge<long>("raftsim.follower.lag", "{entry}", "Log entries not known to be durable on the peer.",
            (view, follower) => (long)view.LastIndex.Value - (long)follower.Match.Value),
        PeerGauge<long>("raftsim.follower.state", "{state}", "Replication state of the peer: 0 probe, 1 replicate, 2 snapshot.",
            (_, follower) => (long)follower.State),
        PeerGauge<double>("raftsim.follower.last_contact", "s", "Time since the peer last responded in this term.",
            (_, follower) => follower.LastContact is { } at ? (_sources.Now() - at).Nanos / 1e9 : null),
    ];

    private Instrument[] ObserveAutopilot() =>
    [
        Observe("raftsim.autopilot.healthy", "{state}", "1 if autopilot considers every server healthy, otherwise 0.",
            () => Volatile.Read(ref _leaderView)?.Autopilot is { } state ? Convert.ToInt64(state.Healthy) : null),
        Observe("raftsim.autopilot.diverged", "{server}", "Servers whose state has diverged from that of most voters.",
            () => Volatile.Read(ref _leaderView)?.Autopilot?.Servers.Count(static server => server.Stats.Divergence.IsDetected)),
        Observe("raftsim.autopilot.failure_tolerance", "{server}", "Healthy voters that can fail without loss of quorum.",
            () => Volatile.Read(ref _leaderView)?.Autopilot?.FailureTolerance),
    ];

    // Called from a round. A leader runs at least one round per heartbeat, so the published values are at most about one
    // heartbeat interval old.
    private void PublishLeaderView(ServerNode node)
    {
        bool hasListener = Array.Exists(_followerGauges, gauge => gauge.Enabled)
            || Array.Exists(_autopilotGauges, gauge => gauge.Enabled);
        if (!hasListener || node.Consensus is not { Status: { Role: RaftRole.Leader } status } raft)
        {
            if (_leaderView is not null)
            {
                Volatile.Write(ref _leaderView, null);
            }

            return;
        }

        long now = _time.GetTimestamp();
        if (_leaderView is not null && _leaderView.Term == status.Term
            && _time.GetElapsedTime(_publishedAt, now) < _publishInterval)
        {
            return;
        }

        _publishedAt = now;
        Volatile.Write(ref _leaderView, new LeaderView(
            status.Term, status.LastIndex, status.Configuration, raft.GetProgress(), node.AutopilotState));
    }

    private void StatusGauge(string name, string unit, string description, Func<ServerStatus, long> read) =>
        Observe(name, unit, description, () => _sources.Status() is { IsStarted: true } status ? read(status) : null);

    private ObservableGauge<long> Observe(string name, string unit, string description, Func<long?> read) =>
        _meter.CreateObservableGauge(name, () => Measure(read), unit, description);

    private IEnumerable<Measurement<long>> Measure(Func<long?> read) =>
        !_isDisposed && read() is { } value ? [new Measurement<long>(value, _server)] : [];

    private ObservableGauge<T> PeerGauge<T>(
        string name, string unit, string description, Func<LeaderView, ProgressStatus, T?> read)
        where T : struct =>
        _meter.CreateObservableGauge(name, () => MeasureFollowers(read), unit, description);

    private IEnumerable<Measurement<T>> MeasureFollowers<T>(Func<LeaderView, ProgressStatus, T?> read)
        where T : struct
    {
        if (_isDisposed || Volatile.Read(ref _leaderView) is not { } view)
        {
            yield break;
        }

        foreach (ProgressStatus follower in view.Followers)
        {
            if (read(view, follower) is not { } value)
            {
                continue;
            }

            KeyValuePair<string, object?> id = new("follower.id", follower.Server.Value);
            yield return NameOf(view.Configuration, follower.Server) is { } name
                ? new Measurement<T>(value, _server, id, new("follower.name", name))
                : new Measurement<T>(value, _server, id);
        }
    }

    // Looks up the server's name by address in the configured peer list.
    private string? NameOf(Configuration configuration, ServerId id)
    {
        ServerAddress address = configuration.TryFind(id, out ConfiguredServer server) ? server.Address : default;
        string? name = address.IsNone ? null : _options.Peers.FirstOrDefault(peer => peer.Address == address).Name;
        return string.IsNullOrEmpty(name) ? null : name;
    }

    private IEnumerable<Measurement<int>> MeasureTransport()
    {
        if (_isDisposed || _sources.Transport() is not { } transport)
        {
            return [];
        }

        return transport.QueueDepths().Select(queue => new Measurement<int>(
            queue.Messages, _server, new("peer.address", queue.Peer.Value), new("lane", queue.Lane.ToString())));
    }

    // The state of the leader as it was last published.
    private sealed record LeaderView(
        Term Term,
        LogIndex LastIndex,
        Configuration Configuration,
        IReadOnlyList<ProgressStatus> Followers,
        AutopilotState? Autopilot);
}
