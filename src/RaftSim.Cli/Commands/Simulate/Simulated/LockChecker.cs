using RaftSim.Simulation.Checkers;
using RaftSim.Variables;

namespace RaftSim.Cli.Commands.Simulated;

/// <summary>A successful request as its caller saw it. The times are true ones, which no server's clock affects.</summary>
/// <param name="Path">The variable.</param>
/// <param name="What">What happened to it, for a message.</param>
/// <param name="LockId">The lock under which that happened; <see langword="null"/> for none.</param>
/// <param name="Index">The index in the reply.</param>
/// <param name="Restores">The number of restores before it.</param>
/// <param name="AskedAt">When the request was sent.</param>
/// <param name="AnsweredAt">When the reply came.</param>
internal sealed record Sight(
    string Path, string What, string? LockId, LogIndex Index, int Restores, Duration AskedAt, Duration AnsweredAt)
{
    /// <summary>The lock that the caller has got or renewed.</summary>
    public LockTerms? Grant { get; init; }

    /// <inheritdoc/>
    public override string ToString() => $"{What} {(LockId is null ? "without a lock" : $"by {LockId}")} at index {Index} "
        + $"(asked at {AskedAt.Rounded()}, answered at {AnsweredAt.Rounded()})";
}

/// <summary>
/// Judges locks only by what callers saw. A holder counts from before it sent its request. Until it sends a release, nothing at a
/// later index may succeed without its id: not for its TTL, nor for the second TTL and the delay that Nomad adds. An operator's
/// restore ends all promises.
/// </summary>
internal sealed class LockChecker
{
    /// <summary>The rule that no two callers hold a lock within their TTLs.</summary>
    public const string OneHolder = "one-holder";

    /// <summary>The rule that only its holder changes a locked variable.</summary>
    public const string LockedWrites = "locked-writes";

    /// <summary>The rule that a variable stays locked for the delay after its lock has expired.</summary>
    public const string LockDelay = "lock-delay";

    /// <summary>The rule that an abandoned lock is freed.</summary>
    public const string LocksEnd = "locks-end";

    private const string Writer = "writer";

    // Longer than any lock lasts, so that long runs take linear time.
    private static readonly Duration _memory = Duration.Seconds(90);

    private readonly List<Sight> _seen = [];
    private readonly Dictionary<string, Duration> _releasedAt = new(StringComparer.Ordinal);

    /// <summary>Returns the items that a caller writes, which name its lock.</summary>
    public static Dictionary<string, string> ItemsOf(string lockId) => new(StringComparer.Ordinal) { [Writer] = lockId };

    /// <summary>Returns the lock of a variable, if its holder has written the items.</summary>
    public static string? OwnerOf(Variable? variable) =>
        variable?.Items?.GetValueOrDefault(Writer) is { } id
        && string.Equals(variable.Lock?.Terms.Id, id, StringComparison.Ordinal)
            ? id
            : null;

    /// <summary>Notes that a holder sends a release, and no longer relies on its lock.</summary>
    public void Released(string lockId, Duration at) => _releasedAt.TryAdd(lockId, at);

    /// <summary>Compares a reply with earlier ones, which may have higher indexes.</summary>
    /// <param name="sight">The reply.</param>
    /// <param name="reached">Receives the names of the cases that were judged.</param>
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
