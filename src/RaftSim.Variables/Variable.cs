using System.Collections.ObjectModel;

namespace RaftSim.Variables;

/// <summary>A variable as stored in the state machine.</summary>
/// <param name="Path">Its name.</param>
/// <param name="Items">Its keys and values; <see langword="null"/> in a result that omits them.</param>
/// <param name="Created">The command that created it.</param>
/// <param name="Modified">The last change. Unlocking changes only the index, and a renewal changes nothing.</param>
/// <param name="Lock">Its lock, if it has one.</param>
internal sealed record Variable(
    string Path, IReadOnlyDictionary<string, string>? Items, Stamp Created, Stamp Modified, HeldLock? Lock)
{
    /// <summary>The items of a variable that only serves as a lock.</summary>
    public static IReadOnlyDictionary<string, string> NoItems => ReadOnlyDictionary<string, string>.Empty;

    /// <summary>Returns a variable that has nothing but its path.</summary>
    public static Variable ForPath(string path) => new(path, Items: null, default, default, Lock: null);
}

/// <summary>The log index and the time of a change.</summary>
/// <param name="Index">The index of the command. It is monotonic, so it can serve as a fencing token.</param>
/// <param name="Time">The leader's wall clock, in nanoseconds since 1970.</param>
internal readonly record struct Stamp(ulong Index, long Time);

/// <summary>The parameters of a lock, as requested by the client.</summary>
/// <param name="Id">The holder's secret. The proposer chooses it, because a state machine must be deterministic.</param>
/// <param name="Ttl">The time within which the holder must renew the lock.</param>
/// <param name="Delay">How long the variable stays locked after the lock has expired.</param>
internal sealed record LockParameters(string Id, Duration Ttl, Duration Delay);

/// <summary>A lock that was granted.</summary>
/// <param name="Terms">The lock parameters that the holder requested.</param>
/// <param name="ExpiresAt">The cluster time from which it cannot be renewed.</param>
internal sealed record HeldLock(LockParameters Terms, TimeSpan ExpiresAt)
{
    /// <summary>Grants or renews a lock. Like Nomad, it allows twice the TTL, so that a late renewal still succeeds.</summary>
    public static HeldLock From(TimeSpan now, LockParameters parameters) =>
        new(parameters, now + (parameters.Ttl * 2).ToTimeSpan());

    /// <summary>Returns the cluster time at which the variable is free again.</summary>
    public TimeSpan EndsAt() => ExpiresAt + Terms.Delay.ToTimeSpan();
}
