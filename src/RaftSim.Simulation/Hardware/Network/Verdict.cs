namespace RaftSim.Simulation;

/// <summary>What a custom <see cref="SimNetwork.Rule"/> does with a message.</summary>
public readonly record struct Verdict
{
    /// <summary>The message is treated as usual.</summary>
    public static Verdict Keep => default;

    /// <summary>The message is lost.</summary>
    public static Verdict Drop => new() { IsDropped = true };

    /// <summary>Whether the message is lost.</summary>
    public bool IsDropped { get; private init; }

    /// <summary>The additional delay.</summary>
    public Duration Late { get; private init; }

    /// <summary>Delays a message, and with it the later messages in its lane (traffic class) of the link.</summary>
    /// <param name="late">
    /// The additional delay. If it is negative, <see cref="ArgumentOutOfRangeException"/> is thrown.
    /// <see cref="Duration.Zero"/> is <see cref="Keep"/>.
    /// </param>
    public static Verdict Delay(Duration late)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(late.Nanos, nameof(late));
        return new() { Late = late };
    }
}
