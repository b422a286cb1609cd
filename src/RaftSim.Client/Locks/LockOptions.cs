namespace RaftSim.Client;

/// <summary>Lock settings. After its holder crashes, a lock stays held for twice the TTL plus the delay.</summary>
public sealed record LockOptions
{
    /// <summary>The time to live after each renewal: 10 s to 24 h. The lock survives an outage of 60 % of the TTL.</summary>
    public TimeSpan Ttl { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>The lock delay: how long an expired lock cannot be acquired. Must be positive.</summary>
    public TimeSpan Delay { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>New items for the variable, such as the holder's address. By default, it keeps its items.</summary>
    public IReadOnlyDictionary<string, string>? Items { get; init; }

    /// <summary>The maximum backoff between two attempts to acquire the lock. A release usually ends it immediately.</summary>
    internal TimeSpan Backoff { get; init; } = VarClient.WaitTime;

    /// <summary>The maximum number of retries of a failed request.</summary>
    internal int RetriesMax { get; init; } = int.MaxValue;

    /// <summary>Whether losing the lock is logged.</summary>
    internal bool IsLossLogged { get; init; } = true;

    /// <summary>Called once if the lock is held by someone else.</summary>
    internal Action? OnContended { get; init; }
}
