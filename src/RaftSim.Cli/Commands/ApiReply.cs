using System.Net.Http.Headers;

namespace RaftSim.Cli.Commands;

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

    /// <summary>Returns a header, or an empty text.</summary>
    public string Header(string name) =>
        Headers is not null && Headers.TryGetValues(name, out IEnumerable<string>? values) ? values.First() : "";
}
