using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// Settings of a <see cref="ClientSession"/>. The properties are init-only. So to set them for the injected session, either bind
/// them to a configuration section, or register <c>Options.Create(new ClientSessionOptions { … })</c> as a service.
/// </summary>
public sealed record ClientSessionOptions
{
    /// <summary>
    /// The idle timeout after which the session expires: 1 s to 30 days; default 1 h. Time without a leader does not count.
    /// </summary>
    public Duration Lifetime { get; init; } = OpenSessionRequest.LifetimeDefault;

    /// <summary>Whether to send a keep-alive when the session has been idle for a third of its lifetime. Default: yes.</summary>
    public bool KeepsAlive { get; init; } = true;

    /// <summary>
    /// The retry timeout of a request. It also limits how long a command is queued while <see cref="Limits.SessionWindow"/>
    /// others are in flight. With 0, a command is queued without a timeout and sent only once. Not negative; default 1 min.
    /// </summary>
    public Duration RepeatFor { get; init; } = Duration.Seconds(60);

    /// <summary>The source of time. Default: the system's.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>The <see cref="RequestBudget"/> for the commands that are queued or in flight.</summary>
    internal long WaitingBytesMax { get; init; } = RequestMemory.RequestBytesMax;

    /// <summary>
    /// Returns the first invalid setting with its value and rule; <see langword="null"/> when all are valid.
    /// </summary>
    internal string? Validate()
    {
        if (Lifetime < OpenSessionRequest.LifetimeMin || Lifetime > OpenSessionRequest.LifetimeMax)
        {
            return $"Lifetime {Lifetime}: must be {OpenSessionRequest.LifetimeMin} to {OpenSessionRequest.LifetimeMax}";
        }

        return RepeatFor < Duration.Zero ? $"RepeatFor {RepeatFor}: must not be negative" : null;
    }
}
