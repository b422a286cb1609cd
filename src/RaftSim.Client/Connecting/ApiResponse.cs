using System.Globalization;
using System.Net.Http.Headers;

namespace RaftSim.Client;

/// <summary>The outcome of a request: an HTTP response with any status, or a transport failure.</summary>
/// <param name="Status">The HTTP status, <see cref="NotSent"/>, <see cref="NoResponse"/> or <see cref="Unrecognized"/>.</param>
/// <param name="Problem">What went wrong, if the caller did not expect this status.</param>
/// <param name="Body">The body.</param>
/// <param name="Headers">The headers, if there was a response.</param>
internal sealed record ApiResponse(int Status, string Problem, string Body = "", HttpResponseHeaders? Headers = null)
{
    /// <summary>The response claims success, but has none of the <see cref="ResponseForms"/>.</summary>
    public const int Unrecognized = -2;

    /// <summary>No connection was established, so the request was not executed.</summary>
    public const int NotSent = -1;

    /// <summary>The request may have arrived, but no response did.</summary>
    public const int NoResponse = 0;

    /// <summary>A suffix for <see cref="Problem"/> that says how to try another server; empty if that would not help.</summary>
    public string Hint { get; init; } = "";

    /// <summary>The error message to use if the caller did not expect this status.</summary>
    public string ErrorMessage => Problem + Hint;

    /// <summary>Like <see cref="ErrorMessage"/>, but it says so if the outcome of a write is unknown.</summary>
    public string OutcomeMessage => IsOutcomeUnknown
        ? $"{(Problem.Contains(ServerErrorText.OutcomeUnknown, StringComparison.Ordinal) ? "" : "outcome unknown: ")}{Problem}; "
            + "check the current state before you repeat the write"
        : ErrorMessage;

    /// <summary>The parsed body of a result or a conflict; otherwise, or if it is not JSON, a missing element.</summary>
    public JsonFields Json { get; } = Status is 200 or 409 or 429 && Body.Length > 0 ? JsonFields.Parse(Body) : JsonFields.None;

    /// <summary>Whether the request's timeout elapsed without a response.</summary>
    public bool IsTimeout { get; init; }

    /// <summary>Whether the TLS handshake failed.</summary>
    public bool IsTlsFailure { get; init; }

    /// <summary>Whether the response has none of the <see cref="ResponseForms"/>, so that it is not the cluster's.</summary>
    public bool IsForeign { get; init; }

    /// <summary>Whether <see cref="Outages"/> makes the failure transient, whatever its status and text.</summary>
    public bool IsOutage { get; init; }

    /// <summary>Whether the cluster, and not a proxy, has denied the token a permission.</summary>
    public bool IsDenied => Status is 403 && !IsForeign;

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
        || (Status is 401 or 403 && IsOutage)
        || (Status is 500 or 503 && BodyContains(ServerErrorText.NotExecuted) && !BodyContains(ServerErrorText.OutcomeUnknown));

    /// <summary>Whether the request must wait for an upgrade. That may take days, so the caller decides when to retry.</summary>
    public bool AwaitsUpgrade => Status is 503 && BodyContains(ServerErrorText.AwaitsUpgrade);

    /// <summary>Whether the failure is transient: a retry may succeed soon or on another server.</summary>
    public bool IsTransient => !AwaitsUpgrade
        && (IsSafeToRetry || IsOutage || Status is NoResponse or > 501
            || (Status is 500 && BodyContains(ServerErrorText.Interrupted)));

    /// <summary>Whether the response leaves open if the request was executed.</summary>
    public bool IsInconclusive => Status is Unrecognized || (IsTransient && !IsSafeToRetry);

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
        where T : class => HasResult ? read(Json) : throw ToException();

    /// <summary>Parses the result; <see langword="null"/> for any other response.</summary>
    /// <typeparam name="T">What the body describes.</typeparam>
    public T? TryRead<T>(Func<JsonFields, T> read)
        where T : class => HasResult ? read(Json) : null;

    /// <summary>Describes the conflict of a check-and-set whose earlier attempt may have caused it.</summary>
    public ApiResponse AsConflictOfRetry() => this with { Problem = "an attempt got no response, and the retry hit a conflict" };

    /// <summary>Returns the exception for a response that the caller did not expect.</summary>
    public ClusterException ToException() => this switch
    {
        { IsOutcomeUnknown: true } => new(ClusterErrorKind.OutcomeUnknown, OutcomeMessage),
        { Status: 401 or 403 } => new(ClusterErrorKind.Denied, ErrorMessage),
        { IsTransient: true } or { AwaitsUpgrade: true } => new(ClusterErrorKind.Unavailable, ErrorMessage),
        _ => new(ClusterErrorKind.Refused, ErrorMessage.Replace(ServerErrorText.BadRequestPrefix, "", StringComparison.Ordinal)),
    };
}
