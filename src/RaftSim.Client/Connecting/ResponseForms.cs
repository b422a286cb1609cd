using System.Text.Json;

namespace RaftSim.Client;

/// <summary>
/// The form of each endpoint's responses, as far as Nomad and all releases of RaftSim agree on it. A status proves nothing
/// alone, because a proxy sends its sign-in page with status 200, and has its own 404.
/// </summary>
internal static class ResponseForms
{
    /// <summary>Whether a response has the form that the endpoint gives. No response to an unlisted request has.</summary>
    /// <param name="method">The method of the request.</param>
    /// <param name="path">The path of the request, which may include a query string.</param>
    /// <param name="response">A response that claims success.</param>
    public static bool Matches(HttpMethod method, string path, ApiResponse response)
    {
        JsonFields json = response.Json;
        bool isEmpty = response is { Status: 200, Body: "" };
        bool isCas = path.Contains("?cas=", StringComparison.Ordinal);
        return (method.Method, path.Split('?')[0].Split('/')[1..]) switch
        {
            ("DELETE", ["v1", "var", ..]) => response is { Status: 204, Index: > 0 },
            _ when !response.HasResult => false,
            (_, ["v1", "var", ..]) => IsVariable(json),
            (_, ["v1", "vars"]) => json.IsListOf(IsVariable),

            ("DELETE", ["v1", "acl", ..]) or ("PUT", ["v1", "acl", "policy", _]) => isEmpty && response.Index > 0,
            (_, ["v1", "acl", "bootstrap"] or ["v1", "acl", "token", ..]) => IsToken(json),
            (_, ["v1", "acl", "tokens"]) => json.IsListOf(IsToken),
            (_, ["v1", "acl", "policies"] or ["v1", "acl", "policy", "self"]) => json.IsListOf(IsPolicy),
            (_, ["v1", "acl", "policy", _]) => IsPolicy(json),

            (_, ["v1", "operator", "raft", "configuration"]) => json["Servers"].IsListOf(IsObject),
            (_, ["v1", "operator", "raft", "transfer-leadership"]) => IsObject(json["To"]),
            (_, ["v1", "operator", "raft", "peer"]) or ("PUT", ["v1", "operator", "snapshot"]) =>
                isEmpty && HasServerHeader(response),
            (_, ["v1", "operator", "safe-to-stop"]) => IsBool(json["SafeToStop"]),
            ("PUT", ["v1", "operator", "autopilot", "configuration"]) => isCas ? IsBool(json) : json.Bool,
            (_, ["v1", "operator", "autopilot", "configuration"]) => json["LastContactThreshold"].Duration is not null,
            (_, ["v1", "operator", "autopilot", "health"]) => IsBool(json["Healthy"]) && json["Servers"].IsListOf(IsObject),
            (_, ["v1", "operator", "autopilot", "state"]) => IsBool(json["Healthy"]) && json["Servers"].Exists,
            (_, ["v1", "operator", "autopilot", "explain"]) => json["Servers"].IsListOf(IsObject) && IsString(json["Problem"]),

            (_, ["v1", "agent", "members"]) => json["Members"].IsListOf(IsObject),
            (_, ["v1", "agent", "self"]) => IsObject(json["config"]),
            (_, ["v1", "agent", "join"]) => json["num_joined"].Kind is JsonValueKind.Number,
            (_, ["v1", "agent", "leave" or "force-leave"]) => isEmpty && HasServerHeader(response),
            (_, ["v1", "status", "leader"]) => IsString(json),
            (_, ["v1", "status", "peers"]) => json.IsListOf(IsString),
            (_, ["v1", "metrics"]) => isEmpty || response.BodyContains("# HELP ", "# TYPE "),
            (_, ["ui", "lab"]) => json["Servers"].IsListOf(IsObject),
            _ => false,
        };
    }

    /// <summary>Whether a failure has the form of the cluster's errors, which are plain text, or JSON for a conflict.</summary>
    public static bool MatchesError(string path, ApiResponse response) => (response.Status, response.Body.TrimStart()) switch
    {
        // The request itself is at fault, whoever says so.
        (400 or 413 or 414 or 431, _) => true,
        (< 400, _) or (_, ['<', ..]) or (500, "" or ['{', ..]) => false,

        // A server without the endpoint sends this, but so do proxies without a route.
        (404, "") => !IsAboutVariables(path),
        (404, _) => response.BodyContains(ServerErrorText.NotFound),
        _ => true,
    };

    /// <summary>
    /// Whether a response is that of a stopping Nomad client agent. It drops the request without an error, and reports an empty
    /// result with the index 0. A real read can have that index, but then knows its leader.
    /// </summary>
    public static bool IsDropped(HttpMethod method, string path, ApiResponse response) =>
        (IsAboutVariables(path) || path.StartsWith("/v1/acl/", StringComparison.Ordinal))
        && (response.Status is 200 or 204 || (response.Status is 404 && method == HttpMethod.Get))
        && response.Header("X-Nomad-Index") is "0" && response.Header("X-Nomad-KnownLeader") is not "true";

    /// <summary>Whether a request is for a variable, or for the list of variables.</summary>
    public static bool IsAboutVariables(string path) => path.StartsWith("/v1/var", StringComparison.Ordinal);

    // Nomad and RaftSim send this header with every response, and it is all that some have. Only Nomad's Task API, which is a
    // Unix socket, does not.
    private static bool HasServerHeader(ApiResponse response) =>
        response.Headers?.Vary.Contains("Accept-Encoding", StringComparer.OrdinalIgnoreCase) is true
        || response.Address.StartsWith(ApiAddress.Unix, StringComparison.Ordinal);

    private static bool IsVariable(JsonFields json) => IsString(json["Path"]) && json["ModifyIndex"].Kind is JsonValueKind.Number;

    private static bool IsToken(JsonFields json) => IsString(json["AccessorID"]);

    private static bool IsPolicy(JsonFields json) => IsString(json["Name"]) && json["ModifyIndex"].Kind is JsonValueKind.Number;

    private static bool IsObject(JsonFields json) => json.Kind is JsonValueKind.Object;

    private static bool IsString(JsonFields json) => json.Kind is JsonValueKind.String;

    private static bool IsBool(JsonFields json) => json.Kind is JsonValueKind.True or JsonValueKind.False;
}
