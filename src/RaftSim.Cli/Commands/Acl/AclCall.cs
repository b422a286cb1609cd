using System.CommandLine;
using System.Text.Json.Nodes;
using RaftSim.Cli.Api;

namespace RaftSim.Cli.Commands.Acl;

/// <summary>One run of a command of <c>raftsim acl</c>, and its requests.</summary>
/// <param name="Client">The client for the server.</param>
/// <param name="Parsed">The command line.</param>
/// <param name="Terminal">The terminal for the output.</param>
/// <param name="Cancellation">Cancels the requests.</param>
internal sealed record AclCall(OperatorClient Client, ParseResult Parsed, Terminal Terminal, CancellationToken Cancellation)
{
    // Nomad's messages for these two errors give no hint how to fix them.
    private static readonly (string End, string Advice)[] _hints =
    [
        ("(ACL support disabled)", "start the server with --acl"),
        ("(invalid acl token)", "the secret must be a UUID"),
    ];

    /// <summary>Whether the user wants JSON.</summary>
    public bool WantsJson => Parsed.GetValue<bool>("--json");

    /// <summary>Creates the option that <see cref="WantsJson"/> reads.</summary>
    public static Option<bool> JsonOption() => ApiOptions.Flag("json", "Prints JSON.");

    /// <summary>Sends a request whose response has no body.</summary>
    /// <param name="method">The method.</param>
    /// <param name="path">The path below <c>/v1/acl/</c>.</param>
    /// <param name="errorPrefix">The prefix of error messages.</param>
    /// <param name="body">The body, if any.</param>
    public Task SendAsync(HttpMethod method, string path, string errorPrefix, JsonObject? body = null) =>
        AddHintAsync(Client.RequestAsync(method, "/v1/acl/" + path, body?.ToJsonString(), errorPrefix, Cancellation));

    /// <summary>Reads one token or policy. With a body, writes it and returns the result.</summary>
    public async Task<JsonObject> ObjectAsync(string path, string errorPrefix, JsonObject? body = null) =>
        (await RequestAsync(path, errorPrefix, body)).AsObject();

    /// <summary>Reads a list of tokens or policies.</summary>
    public async Task<JsonObject[]> ListAsync(string path, string errorPrefix) =>
        [.. (await RequestAsync(path, errorPrefix, null)).AsArray().Cast<JsonObject>()];

    private static async Task<T> AddHintAsync<T>(Task<T> request)
    {
        try
        {
            return await request;
        }
        catch (UsageException e) when (
            Array.Find(_hints, one => e.Message.EndsWith(one.End, StringComparison.Ordinal)).Advice is { } hint)
        {
            throw UsageException.Verbatim($"{e.Message}; {hint}");
        }
    }

    private Task<JsonNode> RequestAsync(string path, string errorPrefix, JsonObject? body) =>
        AddHintAsync(Client.RequestJsonAsync(
        body is null ? HttpMethod.Get : HttpMethod.Put, "/v1/acl/" + path, body?.ToJsonString(), errorPrefix, Cancellation));
}
