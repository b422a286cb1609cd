namespace RaftSim.Client;

/// <summary>The terms of a lock. After its holder has died, it stays held for twice the TTL plus the delay.</summary>
public sealed record LockOptions
{
    /// <summary>How long a renewal lasts: 10 s to 24 h. The lock outlasts an outage of 60 % of it.</summary>
    public TimeSpan Ttl { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>How long an expired lock stays taken. It must be above zero.</summary>
    public TimeSpan Delay { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>New items for the variable, such as the holder's address. By default, it keeps its items.</summary>
    public IReadOnlyDictionary<string, string>? Items { get; init; }

    /// <summary>The namespace, if it is not the client's.</summary>
    internal string? Namespace { get; init; }

    /// <summary>The longest wait between two attempts to get the lock. A release usually ends the wait at once.</summary>
    internal TimeSpan Backoff { get; init; } = VarClient.Wait;

    /// <summary>How often a failed request is repeated.</summary>
    internal int RetriesMax { get; init; } = int.MaxValue;

    /// <summary>Whether the client's log gets a line when the lock is lost.</summary>
    internal bool IsLossLogged { get; init; } = true;

    /// <summary>Called once if another caller has the lock.</summary>
    internal Action? Taken { get; init; }
}
