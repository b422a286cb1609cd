using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks the guarantees for watchers. Every server publishes the same events at an index. A watch receives exactly the events
/// after its index, or is notified that it must reread the state; that happens after every restore, and never without a cause. A
/// server that reports an index has applied it.
/// </summary>
/// <param name="toLogIndex">Converts a client-visible index to a log index.</param>
internal sealed class Watches(Func<LogIndex, LogIndex> toLogIndex) : IBuiltInChecker
{
    private readonly List<EventBatch> _published = [];
    private readonly List<LogIndex> _indexes = [];
    private readonly List<LogIndex> _restores = [];
    private readonly PerServer<ServerProgress> _servers = new(_ => new ServerProgress());
    private LogIndex _last;

    /// <inheritdoc/>
    public string Name => "watches";

    /// <inheritdoc/>
    /// <remarks>A state machine that publishes nothing has no watchers.</remarks>
    public bool? HasJudged { get; private set; }

    /// <inheritdoc/>
    public void Subscribe(WorldListeners listeners) =>
        listeners.EntryApplied += (server, in entry, in result) => Published(server.Number, entry, result.Events);

    /// <summary>Handles an entry that a server has passed to its state machine, and the resulting events.</summary>
    public void Published(int server, in AppliedEntry entry, EventBatch? batch)
    {
        LogIndex index = entry.Index + entry.RestoreIndexOffset;
        if (entry.Restore is { Verb: not RestoreVerb.Commit })
        {
            return;
        }

        if (index <= _servers[server].Reported)
        {
            throw Error(server, $"applies index {index} only now, but has reported {_servers[server].Reported} as applied");
        }

        if (index <= _last)
        {
            EventBatch? first = _indexes.BinarySearch(index) is >= 0 and int at ? _published[at] : null;
            if (!AreSame(first, batch))
            {
                throw Error(
                    server, $"published {Format(batch)} at index {index}, but {Format(first)} was published there before; "
                    + "events must depend only on the state and the entry");
            }

            return;
        }

        _last = index;
        if (entry.Restore is { Verb: RestoreVerb.Commit })
        {
            _restores.Add(index);
        }

        if (batch is not null)
        {
            _published.Add(batch);
            _indexes.Add(index);
        }
    }

    /// <inheritdoc/>
    public void Restored(int server, int incarnation, LogIndex through) => _servers[server].Snapshot = through;

    /// <inheritdoc/>
    public void Stopped(int server) => _servers[server] = new ServerProgress();

    /// <inheritdoc/>
    public void Replied(in ReplyObservation observation)
    {
        if (observation.Reply is not WatchReply reply)
        {
            return;
        }

        HasJudged = true;
        ServerProgress progress = _servers[observation.Server];
        progress.Reported = LogIndex.Max(progress.Reported, reply.Through);
        if (observation.Request is WatchRequest watch)
        {
            Check(observation.Server, watch.After, reply);
        }
    }

    private static bool AreSame(EventBatch? one, EventBatch? other) => one is null || other is null
        ? one is null && other is null
        : one.Index == other.Index && one.Events.Count == other.Events.Count
            && one.Events.Zip(other.Events).All(static pair => pair.First.Span.SequenceEqual(pair.Second.Span));

    private static string Format(EventBatch? batch) => batch is null
        ? "nothing"
        : string.Join(", ", batch.Events.Take(8).Select(static data => ByteFormatter.Of(data.Span)));

    private void Check(int server, LogIndex after, WatchReply reply)
    {
        List<EventBatch> expected = _published[FirstAfter(after)..FirstAfter(LogIndex.Max(after, reply.Through))];
        bool isRestored = _restores.Exists(restore => after < restore && restore <= reply.Through);
        string watch = $"a watch from index {after} up to {reply.Through}";
        if (reply.IsLost)
        {
            bool isOverflow = expected.Sum(static batch => (long)batch.Events.Count) > EventBuffer.EventsMax
                || expected.SelectMany(static batch => batch.Events).Sum(static data => (long)data.Length) > EventBuffer.BytesMax;
            if (!isRestored && !isOverflow && toLogIndex(after) >= _servers[server].Snapshot)
            {
                throw Error(server, $"ended {watch} without a cause");
            }
        }
        else if (isRestored)
        {
            throw Error(server, $"continued {watch}, although the state was restored in between");
        }
        else if (expected.Count != reply.Batches.Count
            || !expected.Zip(reply.Batches).All(static pair => AreSame(pair.First, pair.Second)))
        {
            throw Error(server, $"gave {watch} events of [{string.Join(", ", reply.Batches.Select(static one => one.Index))}] "
                + $"that differ from those published at [{string.Join(", ", expected.Select(static one => one.Index))}]");
        }
    }

    private int FirstAfter(LogIndex index)
    {
        int at = _indexes.BinarySearch(index);
        return at >= 0 ? at + 1 : ~at;
    }

    private ViolationException Error(int server, string message) => new(Name, $"server {server} {message}");

    private sealed class ServerProgress
    {
        /// <summary>The highest client-visible index that the server has reported as applied.</summary>
        public LogIndex Reported { get; set; }

        /// <summary>The index in the log of the last snapshot that it has restored.</summary>
        public LogIndex Snapshot { get; set; }
    }
}
