using System.Diagnostics.Metrics;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// The metrics of one server, exposed as instruments of the meter <see cref="MeterName"/>, each tagged with the server's
/// name. Durations are in seconds. Instruments without a listener measure nothing. <c>raftsim help metrics</c> lists all
/// instruments.
/// </summary>
public sealed partial class ServerMetrics : IDisposable
{
    /// <summary>The name of the meter to which a listener subscribes.</summary>
    public const string MeterName = "RaftSim";

    // The buckets range from a memory access to a failing disk. The default buckets start at 5 and are meant for milliseconds.
    private static readonly InstrumentAdvice<double> _durationBuckets = new()
    {
        HistogramBucketBoundaries =
        [
            0.000_01, 0.000_025, 0.000_05, 0.000_1, 0.000_25, 0.000_5, 0.001, 0.002_5, 0.005,
            0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10,
        ],
    };

    private readonly Meter _meter;
    private readonly bool _ownsMeter;
    private readonly TimeProvider _time;
    private readonly KeyValuePair<string, object?> _server;
    private readonly CommitLatencyTracker _commits = new();
    private readonly Counter<long> _events;
    private readonly Counter<long> _sent;
    private readonly Counter<long> _received;
    private readonly Counter<long> _dropped;
    private readonly Counter<long> _requests;
    private readonly Counter<double> _starvedSeconds;
    private readonly Histogram<double> _requestSeconds;
    private readonly Histogram<double> _roundSeconds;
    private readonly Histogram<double> _commitSeconds;
    private readonly Histogram<double> _applySeconds;
    private readonly Histogram<double> _syncSeconds;
    private volatile bool _isDisposed;

    internal ServerMetrics(IMeterFactory? factory, RaftServerOptions options, TimeProvider time, GaugeSources sources)
    {
        _ownsMeter = factory is null;
        _server = new KeyValuePair<string, object?>("server", options.Name);

        // The tag distinguishes the meters of one process. When a meter is disposed, OpenTelemetry stops the instruments of all
        // meters that are equal to it.
        MeterOptions meter = new(MeterName) { Tags = [_server] };
        _meter = factory?.Create(meter) ?? new Meter(meter);
        _time = time;
        _options = options;
        _sources = sources;
        _events = _meter.CreateCounter<long>("raftsim.events", "{event}", "Server events, by kind.");
        _sent = _meter.CreateCounter<long>("raftsim.messages.sent", "{message}", "Messages handed to the transport, by kind.");
        _received = _meter.CreateCounter<long>(
            "raftsim.messages.received", "{message}", "Messages received from the transport, by kind.");
        _dropped = _meter.CreateCounter<long>(
            "raftsim.messages.dropped", "{message}", "Messages dropped by the transport or a full inbox, by direction and kind.");
        _requests = _meter.CreateCounter<long>(
            "raftsim.requests", "{request}", "Requests completed, by kind and outcome.");
        _starvedSeconds = _meter.CreateCounter<double>(
            "raftsim.threadpool.starvation", "s", "Time with a starved thread pool, if the engine or transport needs it.");
        _requestSeconds = NewHistogram("raftsim.request.duration", "Request latency, by kind.");
        _roundSeconds = NewHistogram("raftsim.round.duration", "Duration of one iteration of the server's loop.");
        _commitSeconds = NewHistogram("raftsim.commit.duration",
            "Time on the leader from accepting an entry to committing it.");
        _applySeconds = NewHistogram("raftsim.apply.duration", "Time to apply one batch of commands to the state machine.");
        _syncSeconds = NewHistogram("raftsim.disk.sync.duration", "Duration of one sync of a file or of the data directory.");
        ObserveLog();
        ObserveQueues();
        _followerGauges = ObserveFollowers();
        _autopilotGauges = ObserveAutopilot();
    }

    /// <summary>The leader metrics that are exposed under Nomad's names.</summary>
    internal LeaderTelemetry Leader { get; } = new();

    /// <summary>Stops reporting metrics.</summary>
    public void Dispose()
    {
        // A meter from a factory continues to exist, and so do its gauges.
        _isDisposed = true;
        if (_ownsMeter)
        {
            _meter.Dispose();
        }
    }

