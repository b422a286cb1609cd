using RaftSim.Http.Go;

namespace RaftSim.Http;

/// <summary>Parses the query parameters common to all reads.</summary>
internal static class ReadOptions
{
    /// <summary>
    /// Parses the parameters that every read supports, in Nomad's order, so the first invalid one determines the error.
    /// <c>wait</c> and <c>index</c> must be valid even on endpoints without blocking queries.
    /// </summary>
    public static bool TryRead(GoQuery query, out bool isStale, out string error)
    {
        isStale = false;
        error = "";

        // "stale" without a value means true.
        if (query.First("stale") is { } stale)
        {
            isStale = true;
            if (stale.Length > 0 && !Strconv.TryParseBool(stale, out isStale))
            {
                error = "Expect `true` or `false` for `stale` query string parameter";
                return false;
            }
        }

        if (query.NonEmpty("per_page") is { } perPage && !Strconv.IsInt32(perPage))
        {
            error = "Expect a number for `per_page` query string parameter";
        }
        else if (query.NonEmpty("wait") is { } wait && !Duration.TryParse(wait, out _, out _))
        {
            error = "Invalid wait time";
        }
        else if (query.NonEmpty("index") is { } index && !Strconv.TryParseUint64(index, out _, out _))
        {
            error = "Invalid index";
        }

        return error.Length == 0;
    }

    /// <summary>Whether the query asks for indented JSON: <c>pretty</c> with any value except exactly <c>0</c>.</summary>
    public static bool IsPretty(GoQuery query) => query.First("pretty") is not (null or "0");
}
