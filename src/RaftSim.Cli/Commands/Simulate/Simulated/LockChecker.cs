using RaftSim.Simulation.Checkers;
using RaftSim.Variables;

namespace RaftSim.Cli.Commands.Simulated;

/// <summary>A successful request as its client observed it. Times are global virtual time, not any server's clock.</summary>
/// <param name="Path">The variable.</param>
/// <param name="What">The operation, as worded in violation messages.</param>
/// <param name="LockId">The lock under which the operation ran; <see langword="null"/> for none.</param>
/// <param name="Index">The index in the reply.</param>
/// <param name="Restores">The number of restores before it.</param>
/// <param name="AskedAt">When the request was sent.</param>
/// <param name="AnsweredAt">When the reply arrived.</param>
internal sealed record Sight(
    string Path, string What, string? LockId, LogIndex Index, int Restores, Duration AskedAt, Duration AnsweredAt)
{
    /// <summary>The lock that the client acquired or renewed.</summary>
    public LockTerms? Grant { get; init; }

    /// <inheritdoc/>
    public override string ToString() => $"{What} {(LockId is null ? "without a lock" : $"by {LockId}")} at index {Index} "
        + $"(sent at {AskedAt.Rounded()}, replied at {AnsweredAt.Rounded()})";
}

/// <summary>
/// Checks locks using only what clients observed. A holder's TTL counts from when it sent its request. Until it sends a release,
/// nothing at a later index may succeed without its lock id: neither during its TTL, nor during the second TTL and the lock delay
/// that Nomad adds. A snapshot restore voids these guarantees.
/// </summary>
internal sealed class LockChecker
{
    /// <summary>The invariant that no two clients hold a lock within their TTLs.</summary>
    public const string OneHolder = "one-holder";

    /// <summary>The invariant that only the holder modifies a locked variable.</summary>
    public const string LockedWrites = "locked-writes";

    /// <summary>The invariant that a variable stays locked for the lock delay after its lock has expired.</summary>
    public const string LockDelay = "lock-delay";

    /// <summary>The liveness property that an abandoned lock is eventually freed.</summary>
    public const string LocksEnd = "locks-end";

    private const string Writer = "writer";

    // Exceeds the lifetime of any lock. Older observations are dropped, so that checking takes linear time.
    private static readonly Duration _memory = Duration.Seconds(90);

    private readonly List<Sight> _seen = [];
    private readonly Dictionary<string, Duration> _releasedAt = new(StringComparer.Ordinal);

    /// <summary>Returns the items that a client writes, which record its lock id.</summary>
    public static Dictionary<string, string> ItemsOf(string lockId) => new(StringComparer.Ordinal) { [Writer] = lockId };

    /// <summary>Returns the lock id of a variable if the holder wrote its items, otherwise null.</summary>
    public static string? OwnerOf(Variable? variable) =>
        variable?.Items?.GetValueOrDefault(Writer) is { } id
        && string.Equals(variable.Lock?.Terms.Id, id, StringComparison.Ordinal)
            ? id
            : null;

    /// <summary>Records that a holder sent a release, and no longer relies on its lock.</summary>
    public void Released(string lockId, Duration at) => _releasedAt.TryAdd(lockId, at);

    /// <summary>Checks an observation against earlier ones, which may have higher log indexes.</summary>
    /// <param name="sight">The new observation.</param>
    /// <param name="reached">Receives the name of each case that was checked, for coverage.</param>
    public void Judge(Sight sight, Action<string> reached)
    {
        _seen.RemoveAll(old => old.AnsweredAt + _memory < sight.AnsweredAt);
        foreach (Sight other in _seen)
        {
            if (string.Equals(other.Path, sight.Path, StringComparison.Ordinal) && other.Restores == sight.Restores
                && !string.Equals(other.LockId, sight.LockId, StringComparison.Ordinal))
            {
                Require(other, sight, reached);
                Require(sight, other, reached);
            }
        }

        _seen.Add(sight);
    }

    private void Require(Sight held, Sight later, Action<string> reached)
    {
        if (held.Grant is not { } terms || later.Index < held.Index)
        {
            return;
        }

        if (_releasedAt.TryGetValue(terms.Id, out Duration releasedAt) && releasedAt <= later.AnsweredAt)
        {
            reached("a lock was released");
            return;
        }

        Duration age = later.AnsweredAt - held.AskedAt;
        if (age < (terms.Ttl * 2) + terms.Delay)
        {
            string withinTtl = later.Grant is null ? LockedWrites : OneHolder;
            throw new ViolationException(
                age >= terms.Ttl ? LockDelay : withinTtl,
                $"{held.Path} was {held} with a TTL of {terms.Ttl} and a delay of {terms.Delay}, and not released; but it was "
                    + $"{later}");
        }

        reached("a lock expired");
    }
}
