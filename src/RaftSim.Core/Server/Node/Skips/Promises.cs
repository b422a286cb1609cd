using System.Text;
using RaftSim.Wire;

namespace RaftSim.Server;

/// <summary>
/// This server's promises not to complete a command. Each change is a record in its write-ahead log, after the command's entry,
/// so it is deleted only when a snapshot covers that entry. The format is in docs/internals/STORAGE.md.
/// </summary>
internal sealed class Promises
{
    private const byte Format = 1;

    private readonly Queue<byte[]> _unwritten = new();
    private int _undurable;

    // The latest promise, or the entry before which a process has stopped, as long as no process has gone on from there.
    private Skip? _stoppedAt;

    // Earlier processes have completed no entry after this index, and none of a later term.
    private LogPosition _reached;

    private enum Verb : byte
    {
        Promise = 1,
        Withdraw = 2,
        Resume = 3,
        Stop = 4,
    }

    /// <summary>The promised commands that the state machine has not passed.</summary>
    public List<Skip> Skips { get; } = [];

    /// <summary>Whether every change is durable.</summary>
    public bool IsDurable => _undurable == 0;

    /// <summary>Whether the records tell the next process which entries this server has not completed.</summary>
    public bool HasStopped => _stoppedAt is not null;

    /// <summary>Reads the records of a log that was just opened. Throws <see cref="InvariantException"/> for a bad one.</summary>
    public void Recover(RecoveredState log)
    {
        foreach (byte[] record in log.Promises)
        {
            if (record is not [Format, >= (byte)Verb.Promise and <= (byte)Verb.Stop, .. var text]
                || SkipMap.TryParseFailed(Encoding.UTF8.GetString(text)) is not { } skip)
            {
                throw new InvariantException("the log has a promise in a format that this program does not know");
            }

            Apply((Verb)record[1], skip);
        }

        LogPosition last = log.LastPosition;
        _reached = _stoppedAt is { } stop ? last with { Index = stop.Index.Previous } : last;
    }

    /// <summary>Whether no earlier process of this server can have completed a committed entry.</summary>
    public bool IsFirstAttempt(LogPosition entry) => entry.Index > _reached.Index || entry.Term > _reached.Term;

    public void Make(Skip skip) => Write(Verb.Promise, skip);

    public void Withdraw(Skip skip) => Write(Verb.Withdraw, skip);

    /// <summary>
    /// Returns whether the entries up to an index may be applied. Beyond the latest promise, the log must first record that the
    /// server goes on, because a restart would otherwise take those entries for new ones.
    /// </summary>
    public bool TryPass(LogIndex through)
    {
        if (_stoppedAt is { } stop && through >= stop.Index)
        {
            Write(Verb.Resume, stop);
        }

        return IsDurable;
    }

    /// <summary>Records that this process has completed no entry after an index. Earlier ones may have got further.</summary>
    public void Stop(LogIndex last) =>
        Write(Verb.Stop, new(LogIndex.Max(last, _reached.Index).Next, Checksum: 0, WakeAt: null) { Cause = "stop" });

    /// <summary>Takes the next record to append to the log; <see langword="null"/> if there is none.</summary>
    public byte[]? TakeRecord() => _unwritten.TryDequeue(out byte[]? record) ? record : null;

    /// <summary>Records that the oldest record that was taken is durable.</summary>
    public void RecordDurable() => _undurable--;

    private void Write(Verb verb, Skip skip)
    {
        Apply(verb, skip);
        _unwritten.Enqueue([Format, (byte)verb, .. Encoding.UTF8.GetBytes(SkipMap.FormatFailed(skip))]);
        _undurable++;
    }

    private void Apply(Verb verb, Skip skip)
    {
        _stoppedAt = verb is Verb.Promise or Verb.Stop ? skip : null;
        if (verb == Verb.Promise)
        {
            Skips.Add(skip);
        }
        else if (verb == Verb.Withdraw)
        {
            Skips.Remove(skip);
        }
    }
}
