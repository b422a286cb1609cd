using RaftSim.Simulation.Tests.Storage;
using RaftSim.Storage;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Uses a write-ahead log in a random order, between any two operations of its disk, which is often full and sometimes loses
/// power. The log must always hold what one of its batches has left, at least the last durable one.
/// </summary>
internal sealed class RandomLogScript
{
    private const int Steps = 300;
    private const int MemoryBytes = 4 << 10;

    private readonly Prng _random;
    private readonly LogRig _rig;
    private readonly DiskOpKind[] _needSpace;

    public RandomLogScript(ulong seed, bool copiesOnWrite)
    {
        _random = new Prng(seed);
        _needSpace = copiesOnWrite
            ? [DiskOpKind.Create, DiskOpKind.Preallocate, DiskOpKind.Write, DiskOpKind.Rename]
            : [DiskOpKind.Create, DiskOpKind.Preallocate];
        _rig = new(seed, LogRig.DefaultOptions with
        {
            SegmentBytes = 4 << 10,
            MarksOnRequest = _random.Chance(1, 2),
            Paging = _random.Chance(2, 3) ? new(new(MemoryBytes), static (kind, _) => kind == EntryKind.Configuration) : null,
        });
        _rig.Open();
    }

    private SteppedDisk Disk => _rig.Disk;

    private LogModel Model => _rig.Model;

    public void Run()
    {
        for (int step = 0; step < Steps; step++)
        {
            Action act = _random.Below(30) switch
            {
                < 8 => Append,
                < 11 => () => Disk.Refused = Disk.Refused.Length == 0 ? _needSpace : [],
                < 14 => _rig.RetryIfAwaited,
                < 16 => _rig.Log.MarkIfIdle,
                16 => Rest,
                17 when _random.Chance(1, 3) => Reopen,
                _ => Disk.Step,
            };
            act();
            Disk.Step();
        }

        _rig.FreeDisk();
        Rest();
        LoseEntry();
    }

    private void Append() => _rig.Append(_random.Chance(1, 30) ? Model.DrawRestart(Model.DrawPositionAhead()) : Model.Draw());

    private void Rest()
    {
        _rig.Settle();
        if (Model.Pending > 0 || _rig.IsFull || Disk.Refused.Length > 0)
        {
            return;
        }

        if (_rig.Options.MarksOnRequest)
        {
            _rig.Log.MarkIfIdle();
            Disk.Settle();
        }

        _rig.Log.MarkIfIdle();
        Assert.True(Disk.IsIdle, "a mark is late, or is written twice");
        for (int pages = 0; pages < 3 && Model.Committed < Model.Last.End; pages++)
        {
            LogIndex first = _random.Within(Model.Committed.Next, Model.Last.End);
            Read(first, _random.Within(first, Model.Last.End));
        }

        Release(_random.Within(Model.Committed, Model.Last.End));
    }

    private void Read(LogIndex first, LogIndex last)
    {
        _rig.Log.ReadPage(first, last);
        _rig.Settle();
        LogEntry[] page = _rig.Log.TakePage() ?? [];
        Assert.True(page.Length > 0 && page[0].Index == first && page[^1].Index == first + (ulong)(page.Length - 1)
            && page[^1].Index <= last && page.All(Model.Last.Contains) && _rig.Log.TakePage() is null,
            $"a page of the entries {first} to {last} has other entries");
        Assert.True(_rig.Options.Paging is null || page.Length == 1 || LogBudget.CostOf(page) <= MemoryBytes / 8,
            $"a page has {LogBudget.CostOf(page)} bytes");
    }

    private void Release(LogIndex through)
    {
        _rig.Release(through);
        _rig.Settle();
        Assert.True(Disk.FilesWith(".seg").Skip(1)
            .All(file => StoredFormat.IndexBefore(Disk.Content.ReadAll(file)).Next >= through),
            $"a segment stays although the entries up to {through} are released");
    }

    private void Reopen()
    {
        Disk.Crash();
        Disk.Refused = [];
        RecoveredState found = Disk.AfterCrash(_rig.Options.NewId).Inspect().State;
        Model.Recover(found, _rig.Hint);
        _rig.Open();
        RecoveredState opened = _rig.Log.Recovered;
        Assert.True((opened.HardState, opened.LogStart, opened.LastIndex) == (found.HardState, found.LogStart, found.LastIndex)
            && opened.LoadedEntries.All(Model.Last.Contains), "a start finds another log than the tool");
        Assert.True(opened.Unloaded is null
            ? opened.Entries.Count == found.Entries.Count
                && (_rig.Options.Paging is null || LogBudget.CostOf([.. opened.Entries]) <= MemoryBytes / 2)
            : opened.LoadedEntries.Select(static entry => entry.Index).SequenceEqual(
                found.Entries.Where(static entry => entry.Kind == EntryKind.Configuration).Select(static entry => entry.Index)),
            "a start loads more entries than fit into the memory, or too few");
    }

    // Corruption that a read finds is fatal.
    private void LoseEntry()
    {
        if (Model.Committed == Model.Last.End)
        {
            return;
        }

        LogDamage place = Disk.AfterCrash(_rig.Options.NewId).Inspect().CorruptionAt(Model.Last.End, "") with { Rule = "" };
        _rig.MayFail = true;
        Disk.Content.FlipBit(place.File, (int)place.Offset + _random.OneOf(4, LogFormat.FrameHeaderBytes), 0);
        _rig.Log.ReadPage(Model.Last.End, Model.Last.End);
        Disk.Settle();
        Assert.True(_rig.Log.TakePage() is null && _rig.Failure is { } text
            && text.StartsWith($"{place}", StringComparison.Ordinal)
            && text.EndsWith($"entry {Model.Last.End} is lost", StringComparison.Ordinal),
            $"damage at {place} is reported as \"{_rig.Failure}\"");
        _rig.Log.ReadPage(Model.Last.End, Model.Last.End);
        _rig.Log.Release(Model.Last.End);
        Append();
        _rig.Log.MarkIfIdle();
        Assert.True(Disk.IsIdle, "a log that has failed still uses its disk");
    }
}
