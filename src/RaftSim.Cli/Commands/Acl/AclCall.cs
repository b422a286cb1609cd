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
    private static readonly (string End, string Advice)[] _advice =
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
    /// <param name="failure">The prefix of error messages.</param>
    /// <param name="body">The body, if any.</param>
    public Task SendAsync(HttpMethod method, string path, string failure, JsonObject? body = null) =>
        AdviseAsync(Client.AskAsync(method, "/v1/acl/" + path, body?.ToJsonString(), failure, Cancellation));

    /// <summary>Reads one token or policy. With a body, writes it and returns the result.</summary>
    public async Task<JsonObject> OneAsync(string path, string failure, JsonObject? body = null) =>
        await AskAsync(path, failure, body) as JsonObject ?? throw NotA("an object", failure);

    /// <summary>Reads a list of tokens or policies.</summary>
    public async Task<JsonObject[]> ListAsync(string path, string failure) =>
        await AskAsync(path, failure, null) is JsonArray items && items.All(static item => item is JsonObject)
            ? [.. items.Cast<JsonObject>()]
            : throw NotA("a list of objects", failure);

    private static async Task<T> AdviseAsync<T>(Task<T> request)
    {
        try
        {
            return await request;
        }
        catch (UsageException e) when (
            Array.Find(_advice, one => e.Message.EndsWith(one.End, StringComparison.Ordinal)).Advice is { } advice)
        {
            throw UsageException.Whole($"{e.Message}; {advice}");
        }
    }

    private UsageException NotA(string kind, string failure) =>
        UsageException.Whole($"{failure}the response from {Client.Address} is not {kind}");

    private Task<JsonNode> AskAsync(string path, string failure, JsonObject? body) => AdviseAsync(Client.AskJsonAsync(
        body is null ? HttpMethod.Get : HttpMethod.Put, "/v1/acl/" + path, body?.ToJsonString(), failure, Cancellation));
}
