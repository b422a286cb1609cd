using System.Buffers.Binary;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that the parts of a snapshot save form exactly one committed state, that of the index they report. The state
/// includes everything committed before the request; for a stale save, everything that its server had applied. A server keeps
/// its four latest state copies for 30 s after their last use, and no others.
/// </summary>
internal sealed class SavedStates(
    SimWorld world, CommitHistory history, SettingsHistory settings, RecordHistory records, Linearizability tally) : IChecker
{
    private const int CopiesMax = 4;

    // Lower and upper bounds, in true time, for 30 s on a server's clock. The upper bound allows for a pause before the
    // server starts its timer.
    private static readonly Duration _patienceMin = Duration.Seconds(24);
    private static readonly Duration _patienceMax = Duration.Seconds(50);

    private readonly Lookup<ServerRequest, Call> _calls = new(ReferenceEqualityComparer.Instance);
    private readonly Lookup<ulong, Save> _saves = new();
    private readonly PerServer<HeldCopies> _copies = new(_ => new HeldCopies());
    private readonly Lookup<Term, HeldCopies> _copiesOfLeaders = new();
    private readonly List<byte[]> _whole = [];

    /// <inheritdoc/>
    public string Name => "saved-states";

    /// <inheritdoc/>
    /// <remarks>Most worlds have no saves.</remarks>
    public bool? HasJudged { get; private set; }

    /// <summary>The states that were saved completely.</summary>
    public IReadOnlyList<byte[]> Whole => _whole;

    /// <summary>Records an operation that a server submits to its apply stage, or that the stage has completed.</summary>
    public void Note(int server, in SnapshotOp op, bool isDone)
    {
        _copies[server].Note(op, isDone, world.Now);
        if (_copies[server].Count > CopiesMax)
        {
            throw Broken(server, $"holds more than {CopiesMax} copies of its state");
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        HeldCopies copies = _copies[observation.Server];
        if (observation.BecameLeader)
        {
            _copiesOfLeaders[observation.Now.Term] = copies;
        }

        if (copies.Count > 0 && !world.HasUserMachine && copies.HasUnusedSince(world.Now - _patienceMax))
        {
            throw Broken(observation.Server, $"still holds a copy of its state that was not read for {_patienceMax}");
        }
    }

    /// <inheritdoc/>
    public void Stopped(int server) => _copies[server] = new HeldCopies();

    /// <inheritdoc/>
    public void Requested(int server, ServerRequest request)
    {
        if (request is not SaveSnapshotRequest asked)
        {
            return;
        }

        ref readonly RaftStatus receiver = ref world.At(server).Current;
        ulong newest = 0;
        if (_saves.TryFind(asked.Save, out Save save))
        {
            newest = save.Parts.Keys.Max();
            save.AskedAt.TryAdd(asked.Part, world.Now);
        }

        _calls[request] = new(asked.Stale ? receiver.HandedOut : history.Last, receiver.Term, newest);
    }

    /// <inheritdoc/>
    public void Replied(in ReplyObservation observation)
    {
        if (observation.Request is not SaveSnapshotRequest request)
        {
            return;
        }

        Call call = _calls[request];
        HeldCopies? holder = HolderOf(observation.Server, request, call);
        if (observation.Reply is SavedPartReply part)
        {
            JudgePart(observation.Server, request, call, request.Save == 0 ? Begin(observation, call, holder) : null, part);
        }
        else if (observation.Reply is ErrorReply { Kind: ServerErrorKind.NotFound or ServerErrorKind.Refused } error
            && !world.HasUserMachine && holder is not null && IsOwed(observation, request, call, holder))
        {
            throw Broken(observation.Server, $"refused part {request.Part} of a save without a reason: {error.Text}");
        }
    }

    // Returns the copies of the server that replied, if that is certain.
    private HeldCopies? HolderOf(int server, SaveSnapshotRequest request, Call call)
    {
        if (request.Stale)
        {
            return _copies[server];
        }

        return world.At(server).Current.Term == call.Term && _copiesOfLeaders.TryFind(call.Term, out HeldCopies copies)
            ? copies
            : null;
    }

    private bool IsOwed(in ReplyObservation observation, SaveSnapshotRequest request, Call call, HeldCopies holder)
    {
        // A leader may also be too old for a save, or seem so.
        bool isRefused = observation.Reply is ErrorReply { Kind: ServerErrorKind.Refused };
        if (isRefused && !request.Stale)
        {
            return false;
        }

        // A reader that waits for a copy is rejected just before the copy that replaces it is made.
        int room = isRefused ? CopiesMax - 1 : CopiesMax;
        if (request.Save == 0)
        {
            bool mayBeRestoring = history.Restores.WasOpenAfter(call.Floor)
                && world.At(observation.Server).Apply!.Machine is IDiskStateMachine;
            return call.Floor > LogIndex.Zero && !mayBeRestoring && holder.UsedSince(observation.AskedAt) <= room;
        }

        if (!_saves.TryFind(request.Save, out Save save) || save.Holder != holder)
        {
            return false;
        }

        // The newest part may be requested again until the next one is requested.
        bool isDue = !save.AskedAt.ContainsKey(request.Part + 1)
            && (request.Part == call.Newest || (request.Part == call.Newest + 1 && !save.Parts[call.Newest].IsLast));
        Duration usedAt = save.AskedAt[call.Newest];
        return isDue && world.Now - usedAt < _patienceMin && holder.UsedSince(usedAt) <= room;
    }

    private Save Begin(in ReplyObservation observation, Call call, HeldCopies? holder)
    {
        SavedPartReply first = (SavedPartReply)observation.Reply;
        LogPosition last = first.Last;
        if (last.Index == LogIndex.Zero || last.Index > history.Last || history.EntryAt(last.Index).Term != last.Term)
        {
            throw Broken(observation.Server, $"saved a state of index {last.Index} and term {last.Term}, which is not committed");
        }

        if (last.Index < call.Floor)
        {
            throw Broken(observation.Server, $"saved the state of index {last.Index}, but must include index {call.Floor}");
        }

        Save save = new(first, holder);
        save.AskedAt.Add(0, observation.AskedAt);
        return first.Save != 0 && _saves.Add(first.Save, save)
            ? save
            : throw Broken(observation.Server, $"gave a new save the id {first.Save}, which is not free");
    }

    private void JudgePart(int server, SaveSnapshotRequest request, Call call, Save? save, SavedPartReply part)
    {
        HasJudged = true;
        ulong wanted = request.Save == 0 ? 0 : request.Part;
        if ((save is null && !_saves.TryFind(request.Save, out save)) || part.Part != wanted || wanted < call.Newest
            || (wanted > 0 && !save.AskedAt.ContainsKey(wanted - 1))
            || save.Parts.Values.Any(known => known.IsLast && known.Part < wanted)
            || (part.Save, part.Last, part.StateMachine) != (save.First.Save, save.First.Last, save.First.StateMachine))
        {
            throw Broken(server, $"replied to a request for part {wanted} of save {request.Save} with part {part.Part} of save "
                + $"{part.Save} and index {part.Last.Index}, which is neither its next part nor its latest");
        }

        if (part.Content.Length > world.At(server).Options.StateLimits.SavedPartBytes)
        {
            throw Broken(server, $"gave a part of {part.Content.Length} bytes, which is more than a restore may write at once");
        }

        if (!save.Parts.TryAdd(wanted, part))
        {
            if (save.Parts[wanted].IsLast != part.IsLast || !save.Parts[wanted].Content.Span.SequenceEqual(part.Content.Span))
            {
                throw Broken(server, $"repeated part {wanted} of a save with another content");
            }
        }
        else if (save.Parts.TryGetValue((ulong)save.Parts.Count - 1, out SavedPartReply? end) && end.IsLast)
        {
            _whole.Add([.. save.Parts.Values.SelectMany(static known => known.Content.ToArray())]);
            if (Mistake(_whole[^1], part.Last.Index) is { } mistake)
            {
                throw Broken(server, $"saved a state of index {part.Last.Index} that has {mistake}");
            }
        }
    }

    // A state consists of the manifest, the sessions and an empty block, each length-prefixed, and then the state machine.
    private string? Mistake(ReadOnlyMemory<byte> state, LogIndex index)
    {
        List<ReadOnlyMemory<byte>> blocks = [];
        while (blocks is not [_, .., { IsEmpty: true }])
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
        RecordModel.Version version = records.Model.AsOf(index);
        LogIndex configured = index;
        while (configured > LogIndex.Zero && history.EntryAt(configured).Kind != EntryKind.Configuration)
        {
            configured = configured.Previous;
        }

        return manifest switch
        {
            _ when manifest.ConfigurationIndex != configured => $"the configuration of index {manifest.ConfigurationIndex}",
            _ when manifest.Autopilot != settings.AsOf(index) => "other settings",
            _ when manifest.RecordsIndex != version.Index => $"the records of index {manifest.RecordsIndex}",
            _ when blocks[1..^1].Exists(block => SessionMap.Decode(block) is var session
                && (session.Id > index || session.UsedAt > manifest.ClusterTime)) => "a session from a later time",
            _ when !world.HasUserMachine && !tally.IsStateAt(index, state.Span) => "another state of the state machine",
            _ => RecordModel.Difference(manifest.Records, version.Records.Values),
        };
    }

    private ViolationException Broken(int server, string what) => new(Name, $"server {server} {what}");

    // What was known at a request: the index that a new copy must include, the server's term, and the save's newest part.
    private readonly record struct Call(LogIndex Floor, Term Term, ulong Newest);

    private sealed record Save(SavedPartReply First, HeldCopies? Holder)
    {
        public SortedDictionary<ulong, SavedPartReply> Parts { get; } = [];

        /// <summary>When each part was first requested.</summary>
        public SortedDictionary<ulong, Duration> AskedAt { get; } = [];
    }
}
