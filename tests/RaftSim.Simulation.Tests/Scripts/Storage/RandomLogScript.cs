using RaftSim.Simulation.Checkers;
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
    private readonly SteppedDisk _disk;
    private readonly WriteAheadLogOptions _options;
    private readonly DiskOpKind[] _needSpace;

    // What the log holds after each batch of this incarnation, by its sequence.
    private List<Held> _held = [new(default, default, [])];
    private SteppedLog _bench;
    private LogIndex _released;

    public RandomLogScript(Prng random, bool copiesOnWrite)
    {
        _random = random;
        _disk = new SteppedDisk(random);
        _needSpace = copiesOnWrite
            ? [DiskOpKind.Create, DiskOpKind.Preallocate, DiskOpKind.Write, DiskOpKind.Rename]
            : [DiskOpKind.Create, DiskOpKind.Preallocate];
        _options = SteppedLog.Usual with
        {
            MarksOnRequest = random.Chance(1, 2),
            Paging = random.Chance(2, 3) ? new(new(MemoryBytes), static (kind, _) => kind == EntryKind.Configuration) : null,
        };
        _bench = new(_disk, _options);
    }

    private Held Latest => _held[^1];

    // Entries up to here count as committed.
    private LogIndex Floor => LogIndex.Max(_released, Latest.Start);

    public void Run()
    {
        for (int step = 0; step < Steps; step++)
        {
            Action act = _random.Below(30) switch
            {
                < 8 => Append,
                < 11 => () => _bench.Refused = _bench.Refused.Length == 0 ? _needSpace : [],
                < 14 => _bench.RetryIfAwaited,
                < 16 => _bench.Log.MarkIfIdle,
                16 => Rest,
                17 when _random.Chance(1, 3) => Reopen,
                _ => _disk.Step,
            };
            act();
            _disk.Step();
        }

        _bench.Recover();
        Rest();
        LoseEntry();
    }

    private static bool IsSame(IEnumerable<LogEntry> entries, Held held) => entries.All(entry => entry.Index > held.Start
        && entry.Index <= held.Last && ReplicaLog.IsSame(entry, held.Entries[(int)(entry.Index - held.Start) - 1]));

    private void Append()
    {
        (HardState hard, LogIndex start, LogEntry[] entries) = Latest;
        bool votes = hard.Term == Term.Zero || _random.Chance(1, 5);
        hard = votes ? new(new(hard.Term.Value + 1), _random.OneOf(_options.NewId, default)) : hard;
        LogPosition? restart = _random.Chance(1, 30) ? new(Latest.Last + 3, hard.Term) : null;
        LogIndex? cut = restart is null && _random.Chance(1, 6) ? _random.Within(Floor.Next, Latest.Last.Next) : null;
        Held kept = restart is { } at
            ? new(hard, at.Index, [])
            : new(hard, start, [.. entries.Where(one => !(one.Index >= cut))]);
        LogEntry[] added =
        [
            .. Enumerable.Range(1, _random.Within(0, 3)).Select(number => new LogEntry(
                kept.Last + (ulong)number, hard.Term, _random.Chance(1, 3) ? EntryKind.Configuration : EntryKind.Command,
                _random.Filler(_random.Within(0, _random.Chance(1, 20) ? 5_000 : _random.OneOf(10, 300))))),
        ];
        _held.Add(kept with { Entries = [.. kept.Entries, .. added] });
        ReadOnlyMemory<LogEntry>[] slices = [added.AsMemory(0, added.Length / 2), added.AsMemory(added.Length / 2)];
        ClusterId? cluster = _random.Chance(1, 10) ? new(1, 2) : null;
        _bench.Append(new(0, cluster, votes ? hard : null, cut, slices) { RestartAt = restart });
        _bench.Log.Flush();
    }

    private void Rest()
    {
        if (!_bench.Settle() || _bench.IsFull || _bench.Refused.Length > 0)
        {
            return;
        }

        if (_options.MarksOnRequest)
        {
            _bench.Log.MarkIfIdle();
            _disk.Settle();
        }

        _bench.Log.MarkIfIdle();
        Assert.True(_disk.IsIdle, "a mark is late, or is written twice");
        for (int pages = 0; pages < 3 && Floor < Latest.Last; pages++)
        {
            LogIndex first = _random.Within(Floor.Next, Latest.Last);
            Read(first, _random.Within(first, Latest.Last));
        }

        Release(_random.Within(Floor, Latest.Last));
    }

    private void Read(LogIndex first, LogIndex last)
    {
        _bench.Log.ReadPage(first, last);
        _bench.Settle();
        LogEntry[] page = _bench.Log.TakePage() ?? [];
        Assert.True(page.Length > 0 && page[0].Index == first && page[^1].Index == first + (ulong)(page.Length - 1)
            && page[^1].Index <= last && IsSame(page, Latest) && _bench.Log.TakePage() is null,
            $"a page of the entries {first} to {last} has other entries");
        Assert.True(_options.Paging is null || page.Length == 1 || LogBudget.CostOf(page) <= MemoryBytes / 8,
            $"a page has {LogBudget.CostOf(page)} bytes");
    }

    private void Release(LogIndex through)
    {
        _bench.Log.Release(_released = through);
        _bench.Settle();
        Assert.True(_disk.FilesWith(".seg").Skip(1)
            .All(file => StoredFormat.IndexBefore(_disk.Content.ReadAll(file)).Next >= through),
            $"a segment stays although the entries up to {through} are released");
    }

    private void Reopen()
    {
        _disk.Crash();
        RecoveredState found = _disk.AfterCrash(_options.NewId).Inspect().State;
        Held? held = _held.Skip((int)_bench.Durable)
            .LastOrDefault(one => (one.Hard, one.Last) == (found.HardState, found.LastIndex)
            && found.LogStart.Index <= LogIndex.Max(_released, one.Start) && IsSame(found.Entries, one));
        Assert.True(held is not null, $"after a crash, the log ends at {found.LastIndex} and is not what a batch has left");
        _held = [held!];
        _bench = new(_disk, _options);
        RecoveredState opened = _bench.Log.Recovered;
        Assert.True((opened.HardState, opened.LogStart, opened.LastIndex) == (found.HardState, found.LogStart, found.LastIndex)
            && IsSame(opened.LoadedEntries, Latest), "a start finds another log than the tool");
        Assert.True(opened.Unloaded is null
            ? opened.Entries.Count == found.Entries.Count
                && (_options.Paging is null || LogBudget.CostOf([.. opened.Entries]) <= MemoryBytes / 2)
            : opened.LoadedEntries.Select(static entry => entry.Index).SequenceEqual(
                found.Entries.Where(static entry => entry.Kind == EntryKind.Configuration).Select(static entry => entry.Index)),
            "a start loads more entries than fit into the memory, or too few");
    }

    // Corruption that a read finds is fatal.
    private void LoseEntry()
    {
        if (Floor == Latest.Last)
        {
            return;
        }

        LogDamage place = _disk.AfterCrash(_options.NewId).Inspect().DamageAt(Latest.Last, "") with { Rule = "" };
        _disk.Content.FlipBit(place.File, (int)place.Offset + _random.OneOf(4, LogFormat.FrameHeaderBytes), 0);
        _bench.Log.ReadPage(Latest.Last, Latest.Last);
        _disk.Settle();
        Assert.True(_bench.Log.TakePage() is null && _bench.Failure is { } text
            && text.StartsWith($"{place}", StringComparison.Ordinal)
            && text.EndsWith($"entry {Latest.Last} is lost", StringComparison.Ordinal),
            $"damage at {place} is reported as \"{_bench.Failure}\"");
        _bench.Log.ReadPage(Latest.Last, Latest.Last);
        _bench.Log.Release(Latest.Last);
        Append();
        _bench.Log.MarkIfIdle();
        Assert.True(_disk.IsIdle, "a log that has failed still uses its disk");
    }

    private sealed record Held(HardState Hard, LogIndex Start, LogEntry[] Entries)
    {
        public LogIndex Last => Start + (ulong)Entries.Length;
    }
}
