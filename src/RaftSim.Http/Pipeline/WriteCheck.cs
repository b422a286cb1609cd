using Microsoft.AspNetCore.Http;
using RaftSim.Http.Access;
using RaftSim.Http.Go;

namespace RaftSim.Http;

/// <summary>Refuses a write with a part that its endpoint would ignore, because that would change its meaning.</summary>
/// <remarks>
/// Invariant: no write of RaftSim's own endpoints reaches the server before all of its names have been checked. The check changes
/// nothing and grants nothing, and a client without permission gets its denial instead.
/// </remarks>
internal static class WriteCheck
{
    private const string NoBody = "a request that takes no body";

    // Nomad's Go client can add all but the last to any write. Source: Nomad 2.1.1, api/api.go and command/agent/http.go.
    private static readonly string[] _common = ["region", "namespace", "idempotency_token", "wait", "pretty"];

    /// <summary>Returns the error for the first parameter that is malformed or unknown, or <see langword="null"/>.</summary>
    /// <param name="query">The query of the write.</param>
    /// <param name="own">The parameters of the endpoint, besides those of all writes.</param>
    public static string? FindParameterError(GoQuery query, params ReadOnlySpan<string> own)
    {
        if (query.FirstDropped is { } dropped)
        {
            return $"the parameter {UserText.Quote(dropped)} is malformed: separate parameters with &, and write ; as %3B and % "
                + "as %25";
        }

        foreach (string name in query.Names)
        {
            if (!own.Contains(name, StringComparer.Ordinal) && !_common.Contains(name, StringComparer.Ordinal))
            {
                return UnknownName.Describe("parameter", name, "the URL", [.. own, .. _common]);
            }
        }

        return null;
    }

    /// <summary>Returns the response to a client that is denied or has an unknown parameter, or <see langword="null"/>.</summary>
    /// <param name="request">The write.</param>
    /// <param name="own">The parameters of the endpoint, besides those of all writes.</param>
    public static ApiResult? Refusal(ApiRequest request, params ReadOnlySpan<string> own) =>
        request.Denial ?? BadRequest(FindParameterError(request.Query, own));

    /// <summary>Checks and serves a write that takes no body.</summary>
    /// <param name="request">The write.</param>
    /// <param name="bodies">Reads the body, if there is one.</param>
    /// <param name="own">The parameters of the endpoint, besides those of all writes.</param>
    /// <param name="write">Serves the write. It also denies a client without permission, in the order that Nomad has.</param>
    public static async Task<ApiResult> WithoutBodyAsync(
        ApiRequest request, BodyReader bodies, string[] own, Func<ApiRequest, Task<ApiResult>> write)
    {
        ApiResult? refusal = request.Denial is null
            ? Refusal(request, own) ?? await BodyRefusalAsync(request.Context, bodies).ConfigureAwait(false)
            : null;
        return refusal ?? await write(request).ConfigureAwait(false);
    }

    /// <summary>Returns the response to a body that gives a name a value, or <see langword="null"/>.</summary>
    public static async Task<ApiResult?> BodyRefusalAsync(HttpContext context, BodyReader bodies) =>
        BodyReader.CanHaveBody(context) ? await bodies.ReadAsync(context, RefusalOf).ConfigureAwait(false) : null;

    private static ApiResult? RefusalOf(Body body)
    {
        if (body.ReadError is { } readError)
        {
            return ApiResult.Error(readError.Status, readError.Reason);
        }

        // These follow a name in JSON, also if a shell has removed its quotes, and in a form.
        if (!body.Bytes.Span.ContainsAny((byte)':', (byte)'='))
        {
            return null;
        }

        string found = RawJson.TryFind(body.Bytes, out RawJson json, out _)
            && json.Members().FirstOrDefault() is { EscapedName.IsEmpty: false } member
            ? UnknownName.Describe("field", member.Name, NoBody, [])
            : $"a body in {NoBody}";
        return BadRequest($"{found}: put its parameters into the URL");
    }

    private static ApiResult? BadRequest(string? error) =>
        error is null ? null : ApiResult.Error(StatusCodes.Status400BadRequest, error);
}
