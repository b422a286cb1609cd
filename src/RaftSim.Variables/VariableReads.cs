using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using RaftSim.Http;
using static RaftSim.Variables.NomadFormat;

namespace RaftSim.Variables;

/// <summary>
/// Serves the read endpoints. Each supports blocking queries, which only a change to a path in its result wakes.
/// </summary>
internal static class VariableReads
{
    // A next_token is the namespace and the path of the next page's first variable.
    private const string TokenPrefix = Default + ".";

    /// <summary><c>GET /v1/var/PATH</c>.</summary>
    public static Task<IResult> ReadAsync(ApiCall call)
    {
        string ns = NamespaceOf(call);
        byte[] path = Encoding.UTF8.GetBytes(call.Name);
        return call.ReadAsync(
            isAllowed: client => ns is not Default || client.May(PathCapabilities.Read, ns, call.Name),
            read: async client =>
            {
                byte[] query = ns is Default ? RenderedQuery.Read(path, client.IsManagement) : throw UnknownNamespace(ns);
                var (index, _, body) = RenderedQuery.Parse(await call.QueryAsync(query).ConfigureAwait(false));
                return body.IsEmpty
                    ? (ApiCall.Error(StatusCodes.Status404NotFound, "variable not found"), index)
                    : (call.WrittenJson(body), index);
            },
            relevantEvent: path);
    }

    /// <summary><c>GET /v1/vars</c>. Any client may call it, and gets the variables that it may list.</summary>
    public static Task<IResult> ListAsync(ApiCall call)
    {
        if (call.Parameter("filter") is { Length: > 0 })
        {
            throw new FormatException("filter is not supported for variables: select them with prefix");
        }

        string prefix = call.Parameter("prefix") ?? "";
        string ns = NamespaceOf(call);
        string? from = FirstPath(call.Parameter("next_token") ?? "");
        ApiCaller? reader = null;
        return call.ReadAsync(
            isAllowed: static _ => true,
            read: client =>
            {
                reader = client;
                return ns is Default or "*" ? PageAsync(call, client, prefix, from) : throw UnknownNamespace(ns);
            },
            eventPrefix: Encoding.UTF8.GetBytes(prefix),
            isRelevant: changed =>
                from is not null && reader!.May(PathCapabilities.List, Default, Encoding.UTF8.GetString(changed.Span)));
    }

    // Returns null for a token that sorts after the whole namespace.
    private static string? FirstPath(string token) => token switch
    {
        _ when token.StartsWith(TokenPrefix, StringComparison.Ordinal) => token[TokenPrefix.Length..],
        _ => string.CompareOrdinal(token, TokenPrefix) < 0 ? "" : null,
    };

    private static async Task<(IResult Reply, LogIndex Index)> PageAsync(
        ApiCall call, ApiCaller client, string prefix, string? from)
    {
        int perPage = int.TryParse(call.Parameter("per_page"), CultureInfo.InvariantCulture, out int parsed) ? parsed : 0;
        int size = perPage == 0 ? int.MaxValue : Math.Max(perPage, 0);
        ListRule[]? rules = from is null ? [] : RulesOf(client, prefix);
        ListReader reader = new(call, rules);
        ListVariables query = new(prefix, from ?? "", Math.Min(size, RenderedQuery.PageLengthMax));

        // If the rules do not fit into the query, it only gets the index.
        byte[] page = RenderedQuery.Page(query with { Rules = reader.SendsRules ? rules : [] }, client.IsManagement);
        var (index, next, body) = RenderedQuery.Parse(await call.QueryAsync(page).ConfigureAwait(false));
        if (!reader.SendsRules || (size > RenderedQuery.PageLengthMax && next is not null))
        {
            return (call.JsonInParts(ChunksAsync(call, client, reader, query, size)), index);
        }

        SetNext(call, next);
        return (call.WrittenJson(body), index);
    }

    private static ListRule[]? RulesOf(ApiCaller client, string prefix) =>
        ListFilter.Below(prefix, client.RulesFor(PathCapabilities.List, Default));

    // Each chunk is consistent on its own. The header has the first chunk's index, so a blocking query from there misses no
    // change.
    private static async IAsyncEnumerable<IEnumerable<JsonNode>> ChunksAsync(
        ApiCall call, ApiCaller client, ListReader reader, ListVariables query, int size)
    {
        int length = Math.Min(size, ListReader.ChunkMax);
        query = query with { Limit = length + 1 };
        FoundVariables found = await reader.ReadAsync(query).ConfigureAwait(false);
        Variable? end = found.Variables.ElementAtOrDefault(size);
        bool endsInLaterChunk = size is > ListReader.ChunkMax and < int.MaxValue && found.Variables.Count > length;
        if (endsInLaterChunk)
        {
            FoundVariables afterPage = await reader.ReadAsync(query with { Skip = size, Limit = 1 }).ConfigureAwait(false);
            end = afterPage.Variables.ElementAtOrDefault(0);
        }

        call.SetIndex(new(Math.Max(found.Index, 1)));
        SetNext(call, end?.Path);
        while (true)
        {
            yield return found.Variables.Take(length).TakeWhile(IsOnPage).Select(variable => JsonFor(client, variable));
            if (found.Variables.ElementAtOrDefault(length) is not { } next || !IsOnPage(next))
            {
                yield break;
            }

            found = await reader.ReadAsync(query with { From = next.Path }).ConfigureAwait(false);
        }

        bool IsOnPage(Variable variable) => end is null || string.CompareOrdinal(variable.Path, end.Path) < 0;
    }

    private static void SetNext(ApiCall call, string? next) =>
        call.Context.Response.Headers["X-Nomad-NextToken"] = next is null ? null : TokenPrefix + next;

    private static JsonNode JsonFor(ApiCaller client, Variable variable) =>
        JsonNode.Parse(JsonOf(client.IsManagement ? variable : variable with { Lock = null }).Span)!;
}
