namespace RaftSim.Variables;

/// <summary>A variable as the cluster keeps it.</summary>
/// <param name="Path">Its name.</param>
/// <param name="Items">Its keys and values; <see langword="null"/> in an answer that leaves them out.</param>
/// <param name="Created">The command that created it.</param>
/// <param name="Modified">The last change. The end of a lock changes only the index, and a renewal changes nothing.</param>
/// <param name="Lock">Its lock, if it has one.</param>
internal sealed record Variable(
    string Path, IReadOnlyDictionary<string, string>? Items, Stamp Created, Stamp Modified, HeldLock? Lock)
{
    /// <summary>Returns a variable that has nothing but its path.</summary>
    public static Variable Named(string path) => new(path, Items: null, default, default, Lock: null);
}

/// <summary>When something happened.</summary>
/// <param name="Index">The index of the command. It only grows, so it can serve as a fencing number.</param>
/// <param name="Time">The leader's wall clock, in nanoseconds since 1970.</param>
internal readonly record struct Stamp(ulong Index, long Time);

/// <summary>A lock as its caller asks for it.</summary>
/// <param name="Id">The holder's secret. The caller chooses it, because a state machine has no random numbers.</param>
/// <param name="Ttl">The time within which the holder must renew the lock.</param>
/// <param name="Delay">How long the variable stays locked after the lock has expired.</param>
internal sealed record LockTerms(string Id, Duration Ttl, Duration Delay);

/// <summary>A lock that was granted.</summary>
/// <param name="Terms">What the holder has asked for.</param>
/// <param name="ExpiresAt">The cluster time from which it cannot be renewed.</param>
internal sealed record HeldLock(LockTerms Terms, TimeSpan ExpiresAt)
{
    /// <summary>Grants or renews a lock. Like Nomad, it allows twice the TTL, so that a late renewal still succeeds.</summary>
    public static HeldLock From(TimeSpan now, LockTerms terms) => new(terms, now + (terms.Ttl * 2).ToTimeSpan());

    /// <summary>Returns the cluster time at which the variable is free again.</summary>
    public TimeSpan EndsAt() => ExpiresAt + Terms.Delay.ToTimeSpan();
}
