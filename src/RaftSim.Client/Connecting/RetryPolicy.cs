namespace RaftSim.Client;

/// <summary>The retry policy of a request.</summary>
/// <param name="AttemptTimeout">The timeout of one attempt.</param>
/// <param name="TotalTimeout">No attempt starts after this time, provided that every address has been tried.</param>
/// <param name="RetriesMax">The maximum number of retries after the first attempt.</param>
internal sealed record RetryPolicy(TimeSpan AttemptTimeout, TimeSpan TotalTimeout, int RetriesMax = int.MaxValue)
{
    /// <summary>The default timeout of one attempt. It exceeds the server's own request timeout of 10 s.</summary>
    public static TimeSpan ResponseTimeout => TimeSpan.FromSeconds(12);

    /// <summary>The minimum grace period for a request to complete after its timeout.</summary>
    public static TimeSpan GraceMin => TimeSpan.FromSeconds(1);

    /// <summary>A hard limit: nothing is sent or awaited after this time.</summary>
    public TimeSpan HardLimit { get; init; } = TimeSpan.MaxValue;

    /// <summary>The connection quota that the request uses.</summary>
    public RequestClass Class { get; init; }

    /// <summary>Selects the responses to retry; by default, transient failures.</summary>
    public Func<ApiResponse, bool>? ShouldRetry { get; init; }

    /// <summary>Called when all addresses have failed, before the backoff.</summary>
    public Action<ApiResponse>? OnBackoff { get; init; }

    /// <summary>
    /// The deadline of the last attempt. It includes a grace period after <see cref="TotalTimeout"/>, because cancelling a write
    /// leaves its outcome unknown. A total timeout of zero means one full attempt per address.
    /// </summary>
    public TimeSpan Deadline => TotalTimeout > TimeSpan.Zero && TotalTimeout < TimeSpan.MaxValue / 2
        ? Min(TotalTimeout + GraceAfter(TotalTimeout), HardLimit)
        : HardLimit;

    /// <summary>Tries each address at most once, and never retries a write that may have been applied.</summary>
    public static RetryPolicy Once(TimeSpan attemptTimeout) => new RetryPolicy(attemptTimeout, TimeSpan.Zero).AtMostOnce();

    /// <summary>Returns the grace period for a response after a timeout.</summary>
    public static TimeSpan GraceAfter(TimeSpan timeout) => Min(Max(timeout / 2, GraceMin), ResponseTimeout);

    public static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;

    public static TimeSpan Max(TimeSpan one, TimeSpan other) => one > other ? one : other;

    /// <summary>
    /// Returns the policy for a write without check-and-set. An attempt whose outcome is unknown may still be applied, even after
    /// the caller's next write, so no retry may report a success.
    /// </summary>
    public RetryPolicy AtMostOnce() =>
        this with { ShouldRetry = static response => response is { IsTransient: true, IsOutcomeUnknown: false } };
}
