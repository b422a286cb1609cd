namespace RaftSim.Client;

/// <summary>The retry policy of a request.</summary>
/// <param name="Attempt">The timeout of one attempt.</param>
/// <param name="Total">No attempt starts after this time, provided that every address has been tried.</param>
/// <param name="Count">The maximum number of retries after the first attempt.</param>
internal sealed record Retries(TimeSpan Attempt, TimeSpan Total, int Count = int.MaxValue)
{
    /// <summary>The default timeout of one attempt. It exceeds the server's own request timeout of 10 s.</summary>
    public static TimeSpan AnswerLimit => TimeSpan.FromSeconds(12);

    /// <summary>The minimum grace period for a request to complete after its timeout.</summary>
    public static TimeSpan GraceMin => TimeSpan.FromSeconds(1);

    /// <summary>A hard limit: nothing is sent or awaited after this time.</summary>
    public TimeSpan Cutoff { get; init; } = TimeSpan.MaxValue;

    /// <summary>The connection quota that the request uses.</summary>
    public RequestClass Class { get; init; }

    /// <summary>Selects the responses to retry; by default, transient failures.</summary>
    public Func<ApiReply, bool>? When { get; init; }

    /// <summary>Called when all addresses have failed, before the backoff.</summary>
    public Action<ApiReply>? Pausing { get; init; }

    /// <summary>
    /// The deadline of the last attempt. It includes a grace period after <see cref="Total"/>, because cancelling a write leaves
    /// its outcome unknown. A total timeout of zero means one full attempt per address.
    /// </summary>
    public TimeSpan Deadline =>
        Total > TimeSpan.Zero && Total < TimeSpan.MaxValue / 2 ? Shorter(Total + GraceAfter(Total), Cutoff) : Cutoff;

    /// <summary>Tries each address at most once, and never retries a write that may have been applied.</summary>
    public static Retries Once(TimeSpan attempt) =>
        new(attempt, TimeSpan.Zero) { When = static reply => reply is { IsPassing: true, IsInDoubt: false } };

    /// <summary>Returns the grace period for a response after a timeout.</summary>
    public static TimeSpan GraceAfter(TimeSpan timeout) => Shorter(Longer(timeout / 2, GraceMin), AnswerLimit);

    public static TimeSpan Shorter(TimeSpan one, TimeSpan other) => one < other ? one : other;

    public static TimeSpan Longer(TimeSpan one, TimeSpan other) => one > other ? one : other;
}