    internal void RecordEvent(ServerEventKind kind)
    {
        if (_events.Enabled)
        {
            _events.Add(1, _server, new("kind", Enum.GetName(kind)));
        }
    }

    internal void RecordStarvation(Duration time) => _starvedSeconds.Add(time.ToTimeSpan().TotalSeconds, _server);

    internal void RecordSent(ServerMessage message, bool isQueued)
    {
        if (!_sent.Enabled && !_dropped.Enabled)
        {
            return;
        }

        var kind = new KeyValuePair<string, object?>("kind", KindOf(message));
        if (isQueued)
        {
            _sent.Add(1, _server, kind);
        }
        else
        {
            _dropped.Add(1, _server, kind, new("direction", "out"));
        }
    }

    internal void RecordReceived(ServerMessage message, bool isQueued)
    {
        if (!_received.Enabled && !_dropped.Enabled)
        {
            return;
        }

        var kind = new KeyValuePair<string, object?>("kind", KindOf(message));
        if (isQueued)
        {
            _received.Add(1, _server, kind);
        }
        else
        {
            _dropped.Add(1, _server, kind, new("direction", "in"));
        }
    }

    internal long? BeginRequest() => Start(_requestSeconds.Enabled);

    internal void RecordReply(ServerRequest request, ServerReply reply, long? requestedAt)
    {
        if (!_requests.Enabled && !_requestSeconds.Enabled)
        {
            return;
        }

        var kind = new KeyValuePair<string, object?>("kind", request.GetType().Name);
        string? outcome = reply is ErrorReply error ? Enum.GetName(error.Kind) : "Done";
        _requests.Add(1, _server, kind, new("outcome", outcome));
        if (requestedAt is { } at)
        {
            _requestSeconds.Record(_time.GetElapsedTime(at).TotalSeconds, _server, kind);
        }
    }

    /// <summary>Begins a round of the loop. Returns null when no listener needs its duration.</summary>
    internal long? BeginRound() => Start(_roundSeconds.Enabled);

    /// <summary>
    /// Records the state of the server after it has handled a round. Called in the round, before replies are delivered to
    /// clients. Commits are measured even without a listener, because the web UI shows them.
    /// </summary>
    internal void RecordRound(ServerNode node, MonoTime startedAt)
    {
        PublishLeaderView(node);
        if (node.Consensus is not { } raft)
        {
            return;
        }

        RaftStatus status = raft.Status;
        if (_commits.Record(raft, status, startedAt))
        {
            node.Commits.Begin(startedAt);
            Leader.BeginTerm(startedAt);
        }

        MonoTime? endedAt = null;
        while (_commits.HasCommitted(status.Commit))
        {
            endedAt ??= _sources.Now();
            MonoTime now = endedAt.Value;
            (long count, MonoTime acceptedAt) = _commits.TakeCommitted(status.Commit);
            node.Commits.Add(count, now - acceptedAt, now);
            Leader.AddCommitted(count);
            for (long i = 0; i < count && _commitSeconds.Enabled; i++)
            {
                _commitSeconds.Record((now - acceptedAt).Nanos / 1e9, _server);
            }
        }

        Leader.Sample(raft, status, startedAt);
    }

    internal void EndRound(long? startedAt)
    {
        if (startedAt is { } at && _roundSeconds.Enabled)
        {
            _roundSeconds.Record(_time.GetElapsedTime(at).TotalSeconds, _server);
        }
    }

    internal long? BeginApply() => Start(_applySeconds.Enabled);

    internal void EndApply(long? startedAt)
    {
        if (startedAt is { } at)
        {
            _applySeconds.Record(_time.GetElapsedTime(at).TotalSeconds, _server);
        }
    }

    internal void RecordSync(TimeSpan duration, bool isDirectory) =>
        _syncSeconds.Record(duration.TotalSeconds, _server, new("kind", isDirectory ? "folder" : "file"));

    // This does not use ToString, because that would box the value.
    private static string? KindOf(ServerMessage message) =>
        message.Kind == ServerMessageKind.Raft ? Enum.GetName(message.Raft.Kind) : Enum.GetName(message.Kind);

    private long? Start(bool isEnabled) => isEnabled ? _time.GetTimestamp() : null;

    private Histogram<double> NewHistogram(string name, string description) =>
        _meter.CreateHistogram(name, "s", description, tags: null, _durationBuckets);
}
