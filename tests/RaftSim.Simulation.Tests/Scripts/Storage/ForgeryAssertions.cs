using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Ending;
using RaftSim.Storage;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>Checks what a starting server and <c>raftsim storage</c> say about a forged directory.</summary>
internal sealed class ForgeryAssertions(ForgedDirectory directory)
{
    private readonly DataDirectoryCopy _content = new(directory.Files, directory.Id);

    /// <summary>
    /// Requires a refusal by the tool, and by a server unless it would notice the corruption only after its start.
    /// </summary>
    /// <param name="expected">The place, and parts of the rule with "…" between them.</param>
    /// <param name="isAtStart">Whether a server notices the corruption when it reads its files.</param>
    public void RequireRefusal(LogDamage expected, bool isAtStart)
    {
        LogReading reading = _content.Inspect();
        LogDamage? found = reading.Damage
            ?? (LogContents.Of(reading).Problem is { } problem ? reading.CorruptionAt(problem.Index, problem.Rule) : null);
        RequireText("the tool", $"{found}", expected);
        if (isAtStart)
        {
            _content.Open(out string refusal);
            RequireText("a server", refusal, expected);
        }
    }

    /// <summary>Requires that both find exactly what was written. Returns what the tool has read.</summary>
    public LogReading RequireAcceptance()
    {
        LogReading reading = _content.Inspect();
        RecoveredState? opened = _content.Open(out string refusal)?.Log;
        Assert.True(opened is not null && reading.Damage is null, $"a valid directory is refused: {reading.Damage} {refusal}");
        foreach (RecoveredState log in (RecoveredState[])[opened!, reading.State])
        {
            Assert.True((log.Cluster, log.HardState, log.LogStart) == (directory.Cluster, directory.HardState, directory.Start)
                && log.Entries.Count == directory.Entries.Count
                && log.Entries.Zip(directory.Entries).All(static pair => ReplicaLog.IsSame(pair.First, pair.Second.Entry)),
                $"{directory.Entries.Count} entries after {directory.Start} are read as "
                + $"{log.Entries.Count} after {log.LogStart}");
        }

        Assert.True(NonEmpty(directory.Entries).All(one => reading.CorruptionAt(one.Entry.Index, "") == one.Place),
            "the tool names the wrong place for an entry");
        LogContents shown = LogContents.Of(reading);
        LogIndex settings = directory.Entries
            .FindLast(one => one.Command is SetAutopilotCommand && one.Entry.Index > directory.Snapshot.Index).Entry.Index;
        Assert.True(shown is { Problem: null, IsLogReplaced: false, ConfigurationIndex.Value: 1, Configuration.Servers.Length: 2 }
            && (shown.Last, shown.HasStateOnDisk, shown.State.ModifyIndex)
                == (directory.Last, directory.Snapshot.IsStub, settings)
            && shown.ConfigurationTerm.Value == (directory.Start == default ? 2UL : 0)
            && shown.UserCommands == directory.Entries.Count(static one => one.Command is UserCommand),
            $"the tool misreads the entries up to {directory.Last}: {shown.Problem}");
        return reading;
    }

    /// <summary>Tears the last frame. It must be dropped, and the tool must show what is left of it.</summary>
    public void RequireTornEnd()
    {
        const int bodyBytes = 5;
        LogDamage torn = directory.Frame(
            "", FrameKind.Batch, directory.Random.Filler(bodyBytes), static head => head with { BodyChecksum = 1 });
        LogSegment last = RequireAcceptance().Segments[^1];
        Assert.True((last.End, last.Rest) == (torn.Offset, LogFormat.FrameHeaderBytes + bodyBytes) && last.RestRule.Length > 0,
            $"a torn frame at offset {torn.Offset} is shown as {last}");
    }

    /// <summary>Lets each operation of the tool go wrong in turn, and then none. It must name the file and the cause.</summary>
    public void RequireReadErrors()
    {
        directory.WriteSnapshot(directory.Last);
        SteppedDisk disk = new(directory.Random);
        foreach ((FileId name, byte[] bytes) in directory.Files)
        {
            disk.Submit(new(0, DiskOpKind.Create, name));
            disk.Submit(new(0, DiskOpKind.Write, name, Data: bytes));
        }

        disk.Settle();
        for (ulong ticket = 1; ticket <= (2 * directory.Number) + 3; ticket++)
        {
            DiskOp failed = default;
            LogReader reader = Read(disk, op => op.Ticket == ticket ? new((failed = op).Ticket, DiskStatus.Failed) : null);
            RequireText("the tool", $"{reader.Result?.Damage}", new(failed.File, 0, $"{failed.Kind} failed"));
        }

        RequireMisread(disk, DiskOpKind.Size, Array.MaxLength + 1L, new(LogFormat.NameOf(1), 0, "too large for a segment"));
        RequireMisread(disk, DiskOpKind.Read, 9, new(LogFormat.NameOf(1), 9, "reading stopped here"));
        long total = directory.Files.Values.Sum(static bytes => bytes.Length) - SnapshotFormat.HeaderBytes;
        LogProgress progress = Read(disk, null).Progress;
        Assert.True(
            progress == new LogProgress((int)directory.Number, (int)directory.Number, total), $"the tool ends with {progress}");
    }

    /// <summary>A recovery must be refused on a directory that the latest configuration does not list.</summary>
    public void RequireOwnRecovery()
    {
        RequireRecovery(true);
        directory.Append(2, EntryKind.Configuration, ForgedDirectory.ConfigurationWith(directory.Id, new(1, 1)));
        RequireRecovery(false);
        directory.Append(2, EntryKind.Configuration, ForgedDirectory.ConfigurationWith(new ServerId("other"), directory.Disk));
        RequireRecovery(false);

        void RequireRecovery(bool isPossible)
        {
            WallTime now = new(1_800_000_000_000_000_000);
            var plan =
                MembershipRecovery.Plan(_content.Inspect(), [ForgedDirectory.Address], now, directory.Random, out string problem);
            Assert.True(
                isPossible ? plan is not null : plan is null && problem.Length > 0, $"a recovery ends with \"{problem}\"");
        }
    }

    private static LogReader Read(SteppedDisk disk, Func<DiskOp, DiskCompletion?>? interfere)
    {
        LogReader reader = new(disk);
        disk.Interfere = interfere;
        disk.Completed = completion => reader.Complete(completion);
        reader.Open();
        disk.Settle();
        return reader;
    }

    private static void RequireText(string reader, string text, LogDamage expected) => Assert.True(
        text.StartsWith($"{expected.File}, offset {expected.Offset}: ", StringComparison.Ordinal)
        && expected.Rule.Split('…').All(part => text.Contains(part, StringComparison.Ordinal)),
        $"{reader} reports \"{text}\" instead of \"{expected}\"");

    private void RequireMisread(SteppedDisk disk, DiskOpKind kind, long length, LogDamage expected)
    {
        LogReader reader = Read(disk, op => op.Kind == kind ? new(op.Ticket, DiskStatus.Ok, length) : null);
        RequireText("the tool", $"{reader.Result?.Damage}", expected);
        WriteAheadLog log = new(disk, new() { NewId = directory.Id, NewDisk = directory.Disk });
        disk.Completed = completion => log.Complete(completion);
        log.Open();
        disk.Settle();
        log.TryTakeEvent(out WriteAheadLogEvent failure);
        RequireText("a server", failure.Text ?? "", expected);
    }
}
