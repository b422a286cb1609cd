namespace RaftSim.Client;

/// <summary>How a request is repeated.</summary>
/// <param name="Attempt">The longest wait for one answer.</param>
/// <param name="Total">The time after which no attempt begins, once every address has had one.</param>
/// <param name="Count">The largest number of attempts after the first.</param>
internal sealed record Retries(TimeSpan Attempt, TimeSpan Total, int Count = int.MaxValue)
{
    /// <summary>A server gives up on a request after 10 s.</summary>
    public static TimeSpan AnswerLimit => TimeSpan.FromSeconds(12);

    /// <summary>Which replies cause another attempt, if not the passing failures.</summary>
    public Func<ApiReply, bool>? When { get; init; }

    /// <summary>Called when all addresses have failed, before they are tried again.</summary>
    public Action<ApiReply>? Pausing { get; init; }

    /// <summary>Tries each address at most once, and repeats no write that may have happened.</summary>
    public static Retries Once(TimeSpan attempt) =>
        new(attempt, TimeSpan.Zero) { When = static reply => reply is { IsPassing: true, IsInDoubt: false } };

    public static TimeSpan Shorter(TimeSpan one, TimeSpan other) => one < other ? one : other;
}
