namespace RaftSim.Client;

/// <summary>The retry policy of a request.</summary>
/// <param name="Attempt">The longest wait for one response.</param>
/// <param name="Total">The time after which no attempt begins, once every address has had one.</param>
/// <param name="Count">The largest number of attempts after the first.</param>
internal sealed record Retries(TimeSpan Attempt, TimeSpan Total, int Count = int.MaxValue)
{
    /// <summary>A server gives up on a request after 10 s.</summary>
    public static TimeSpan AnswerLimit => TimeSpan.FromSeconds(12);

    /// <summary>The least time that a request gets to complete after its timeout.</summary>
    public static TimeSpan GraceMin => TimeSpan.FromSeconds(1);

    /// <summary>A hard limit: nothing is sent or awaited after this time.</summary>
    public TimeSpan Cutoff { get; init; } = TimeSpan.MaxValue;

    /// <summary>The connections that the request may use.</summary>
    public RequestClass Class { get; init; }

    /// <summary>Which responses cause another attempt, if not the transient failures.</summary>
    public Func<ApiReply, bool>? When { get; init; }

    /// <summary>Called when all addresses have failed, before they are tried again.</summary>
    public Action<ApiReply>? Pausing { get; init; }

    /// <summary>
    /// When the last attempt ends. It gets a grace period after <see cref="Total"/>, because cancelling a write leaves its
    /// outcome unknown. A total of zero means one whole attempt for each address.
    /// </summary>
    public TimeSpan Deadline =>
        Total > TimeSpan.Zero && Total < TimeSpan.MaxValue / 2 ? Shorter(Total + GraceAfter(Total), Cutoff) : Cutoff;

    /// <summary>Tries each address at most once, and retries no write that may have happened.</summary>
    public static Retries Once(TimeSpan attempt) =>
        new(attempt, TimeSpan.Zero) { When = static reply => reply is { IsPassing: true, IsInDoubt: false } };

    /// <summary>Returns how long a response is still awaited after a timeout.</summary>
    public static TimeSpan GraceAfter(TimeSpan timeout) => Shorter(Longer(timeout / 2, GraceMin), AnswerLimit);

    public static TimeSpan Shorter(TimeSpan one, TimeSpan other) => one < other ? one : other;

    public static TimeSpan Longer(TimeSpan one, TimeSpan other) => one > other ? one : other;
}
