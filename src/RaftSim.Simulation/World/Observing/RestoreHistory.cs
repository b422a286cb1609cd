using System.Buffers;
using System.Buffers.Binary;
using RaftSim.Autopilot;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Simulation;

/// <summary>
/// Finds the restores that the committed log completes, by the rules of docs/internals/STORAGE.md: parts in order, all steps in
/// the term of the first one, and no other restore between them.
/// </summary>
internal sealed class RestoreHistory
{
    private readonly List<CompletedRestore> _committed = [];
    private readonly List<Step> _steps = [];
    private ArrayBufferWriter<byte> _written = new();
    private LogIndex _restoreId;
    private Term _term;
    private ulong _parts;

    /// <summary>The completed restores, in order.</summary>
    public IReadOnlyList<CompletedRestore> Committed => _committed;

    /// <summary>The steps that were in order, of all restores.</summary>
    public IReadOnlyList<Step> Steps => _steps;

    /// <summary>Returns the restore that an entry has completed, if any.</summary>
    public CompletedRestore? CompletedAt(LogIndex index) => _committed.Find(restored => restored.Index == index);

    /// <summary>Returns whether a restore may have been under way after an index.</summary>
    public bool WasOpenAfter(LogIndex index) => _restoreId != LogIndex.Zero || (_steps.Count > 0 && _steps[^1].Index > index);

    /// <summary>Handles the next step in the committed log. Returns the restore that the step completes, if any.</summary>
    public CompletedRestore? Replay(in LogEntry entry, RestoreCommand command)
    {
        RestoreStep step = command.Step;
        bool isOfOpenRestore = _restoreId != LogIndex.Zero && step.Restore == _restoreId && entry.Term == _term;
        bool isInOrder = step.Verb == RestoreVerb.Abandon || step.Number == _parts;
        if (step.Verb == RestoreVerb.Begin)
        {
            _restoreId = entry.Index;
            _term = entry.Term;
            _parts = 0;
            _written = new();
        }
        else if (!isOfOpenRestore || !isInOrder)
        {
            return null;
        }

        switch (step.Verb)
        {
            case RestoreVerb.Write:
                _written.Write(command.Payload.Span);
                _parts++;
                break;
            case RestoreVerb.Commit:
                _committed.Add(new CompletedRestore(_restoreId, entry.Index, _written.WrittenSpan.ToArray())
                {
                    RaisesFloor = step.RaisesIndexes || _committed.Exists(static earlier => earlier.RaisesFloor),
                });
                _restoreId = LogIndex.Zero;
                break;
            case RestoreVerb.Abandon:
                _restoreId = LogIndex.Zero;
                break;
        }

        _steps.Add(new(entry.Index, entry.Term, command, _written.WrittenMemory));
        return CompletedAt(entry.Index);
    }

    /// <summary>A step that was in order.</summary>
    /// <param name="Index">The index of its entry.</param>
    /// <param name="Term">The term of its entry.</param>
    /// <param name="Command">The step.</param>
    /// <param name="Written">What the restore has written so far.</param>
    internal sealed record Step(LogIndex Index, Term Term, RestoreCommand Command, ReadOnlyMemory<byte> Written);

    /// <summary>A completed restore.</summary>
    /// <param name="Id">The index of its first step.</param>
    /// <param name="Index">The index of its last step.</param>
    /// <param name="State">The saved state.</param>
    internal sealed record CompletedRestore(LogIndex Id, LogIndex Index, byte[] State)
    {
        /// <summary>Whether this restore or an earlier one has raised the client indexes.</summary>
        public bool RaisesFloor { get; init; }

        /// <summary>The autopilot settings in the saved state.</summary>
        public AutopilotConfig? Settings => Manifest.Autopilot;

        /// <summary>The manifest: the cluster metadata in the saved state.</summary>
        public SnapshotManifest Manifest { get; } = SnapshotMap.Decode(
            State.AsMemory(sizeof(int), BinaryPrimitives.ReadInt32LittleEndian(State)));
    }
}
