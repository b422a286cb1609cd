using System.Diagnostics;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// The traces of one server: activities of the source <see cref="ServerHost.ActivitySourceName"/>. docs/reference/METRICS.md
/// lists them. Thread-safe.
/// </summary>
/// <param name="server">The server's name.</param>
/// <param name="time">The source of time.</param>
internal sealed class ServerTraces(string server, TimeProvider time)
{
    private static readonly ActivitySource _source = new(ServerHost.ActivitySourceName);

    private readonly Lock _gate = new();
    private readonly Dictionary<CommandId, (ServerRequest Request, DateTimeOffset At)> _forwarded = [];
    private readonly EntryTimes _appended = new();
    private readonly EntryTimes _committed = new();

    /// <summary>Whether the source has a listener. Without one, no other member needs to be called.</summary>
    public static bool IsEnabled => _source.HasListeners();

    /// <summary>Traces a client request until its reply.</summary>
    public async Task<ServerReply> TraceAsync(ServerRequest request, Func<ServerRequest, Task<ServerReply>> send)
    {
        // The web UI polls the cluster status continuously, and tracing those reads would only add noise.
        bool isTraced = request is QueryRequest or { IsWrite: true } or { TraceParent: not null } || Activity.Current is not null;
        DateTimeOffset startedAt = time.GetUtcNow();
        using Activity? activity =
            isTraced ? Start(NameOf(request), ActivityKind.Client, request.TraceParent, startedAt) : null;
        if (activity is null)
        {
            return await send(request).ConfigureAwait(false);
        }

        ServerReply reply = await send(request with { TraceParent = activity.Id }).ConfigureAwait(false);
        End(activity, reply, startedAt);
        return reply;
    }

    /// <summary>Records that another server has forwarded a request to this one.</summary>
    public void RecordReceived(ForwardedRequest forwarded)
    {
        if (forwarded.Request.TraceParent is null)
        {
            return;
        }

        lock (_gate)
        {
            // Late duplicates never get a reply, so the table is cleared when it is full. That loses a few activities.
            if (_forwarded.Count >= Limits.PendingRequestsMax)
            {
                _forwarded.Clear();
            }

            _forwarded.TryAdd(forwarded.Command, (forwarded.Request, time.GetUtcNow()));
        }
    }

    /// <summary>Emits the activity for a forwarded request when this server replies to it.</summary>
    public void RecordReply(ForwardedReply forwarded)
    {
        (ServerRequest Request, DateTimeOffset At) from;
        lock (_gate)
        {
            if (!_forwarded.Remove(forwarded.Command, out from))
            {
                return;
            }
        }

        using Activity? activity =
            Start(NameOf(from.Request) + " forwarded", ActivityKind.Server, from.Request.TraceParent, from.At);
        if (activity is not null)
        {
            End(activity, forwarded.Reply, from.At);
        }
    }

    /// <summary>Records what a leader has appended and committed in a round of its loop, also in that of its election.</summary>
    public void EndRound(ServerStatus before, in RaftStatus status, DateTimeOffset startedAt)
    {
        lock (_gate)
        {
            bool isLeader = status.Role == RaftRole.Leader;
            _appended.Record(isLeader, before.LastIndex, status.LastIndex, startedAt);
            _committed.Record(isLeader, before.Commit, status.Commit, time.GetUtcNow());
        }
    }

    private static string NameOf(ServerRequest request)
    {
        const string Suffix = "Request";
        string name = request.GetType().Name;
        return "raft " + (name.EndsWith(Suffix, StringComparison.Ordinal) ? name[..^Suffix.Length] : name);
    }

    private Activity? Start(string name, ActivityKind kind, string? parent, DateTimeOffset at)
    {
        // Without an explicit trace parent, the activity is a child of the current activity.
        bool hasParent = ActivityContext.TryParse(parent, null, isRemote: true, out ActivityContext context);
        return _source.StartActivity(name, kind, hasParent ? context : default, [new("server", server)], startTime: at);
    }

    private void End(Activity activity, ServerReply reply, DateTimeOffset startedAt)
    {
        if (reply is ErrorReply error)
        {
            activity.SetStatus(ActivityStatusCode.Error, error.Text).SetTag("error.type", $"{error.Kind}");
        }
        else if (reply is CommandReply applied)
        {
            activity.SetTag("raft.index", (long)applied.Index.Value);
            AddCommit(activity, applied.Index, startedAt);
        }
    }

    // Only the leader knows the times. A retried session command was committed before this request began.
    private void AddCommit(Activity activity, LogIndex index, DateTimeOffset startedAt)
    {
        DateTimeOffset? appendedAt;
        DateTimeOffset? committedAt;
        lock (_gate)
        {
            appendedAt = _appended.Find(index);
            committedAt = _committed.Find(index);
        }

        if (appendedAt >= startedAt && committedAt is { } end)
        {
            using Activity? commit = Start("raft commit", ActivityKind.Internal, activity.Id, appendedAt.Value);
            commit?.SetTag("raft.index", (long)index.Value).SetEndTime(end.UtcDateTime);
        }
    }

    /// <summary>Records when a leader's log reached each index, for its most recent rounds.</summary>
    private sealed class EntryTimes
    {
        private const int RoundsMax = 1_000;

        private readonly Queue<(LogIndex Through, DateTimeOffset At)> _rounds = new();
        private LogIndex _evictedThrough;

        public void Record(bool isLeader, LogIndex before, LogIndex index, DateTimeOffset at)
        {
            if (!isLeader)
            {
                _rounds.Clear();
            }
            else if (index > before)
            {
                if (_rounds.Count == 0)
                {
                    // Earlier indexes have no timestamp.
                    _evictedThrough = before;
                }

                _rounds.Enqueue((index, at));
                if (_rounds.Count > RoundsMax)
                {
                    _evictedThrough = _rounds.Dequeue().Through;
                }
            }
        }

        public DateTimeOffset? Find(LogIndex index) => index > _evictedThrough
            ? _rounds.Where(round => round.Through >= index).Select(static round => (DateTimeOffset?)round.At).FirstOrDefault()
            : null;
    }
}
