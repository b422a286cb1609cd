using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using RaftSim.Http;
using static RaftSim.Variables.NomadForm;

namespace RaftSim.Variables;

/// <summary>Answers the reads. Each can wait for a change, and is woken only by a path that it shows.</summary>
internal static class VariableReads
{
    // A next_token is the namespace and the path of the next page's first variable.
    private const string TokenStart = Default + ".";

    /// <summary><c>GET /v1/var/PATH</c>.</summary>
    public static Task<IResult> ReadAsync(ApiCall call)
    {
        string space = NamespaceOf(call);
        byte[] path = Encoding.UTF8.GetBytes(call.Name);
        return call.ReadAsync(
            isAllowed: caller => caller.May(PathCapabilities.Read, space, call.Name),
            read: async caller =>
            {
                FoundVariables found = await QueryAsync(call, new ReadVariable(call.Name)).ConfigureAwait(false);
                return space is Default && found.Variables is [var variable]
                    ? (call.Json(ShownTo(caller, variable)), new LogIndex(variable.Modified.Index))
                    : (ApiCall.Error(StatusCodes.Status404NotFound, "variable not found"), new LogIndex(found.Index));
            },
            isRelevant: changed => space is Default && changed.Span.SequenceEqual(path));
    }

    /// <summary><c>GET /v1/vars</c>. Every caller may ask, and gets the variables that it may list.</summary>
    public static Task<IResult> ListAsync(ApiCall call)
    {
        if (call.Parameter("filter") is { Length: > 0 })
        {
            throw new FormatException("filter is not supported for variables: select them with prefix");
        }

        string prefix = call.Parameter("prefix") ?? "";
        string? from = NamespaceOf(call) is Default or "*" ? FirstPath(call.Parameter("next_token") ?? "") : null;
        ApiCaller? reader = null;
        return call.ReadAsync(
            isAllowed: static _ => true,
            read: caller => PageAsync(call, reader = caller, prefix, from),
            isRelevant: changed => from is not null && Encoding.UTF8.GetString(changed.Span) is var path
                && path.StartsWith(prefix, StringComparison.Ordinal) && reader!.May(PathCapabilities.List, Default, path));
    }

    // Returns null for a token that sorts after the whole namespace.
    private static string? FirstPath(string token) => token switch
    {
        _ when token.StartsWith(TokenStart, StringComparison.Ordinal) => token[TokenStart.Length..],
        _ => string.CompareOrdinal(token, TokenStart) < 0 ? "" : null,
    };

    private static async Task<(IResult Reply, LogIndex Index)> PageAsync(
        ApiCall call, ApiCaller caller, string prefix, string? from)
    {
        int perPage = int.TryParse(call.Parameter("per_page"), CultureInfo.InvariantCulture, out int given) ? given : 0;
        int size = perPage == 0 ? int.MaxValue : Math.Max(perPage, 0);

        // The state machine knows no rights. If it returns too few that the caller may list, a longer list replaces its answer,
        // so that a page always shows one moment.
        for (long limit = size + 1L; ; limit *= 8)
        {
            ListVariables query = new(prefix, from ?? "", from is null ? 0 : int.CreateSaturating(limit));
            FoundVariables found = await QueryAsync(call, query).ConfigureAwait(false);
            Variable[] listed = [.. found.Variables.Where(variable => caller.May(PathCapabilities.List, Default, variable.Path))];
            if (listed.Length > size || found.Variables.Count < limit)
            {
                call.Context.Response.Headers["X-Nomad-NextToken"] = listed.Length > size ? TokenStart + listed[size].Path : null;
                JsonArray page = [.. listed.Take(size).Select(variable => ShownTo(caller, variable))];
                return (call.Json(page), new LogIndex(found.Index));
            }
        }
    }

    private static JsonObject ShownTo(ApiCaller caller, Variable variable) =>
        JsonOf(caller.IsManagement ? variable : variable with { Lock = null });

    private static async Task<FoundVariables> QueryAsync(ApiCall call, VariableQuery query) => VariableJson.Serializer
        .Read<FoundVariables>(await call.QueryAsync(VariableJson.Serializer.ToBytes(query)).ConfigureAwait(false));
}
