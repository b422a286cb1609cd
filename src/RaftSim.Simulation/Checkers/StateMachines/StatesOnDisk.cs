using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks the guarantees for on-disk state machines. A restart recovers at least what was durable, with the sessions and the
/// checksum of that index, and restores no snapshot that it does not need. The log is kept until the state is durable. A snapshot
/// is taken only when another server has requested one.
/// </summary>
internal sealed class StatesOnDisk(AppliedRestores restores) : IBuiltInChecker
{
    public const string Name = "state-on-disk";

    private readonly PerServer<IncarnationState> _incarnations = new(_ => new IncarnationState());
    private readonly PerServer<LogIndex> _durable = new(_ => LogIndex.Zero);
    private readonly Lookup<LogIndex, CheckpointMetadata> _metadata = new();

    /// <inheritdoc/>
    string IChecker.Name => Name;

    /// <inheritdoc/>
    /// <remarks>Most worlds have no state on disk.</remarks>
    public bool? HasJudged { get; private set; }

    /// <inheritdoc/>
    public void Subscribe(WorldListeners listeners)
    {
        listeners.StateOpened += server => Opened(server.Number, server.Apply!.LastApplied, CheckpointMetadata.Of(server));
        listeners.StateWritten += (server, machine) => RecordDurable(server.Number, machine.DurableIndex);
        listeners.SnapshotOpEnded += HandleSnapshotOp;
        listeners.EntryApplied += HandleApplied;
        listeners.DiskWiped += server => _durable[server.Number] = LogIndex.Zero;
    }

    /// <summary>Handles the start of a state machine whose checkpoint has an index; 0 if it has no checkpoint.</summary>
    public void Opened(int server, LogIndex index, CheckpointMetadata metadata)
    {
        if (index < _durable[server])
        {
            throw Error(server, $"has opened {Describe(index)}, although its state was durable up to index {_durable[server]}");
        }

        if (_metadata.TryFind(index, out CheckpointMetadata stored) && stored != metadata)
        {
            throw Error(server, $"has opened {Describe(index)} and {metadata}, but that state was persisted with {stored}");
        }

        HasJudged = HasJudged == true || index > LogIndex.Zero;
        _durable[server] = index;
        _incarnations[server] = new IncarnationState { IsOpen = true, Opened = index };
    }

    /// <summary>Handles a call of <see cref="IDiskStateMachine.Persist"/>.</summary>
    public void Persisted(int server, LogIndex index, CheckpointMetadata metadata)
    {
        _incarnations[server].Persisted = index;
        _metadata.Add(index, metadata);
    }

    /// <summary>Handles the capture of a full snapshot that the server will store.</summary>
    public void Captured(int server, LogIndex index)
    {
        IncarnationState state = _incarnations[server];
        if (state.IsOpen)
        {
            bool isUnrequested = state.SnapshotRequests == 0;
            state.SnapshotRequests--;
            if (isUnrequested)
            {
                throw Error(server, $"takes a snapshot of index {index}, although no server has asked for one");
            }
        }

        state.SnapshotIndex = LogIndex.Max(state.SnapshotIndex, index);
    }

    /// <summary>Records what is durable, after a batch of calls that no crash has interrupted.</summary>
    private void RecordDurable(int server, LogIndex? reported)
    {
        IncarnationState state = _incarnations[server];
        LogIndex synced =
            reported is { } index ? LogIndex.Min(restores.ToLogIndex(index), state.Persisted) : state.Persisted;
        _durable[server] = LogIndex.Max(_durable[server], LogIndex.Max(synced, state.RestoredThrough));
    }

    /// <inheritdoc/>
    public void Restored(int server, int incarnation, LogIndex through)
    {
        IncarnationState state = _incarnations[server];
        if (state.IsOpen && through <= state.Opened)
        {
            throw Error(server, $"restores a snapshot of index {through} over {Describe(state.Opened)}");
        }

        state.RestoredThrough = state.IsOpen ? through : LogIndex.Zero;
    }

    /// <inheritdoc/>
    public void Received(int server, in Envelope envelope)
    {
        IncarnationState state = _incarnations[server];
        if (envelope.Message.Kind == ServerMessageKind.SnapshotRequest)
        {
            state.SnapshotRequests++;
        }
        else if (envelope.Message.Body is SnapshotChunk chunk)
        {
            state.SnapshotIndex = LogIndex.Max(state.SnapshotIndex, chunk.Snapshot.Last.Index);
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        IncarnationState state = _incarnations[observation.Server];
        LogIndex start = observation.Now.LogStart.Index;
        if (state.IsOpen && start > _durable[observation.Server] && start > state.SnapshotIndex)
        {
            throw Error(observation.Server, $"has dropped its log up to index {start}, but its state is durable only up to "
                + $"index {_durable[observation.Server]}");
        }
    }

    /// <inheritdoc/>
    public void Stopped(int server) => _incarnations[server] = new IncarnationState();

    /// <summary>Describes an opened state.</summary>
    public static string Describe(LogIndex index) =>
        index > LogIndex.Zero ? $"a state with the checkpoint of index {index}" : "a state without a checkpoint";

    private void HandleSnapshotOp(SimServer server, in SnapshotOp op)
    {
        if (op.Kind == SnapshotOpKind.Capture)
        {
            Captured(server.Number, op.Through);
        }
        else if (op is { Kind: SnapshotOpKind.Persist, Checkpoint: not null })
        {
            Persisted(server.Number, op.Through, CheckpointMetadata.Of(server));
        }
    }

    private void HandleApplied(SimServer server, in AppliedEntry entry, in ApplyResult result)
    {
        if (entry.Restore is { Verb: RestoreVerb.Commit })
        {
            _incarnations[server.Number].RestoredThrough = entry.Index;
        }
    }

    private static ViolationException Error(int server, string message) => new(Name, $"server {server} {message}");

    /// <summary>The metadata that a server persists alongside the state of its state machine.</summary>
    internal readonly record struct CheckpointMetadata(int Sessions, RunningChecksum Checksum)
    {
        // Servers of different versions reach the same index.
        public static CheckpointMetadata Of(SimServer server) =>
            new(server.Apply!.Metadata.Sessions, server.Apply.Metadata.Checksum with { HighestVersion = 0 });
    }

    // The tracked state of one incarnation.
    private sealed class IncarnationState
    {
        public bool IsOpen { get; init; }

        public LogIndex Opened { get; init; }

        public LogIndex Persisted { get; set; }

        public LogIndex RestoredThrough { get; set; }

        /// <summary>The highest index of a full snapshot that the server may have stored.</summary>
        public LogIndex SnapshotIndex { get; set; }

        /// <summary>The requests for chunks that have not caused a snapshot.</summary>
        public int SnapshotRequests { get; set; }
    }
}
