using System.Globalization;
using System.Net.Http.Headers;

namespace RaftSim.Client;

/// <summary>What came of a request: a response of any status, or none.</summary>
/// <param name="Status">The HTTP status, <see cref="NotSent"/> or <see cref="Lost"/>.</param>
/// <param name="Problem">The text of the error, in case the caller did not expect this status.</param>
/// <param name="Body">The body.</param>
/// <param name="Headers">The headers, if there was a response.</param>
internal sealed record ApiReply(int Status, string Problem, string Body = "", HttpResponseHeaders? Headers = null)
{
    /// <summary>There was no connection, so the server has done nothing.</summary>
    public const int NotSent = -1;

    /// <summary>The request may have arrived, but no response did.</summary>
    public const int Lost = 0;

    /// <summary>The server that has responded.</summary>
    public string Address { get; init; } = "";

    /// <summary>The timestamp at which the last attempt began.</summary>
    public long SentAt { get; init; }

    /// <summary>Whether an attempt to write may have been carried out although its answer is missing.</summary>
    public bool IsInDoubt { get; init; }

    /// <summary>Whether the body is the answer. The report on an unhealthy cluster has the status 429.</summary>
    public bool IsAnswer => Status is 200 || (Status is 429 && Says("\"Healthy\""));

    /// <summary>Whether the request was not carried out, and may succeed later or elsewhere.</summary>
    public bool IsPostponed => Status is NotSent or 408 || (Status is 429 && !IsAnswer) || (Status is 500 && Says(
        "No cluster leader", "Not ready to serve", "the query timed out", " is not running", "failed to get conn",
        "keyring has not been initialized"));

    /// <summary>
    /// Whether the same request may succeed later or elsewhere. The first two texts are RaftSim's, the others Nomad's.
    /// </summary>
    public bool IsPassing => IsPostponed || Status is Lost or > 501 || (Status is 500 && Says(
        "outcome unknown", "shutting down", "leadership", "not the leader", "EOF", "shutdown", "stream closed",
        "connection reset", "broken pipe", "timeout", "timed out"));

    /// <summary>The index of a read.</summary>
    public ulong Index => Number("X-Nomad-Index");

    /// <summary>Returns a header that is a number, or 0.</summary>
    public ulong Number(string name) => ulong.TryParse(Header(name), CultureInfo.InvariantCulture, out ulong number) ? number : 0;

    /// <summary>Returns a header, or an empty text.</summary>
    public string Header(string name) =>
        Headers is not null && Headers.TryGetValues(name, out IEnumerable<string>? values) ? values.First() : "";

    /// <summary>Whether the body contains one of some texts.</summary>
    public bool Says(params string[] texts) => Array.Exists(texts, text => Body.Contains(text, StringComparison.Ordinal));

    /// <summary>Returns the answer. Throws <see cref="ClusterException"/> for any other reply.</summary>
    /// <typeparam name="T">What the body describes.</typeparam>
    public T Read<T>(Func<JsonFields, T> read)
        where T : class
    {
        try
        {
            return IsAnswer ? read(JsonFields.Parse(Body)) : throw ToException();
        }
        catch (FormatException e)
        {
            throw new ClusterException(ClusterErrorKind.Refused, $"{Address} did not respond like a RaftSim server: {e.Message}");
        }
    }

    /// <summary>Returns the answer; <see langword="null"/> for any other reply.</summary>
    /// <typeparam name="T">What the body describes.</typeparam>
    public T? TryRead<T>(Func<JsonFields, T> read)
        where T : class
    {
        try
        {
            return IsAnswer ? Read(read) : null;
        }
        catch (ClusterException)
        {
            return null;
        }
    }

    /// <summary>Returns the error for a reply that the caller did not expect.</summary>
    public ClusterException ToException() => this switch
    {
        { IsInDoubt: true } =>
            new(ClusterErrorKind.OutcomeUnknown, (Says("outcome unknown") ? "" : "outcome unknown: ") + Problem),
        { IsPassing: true } => new(ClusterErrorKind.Unavailable, Problem),
        { Status: 401 or 403 } => new(ClusterErrorKind.Denied, Problem),
        _ => new(ClusterErrorKind.Refused, Problem.Replace("RPC Error:: 400,", "", StringComparison.Ordinal)),
    };
}
