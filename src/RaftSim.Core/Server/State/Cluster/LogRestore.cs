using RaftSim.Storage;
using RaftSim.Wire;

namespace RaftSim.Server;

/// <summary>
/// An in-progress restore of a saved state, replicated through the log. After the same entry, it is identical on every server. A
/// restore lasts for one term at most, because only the leader that began it knows that its own state machine has accepted every
/// part.
/// </summary>
/// <param name="id">The index of the entry that began the restore.</param>
/// <param name="term">The term of that entry.</param>
internal sealed class LogRestore(LogIndex id, Term term)
{
    private readonly SnapshotPrefix _prefix = new();
    private ulong _partsWritten;

    public LogIndex Id { get; } = id;

    public Term Term { get; } = term;

    /// <summary>The index of the latest step.</summary>
    public LogIndex LastStep { get; private set; } = id;

    /// <summary>Why the saved state cannot be read; <see langword="null"/> while no error is known.</summary>
    public string? Error { get; private set; }

    /// <summary>The cluster's part of the saved state, once it has been written.</summary>
    public SnapshotManifest? Manifest { get; private set; }

    /// <summary>
    /// Accepts a step, and strips the part of its payload that is not for the state machine. Returns false if the step belongs to
    /// another restore or is out of order.
    /// </summary>
    public bool TryAccept(RestoreStep step, LogIndex index, Term stepTerm, ref ReadOnlyMemory<byte> payload)
    {
        // A write has the number of the next part. The steps after the last write have the total number of parts.
        bool isOutOfOrder = step.Verb != RestoreVerb.Abandon && step.Number != _partsWritten;
        if (step.Restore != Id || stepTerm != Term || isOutOfOrder)
        {
            return false;
        }

        LastStep = index;
        switch (step.Verb)
        {
            case RestoreVerb.Write:
                _partsWritten++;
                payload = Consume(payload);
                return true;
            case RestoreVerb.Verify:
                return Manifest is not null;
            case RestoreVerb.Commit:
                // The leader has verified the state, so a read failure is local to this server.
                Invariant.Require(Manifest is not null, Error ?? SnapshotPrefix.TruncatedError);
                return true;
            default:
                return step.Verb == RestoreVerb.Abandon;
        }
    }

    private ReadOnlyMemory<byte> Consume(ReadOnlyMemory<byte> content)
    {
        if (Error is not null)
        {
            return default;
        }

        content = content[_prefix.Consume(content.Span)..];
        Error = _prefix.Error;
        if (Manifest is null && _prefix.IsComplete)
        {
            try
            {
                Manifest = SnapshotMap.Decode(_prefix.Bytes);
            }
            catch (InvariantException e)
            {
                Error = e.Message;
            }
        }

        return Error is null ? content : default;
    }
}
