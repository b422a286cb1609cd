using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

/// <summary>Checks that the two versions of a typed state machine have compatible types, and publish the same events.</summary>
internal static class VersionComparison
{
    /// <summary>Lets both versions apply a log, as far as the older one can. Does nothing without a typed upgrade.</summary>
    public static void Run(ReplicaFactory replicas, IReadOnlyList<AppliedResult> log)
    {
        if (replicas.Older?.Invoke() is not SimpleStateMachine { Contract: not null } first)
        {
            return;
        }

        MachineReplica older = new(first);
        MachineReplica newer = replicas.Create();
        IEnumerable<ReadOnlyMemory<byte>> commands =
            log.Where(static one => one.IsCommand).Select(static one => one.Entry.SentCommand);
        string? changes = TypeChanges.FindUnsafe(older.Machine, newer.Machine)
            ?? TypeChanges.FindNewMembers(older.Machine, newer.Machine).FindUnversioned(commands);
        if (changes is not null)
        {
            throw new ViolationException(ResultDeterminism.Name, changes);
        }

        foreach (AppliedResult applied in log.TakeWhile(one => !one.IsUpgraded || IsKnownTo(first, one)))
        {
            older.Apply(applied.Entry);
            newer.Apply(applied.Entry);
            if (!AreEqual(older.LastEvents, newer.LastEvents))
            {
                throw new ViolationException(
                    ResultDeterminism.Name,
                    $"at index {applied.Entry.Index}, the older version publishes {FormatEvents(older)}, but the newer one "
                    + $"{FormatEvents(newer)}: old commands must keep their events");
            }
        }
    }

    private static bool IsKnownTo(IStateMachine older, AppliedResult applied) =>
        applied.Entry is { RequiresVersion: false, Restore: null }
        && (!applied.IsCommand || CommandValidation.Accepts(older, applied.Entry.CommandFor(older)));

    private static bool AreEqual(IReadOnlyList<ReadOnlyMemory<byte>> one, IReadOnlyList<ReadOnlyMemory<byte>> other) =>
        one.Count == other.Count && one.Zip(other).All(static pair => pair.First.Span.SequenceEqual(pair.Second.Span));

    private static string FormatEvents(MachineReplica replica) =>
        $"[{string.Join(", ", replica.LastEvents.Select(static published => ByteFormatter.Of(published.Span)))}]";
}
