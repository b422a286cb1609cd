using System.Buffers.Binary;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that the parts of a snapshot save form exactly one committed state, that of the index they report. The state
/// includes everything committed before the request; for a stale save, everything that its server had applied. A server keeps
/// its four latest snapshot exports for 30 s after their last use, and no others.
/// </summary>
internal sealed class SnapshotSaveChecker(
    IReadOnlyWorld world, CommitHistory history, SettingsHistory settings, AclRecordChecker records,
        Linearizability linearizability) : IBuiltInChecker
{
    private const int ExportsMax = 4;

    // Lower and upper bounds, in true time, for 30 s on a server's clock. The upper bound allows for a pause before the
    // server starts its timer.
    private static readonly Duration _idleTimeoutMin = Duration.Seconds(24);
    private static readonly Duration _idleTimeoutMax = Duration.Seconds(50);

    private readonly Lookup<ServerRequest, Call> _calls = new(ReferenceEqualityComparer.Instance);
    private readonly Lookup<ulong, Save> _saves = new();
    private readonly PerServer<SnapshotExportTracker> _exports = new(_ => new SnapshotExportTracker());
    private readonly Lookup<Term, SnapshotExportTracker> _exportsByTerm = new();
    private readonly List<byte[]> _completed = [];

    /// <inheritdoc/>
    public string Name => "saved-states";

    /// <inheritdoc/>
    /// <remarks>Most worlds have no saves.</remarks>
    public bool? HasJudged { get; private set; }

    /// <summary>The states that were saved completely.</summary>
    public IReadOnlyList<byte[]> Completed => _completed;

    /// <inheritdoc/>
    public void Subscribe(WorldListeners listeners)
    {
        listeners.SnapshotOpSubmitted += (server, in op) => RecordOp(server.Number, op, isDone: false);
        listeners.SnapshotOpBegun += (server, in op) => RecordOp(server.Number, op, isDone: true);
    }

    /// <summary>Records an operation that a server submits to its apply stage, or that the stage has completed.</summary>
    private void RecordOp(int server, in SnapshotOp op, bool isDone)
    {
        _exports[server].Record(op, isDone, world.Now);
        if (_exports[server].Count > ExportsMax)
        {
            throw NewViolation(server, $"holds more than {ExportsMax} copies of its state");
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        SnapshotExportTracker exports = _exports[observation.Server];
        if (observation.BecameLeader)
        {
            _exportsByTerm[observation.Now.Term] = exports;
        }

        if (exports.Count > 0 && !world.HasUserMachine && exports.HasUnusedSince(world.Now - _idleTimeoutMax))
        {
            throw NewViolation(observation.Server, $"still holds a copy of its state that was not read for {_idleTimeoutMax}");
        }
    }

    /// <inheritdoc/>
    public void Stopped(int server) => _exports[server] = new SnapshotExportTracker();

    /// <inheritdoc/>
    public void Requested(int server, ServerRequest request)
    {
        if (request is not SaveSnapshotRequest saveRequest)
        {
            return;
        }

        ref readonly RaftStatus receiver = ref world.At(server).CurrentStatus;
        ulong lastPart = 0;
        if (_saves.TryFind(saveRequest.Save, out Save save))
        {
            lastPart = save.Parts.Keys.Max();
            save.RequestedAt.TryAdd(saveRequest.Part, world.Now);
        }

        _calls[request] = new(saveRequest.Stale ? receiver.HandedOut : history.Last, receiver.Term, lastPart);
    }

    /// <inheritdoc/>
    public void Replied(in ReplyObservation observation)
    {
        if (observation.Request is not SaveSnapshotRequest request)
        {
            return;
        }

        Call call = _calls[request];
        SnapshotExportTracker? holder = HolderOf(observation.Server, request, call);
        if (observation.Reply is SavedPartReply part)
        {
            Save? begun = request.Save == 0 ? Begin(observation, call, holder) : null;
            CheckPart(observation.Server, request, call, begun, part);
        }
        else if (observation.Reply is ErrorReply { Kind: ServerErrorKind.NotFound or ServerErrorKind.Refused } error
            && SeesAllExports && holder is not null && MustServe(observation, request, call, holder))
        {
            throw NewViolation(observation.Server, $"refused part {request.Part} of a save without a reason: {error.Text}");
        }
    }

    // An export that waits behind a failed command has not reached the apply stage, but can evict another one.
    private bool SeesAllExports => !world.HasUserMachine && world.Options.ThrowsPerMille == 0;

    // Returns the exports of the server that replied, if that is certain.
    private SnapshotExportTracker? HolderOf(int server, SaveSnapshotRequest request, Call call)
    {
        if (request.Stale)
        {
            return _exports[server];
        }

        return world.At(server).CurrentStatus.Term == call.Term
            && _exportsByTerm.TryFind(call.Term, out SnapshotExportTracker exports)
            ? exports
            : null;
    }

    private bool MustServe(in ReplyObservation observation, SaveSnapshotRequest request, Call call, SnapshotExportTracker holder)
    {
        // A leader may also be too old for a save, or seem so.
        bool isRefused = observation.Reply is ErrorReply { Kind: ServerErrorKind.Refused };
        if (isRefused && !request.Stale)
        {
            return false;
        }

        // A reader that waits for an export is rejected just before the export that evicts it is captured.
        int capacity = isRefused ? ExportsMax - 1 : ExportsMax;
        if (request.Save == 0)
        {
            bool mayBeRestoring = history.Restores.WasOpenAfter(call.LowerBound)
                && world.At(observation.Server).Apply!.Machine is IDiskStateMachine;
            return call.LowerBound > LogIndex.Zero && !mayBeRestoring && holder.UsedSince(observation.AskedAt) <= capacity;
        }

        if (!_saves.TryFind(request.Save, out Save save) || save.Holder != holder)
        {
            return false;
        }

        // The newest part may be requested again until the next one is requested.
        bool isExpected = !save.RequestedAt.ContainsKey(request.Part + 1)
            && (request.Part == call.LastPart || (request.Part == call.LastPart + 1 && !save.Parts[call.LastPart].IsLast));
        Duration usedAt = save.RequestedAt[call.LastPart];
        return isExpected && world.Now - usedAt < _idleTimeoutMin && holder.UsedSince(usedAt) <= capacity;
    }

    private Save Begin(in ReplyObservation observation, Call call, SnapshotExportTracker? holder)
    {
        SavedPartReply first = (SavedPartReply)observation.Reply;
        LogPosition last = first.Last;
        if (last.Index == LogIndex.Zero || last.Index > history.Last || history.EntryAt(last.Index).Term != last.Term)
        {
            throw NewViolation(
                observation.Server, $"saved a state of index {last.Index} and term {last.Term}, which is not committed");
        }

        if (last.Index < call.LowerBound)
        {
            throw NewViolation(
                observation.Server, $"saved the state of index {last.Index}, but must include index {call.LowerBound}");
        }

        Save save = new(first, holder);
        save.RequestedAt.Add(0, observation.AskedAt);
        return first.Save != 0 && _saves.Add(first.Save, save)
            ? save
            : throw NewViolation(observation.Server, $"gave a new save the id {first.Save}, which is not free");
    }

    private void CheckPart(int server, SaveSnapshotRequest request, Call call, Save? save, SavedPartReply part)
    {
        HasJudged = true;
        ulong expected = request.Save == 0 ? 0 : request.Part;
        bool IsInOrder(Save open) => part.Part == expected && expected >= call.LastPart
            && (expected == 0 || open.RequestedAt.ContainsKey(expected - 1))
            && !open.Parts.Values.Any(known => known.IsLast && known.Part < expected);
        bool BelongsTo(Save open) =>
            (part.Save, part.Last, part.StateMachine) == (open.First.Save, open.First.Last, open.First.StateMachine);

        if (save is null && _saves.TryFind(request.Save, out Save found))
        {
            save = found;
        }

        if (save is null || !IsInOrder(save) || !BelongsTo(save))
        {
            throw NewViolation(
                server, $"replied to a request for part {expected} of save {request.Save} with part {part.Part} of save "
                + $"{part.Save} and index {part.Last.Index}, which is neither its next part nor its latest");
        }

        if (part.Content.Length > world.At(server).Options.StateLimits.SavedPartBytes)
        {
            throw NewViolation(
                server, $"gave a part of {part.Content.Length} bytes, which is more than a restore may write at once");
        }

        if (!save.Parts.TryAdd(expected, part))
        {
            if (save.Parts[expected].IsLast != part.IsLast || !save.Parts[expected].Content.Span.SequenceEqual(part.Content.Span))
            {
                throw NewViolation(server, $"repeated part {expected} of a save with another content");
            }
        }
        else if (save.Parts.TryGetValue((ulong)save.Parts.Count - 1, out SavedPartReply? end) && end.IsLast)
        {
            _completed.Add([.. save.Parts.Values.SelectMany(static known => known.Content.ToArray())]);
            if (FindError(_completed[^1], part.Last.Index) is { } problem)
            {
                throw NewViolation(server, $"saved a state of index {part.Last.Index} that has {problem}");
            }
        }
    }

    // A state consists of the manifest, the sessions, the keys and an empty block, each length-prefixed, then the state machine.
    // A block of keys begins with a zero.
    private string? FindError(ReadOnlyMemory<byte> state, LogIndex index)
    {
        List<ReadOnlyMemory<byte>> blocks = [];
        while (blocks.Count < 2 || !blocks[^1].IsEmpty)
        {
            if (!BinaryPrimitives.TryReadInt32LittleEndian(state.Span, out int length)
                || (uint)length > state.Length - sizeof(int))
            {
                return "a block that ends too early";
            }

            blocks.Add(state.Slice(sizeof(int), length));
            state = state[(sizeof(int) + length)..];
        }

        SnapshotManifest manifest = SnapshotMap.Decode(blocks[0]);
        AclRecordModel.Version version = records.Model.AsOf(index);

        // The initial configuration has index 1, even on DotNext, whose first leader appends it later.
        LogIndex configured = index;
        while (configured.Value > 1 && history.EntryAt(configured).Kind != EntryKind.Configuration)
        {
            configured = configured.Previous;
        }

        // A server that joins later never gets a configuration that is not in the log.
        bool mayLack = configured.Value == 1 && history.EntryAt(configured).Kind != EntryKind.Configuration;
        return manifest switch
        {
            _ when manifest.ConfigurationIndex != configured && !(mayLack && manifest.ConfigurationIndex == LogIndex.Zero) =>
                $"the configuration of index {manifest.ConfigurationIndex}",
            _ when manifest.Autopilot != settings.AsOf(index) => "other settings",
            _ when manifest.RecordsIndex != version.Index => $"the records of index {manifest.RecordsIndex}",
            _ when blocks[1..^1].Where(static block => block.Span[0] != 0).Select(SessionMap.Decode)
                .Any(session => world.Restores.OpeningOf(session.Id) > index || session.UsedAt > manifest.ClusterTime) =>
                "a session from a later time",
            _ when !world.HasUserMachine && !linearizability.CatchUpAndCompareState(index, state.Span) =>
                "another state of the state machine",
            _ => AclRecordModel.Difference(manifest.Records, version.Records.Values),
        };
    }

    private ViolationException NewViolation(int server, string detail) => new(Name, $"server {server} {detail}");

    // What was known at a request: the index that a new export must include, the server's term, and the save's newest part.
    private readonly record struct Call(LogIndex LowerBound, Term Term, ulong LastPart);

    private sealed record Save(SavedPartReply First, SnapshotExportTracker? Holder)
    {
        public SortedDictionary<ulong, SavedPartReply> Parts { get; } = [];

        /// <summary>When each part was first requested.</summary>
        public SortedDictionary<ulong, Duration> RequestedAt { get; } = [];
    }
}
