using RaftSim.Simulation.Checkers;
using RaftSim.Variables;

namespace RaftSim.Verification.Variables;

/// <summary>A successful request as its client observed it. Times are global virtual time, not any server's clock.</summary>
/// <param name="Path">The variable.</param>
/// <param name="Operation">The operation, as worded in violation messages.</param>
/// <param name="LockId">The lock under which the operation ran; <see langword="null"/> for none.</param>
/// <param name="Index">The index in the reply.</param>
/// <param name="RestoreCount">The number of snapshot restores before it.</param>
/// <param name="SentAt">When the request was sent.</param>
/// <param name="RepliedAt">When the reply arrived.</param>
internal sealed record LockObservation(
    string Path, string Operation, string? LockId, LogIndex Index, int RestoreCount, Duration SentAt, Duration RepliedAt)
{
    /// <summary>The parameters of the lock that the client acquired or renewed.</summary>
    public LockParameters? Grant { get; init; }

    /// <summary>The variable afterwards, if it exists, with its items if the client knows them.</summary>
    public Variable? Variable { get; init; }

    /// <summary>The index that a holder's write was meant to replace.</summary>
    public ulong? Cas { get; init; }

    /// <inheritdoc/>
    public override string ToString() => $"{Operation} {(LockId is null ? "without a lock" : $"by {LockId}")} at index {Index} "
        + $"(sent at {SentAt.Rounded()}, replied at {RepliedAt.Rounded()})";
}

/// <summary>
/// Checks locks using only what clients observed. A holder's TTL counts from when it sent its request. Until it sends a release,
/// nothing at a later index may succeed without its lock id: neither during its TTL, nor during the second TTL and the lock delay
/// that Nomad adds. A snapshot restore voids these guarantees.
/// </summary>
internal sealed class LockChecker
{
    /// <summary>The invariant that no two clients hold a lock within their TTLs.</summary>
    public const string MutualExclusion = "one-holder";

    /// <summary>The invariant that only the holder modifies a locked variable.</summary>
    public const string LockedWrites = "locked-writes";

    /// <summary>The invariant that a variable stays locked for the lock delay after its lock has expired.</summary>
    public const string LockDelay = "lock-delay";

    /// <summary>The liveness property that an abandoned lock is eventually freed.</summary>
    public const string LockLiveness = "locks-end";

    /// <summary>The invariant that neither an acquisition without items nor a holder's late write undoes a change.</summary>
    public const string LostWrites = "lost-writes";

    /// <summary>Begins the id of a lock that is acquired without items.</summary>
    public const string KeeperPrefix = "keeper-";

    private const string WriterKey = "writer";

    // Exceeds the lifetime of any lock. Older observations are dropped, so that checking takes linear time.
    private static readonly Duration _retention = Duration.Seconds(90);

    private readonly List<LockObservation> _history = [];
    private readonly SortedDictionary<string, Duration> _releasedAt = new(StringComparer.Ordinal);

    /// <summary>Returns the items that a client writes, which record its lock id.</summary>
    public static SortedDictionary<string, string> ItemsOf(string lockId) => new(StringComparer.Ordinal) { [WriterKey] = lockId };

    /// <summary>Returns the lock id of a variable if its holder wrote or kept the items, otherwise null.</summary>
    public static string? OwnerOf(Variable? variable) => variable?.Lock?.Terms.Id is { } id
        && (id.StartsWith(KeeperPrefix, StringComparison.Ordinal)
            || string.Equals(variable.Items?.GetValueOrDefault(WriterKey), id, StringComparison.Ordinal))
            ? id
            : null;

    /// <summary>Records that a holder sent a release, and no longer relies on its lock.</summary>
    public void RecordRelease(string lockId, Duration at) => _releasedAt.TryAdd(lockId, at);

    /// <summary>Checks an observation against earlier ones, which may have higher log indexes.</summary>
    /// <param name="observation">The new observation.</param>
    /// <param name="onCovered">Receives the name of each case that was checked, for coverage.</param>
    public void Check(LockObservation observation, Action<string> onCovered)
    {
        _history.RemoveAll(old => old.RepliedAt + _retention < observation.RepliedAt);
        foreach (LockObservation other in _history)
        {
            if (!string.Equals(other.Path, observation.Path, StringComparison.Ordinal)
                || other.RestoreCount != observation.RestoreCount)
            {
                continue;
            }

            CheckNotUndone(other, observation);
            CheckNotUndone(observation, other);
            if (!string.Equals(other.LockId, observation.LockId, StringComparison.Ordinal))
            {
                CheckPair(other, observation, onCovered);
                CheckPair(observation, other, onCovered);
            }
        }

        _history.Add(observation);
    }

    // No client writes an empty set of items, so only a deletion can take them away, and that changes the creation stamp.
    private static void CheckNotUndone(LockObservation earlier, LockObservation later)
    {
        if (earlier.Variable is not { } before || later.Variable is not { } after
            || before.Modified.Index >= after.Modified.Index)
        {
            return;
        }

        if (later.Cas < before.Modified.Index)
        {
            throw new ViolationException(
                LostWrites, $"{earlier.Path} was {earlier}; but it was {later}, which was to replace index {later.Cas}");
        }

        if (before.Items is { Count: > 0 } && before.Created == after.Created && after.Items is { Count: 0 })
        {
            throw new ViolationException(
                LostWrites, $"{earlier.Path} had items when it was {earlier}; but none when it was {later}");
        }
    }

    private void CheckPair(LockObservation held, LockObservation later, Action<string> onCovered)
    {
        if (held.Grant is not { } parameters || later.Index < held.Index)
        {
            return;
        }

        if (_releasedAt.TryGetValue(parameters.Id, out Duration releasedAt) && releasedAt <= later.RepliedAt)
        {
            onCovered("a lock was released");
            return;
        }

        Duration age = later.RepliedAt - held.SentAt;
        if (age < (parameters.Ttl * 2) + parameters.Delay)
        {
            string withinTtl = later.Grant is null ? LockedWrites : MutualExclusion;
            throw new ViolationException(
                age >= parameters.Ttl ? LockDelay : withinTtl,
                $"{held.Path} was {held} with a TTL of {parameters.Ttl} and a delay of {parameters.Delay}, and not released; "
                    + "but it was "
                    + $"{later}");
        }

        onCovered("a lock expired");
    }
}
