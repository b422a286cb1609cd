using System.Globalization;
using System.Net.Http.Headers;

namespace RaftSim.Client;

/// <summary>The outcome of a request: an HTTP response with any status, or a transport failure.</summary>
/// <param name="Status">The HTTP status, <see cref="NotSent"/> or <see cref="NoResponse"/>.</param>
/// <param name="Problem">What went wrong, if the caller did not expect this status.</param>
/// <param name="Body">The body.</param>
/// <param name="Headers">The headers, if there was a response.</param>
internal sealed record ApiResponse(int Status, string Problem, string Body = "", HttpResponseHeaders? Headers = null)
{
    /// <summary>No connection was established, so the request was not executed.</summary>
    public const int NotSent = -1;

    /// <summary>The request may have arrived, but no response did.</summary>
    public const int NoResponse = 0;

    /// <summary>A suffix for <see cref="Problem"/> that says how to try another server; empty if that would not help.</summary>
    public string Hint { get; init; } = "";

    /// <summary>The error message to use if the caller did not expect this status.</summary>
    public string ErrorMessage => Problem + Hint;

    /// <summary>Whether the TLS handshake failed.</summary>
    public bool IsTlsFailure { get; init; }

    /// <summary>The server that has responded.</summary>
    public string Address { get; init; } = "";

    /// <summary>The timestamp at which the last attempt began.</summary>
    public long SentAt { get; init; }

    /// <summary>Whether a write attempt may have been applied without being acknowledged.</summary>
    public bool IsOutcomeUnknown { get; init; }

    /// <summary>Whether the body holds the requested result. A negative health or stop check has status 429.</summary>
    public bool HasResult => Status is 200 || (Status is 429 && BodyContains("\"Healthy\"", "\"SafeToStop\""));

    /// <summary>Whether the request was definitely not executed, and may succeed later or on another server.</summary>
    public bool IsSafeToRetry => Status is NotSent or 408 || (Status is 429 && !HasResult)
        || (Status is 500 && BodyContains(ServerErrorText.NotExecuted));

    /// <summary>Whether the failure is transient: a retry may succeed later or on another server.</summary>
    public bool IsTransient => IsSafeToRetry || Status is NoResponse or > 501
        || (Status is 500 && BodyContains(ServerErrorText.Interrupted));

    /// <summary>The index of a read.</summary>
    public ulong Index => NumberHeader("X-Nomad-Index");

    /// <summary>Returns a header that is a number, or 0.</summary>
    public ulong NumberHeader(string name) =>
        ulong.TryParse(Header(name), CultureInfo.InvariantCulture, out ulong number) ? number : 0;

    /// <summary>Returns a header, or an empty string.</summary>
    public string Header(string name) =>
        Headers is not null && Headers.TryGetValues(name, out IEnumerable<string>? values) ? values.First() : "";

    /// <summary>Whether the body contains any of the fragments.</summary>
    public bool BodyContains(params string[] fragments) =>
        Array.Exists(fragments, fragment => Body.Contains(fragment, StringComparison.Ordinal));

    /// <summary>Parses the result. Throws <see cref="ClusterException"/> for any other response.</summary>
    /// <typeparam name="T">What the body describes.</typeparam>
    public T Read<T>(Func<JsonFields, T> read)
        where T : class
    {
        try
        {
            return HasResult ? read(JsonFields.Parse(Body)) : throw ToException();
        }
        catch (FormatException e)
        {
            throw new ClusterException(ClusterErrorKind.Refused, $"{Address} did not respond like a RaftSim server: {e.Message}");
        }
    }

    /// <summary>Parses the result; <see langword="null"/> for any other response.</summary>
    /// <typeparam name="T">What the body describes.</typeparam>
    public T? TryRead<T>(Func<JsonFields, T> read)
        where T : class
    {
        try
        {
            return HasResult ? Read(read) : null;
        }
        catch (ClusterException)
        {
            return null;
        }
    }

    /// <summary>Returns the exception for a response that the caller did not expect.</summary>
    public ClusterException ToException() => this switch
    {
        { IsOutcomeUnknown: true } => new(
            ClusterErrorKind.OutcomeUnknown,
            (BodyContains(ServerErrorText.OutcomeUnknown) ? "" : "outcome unknown: ") + ErrorMessage),
        { IsTransient: true } => new(ClusterErrorKind.Unavailable, ErrorMessage),
        { Status: 401 or 403 } => new(ClusterErrorKind.Denied, ErrorMessage),
        _ => new(ClusterErrorKind.Refused, ErrorMessage.Replace(ServerErrorText.BadRequestPrefix, "", StringComparison.Ordinal)),
    };
}
