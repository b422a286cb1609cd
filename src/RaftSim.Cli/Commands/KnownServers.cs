using System.CommandLine;
using System.Text.Json.Nodes;
using RaftSim.Server;

namespace RaftSim.Cli.Commands;

/// <summary>
/// Reads what the servers of a running cluster can be called, for a <see cref="ServerChoice"/>. The command line searches
/// itself, so names also work with Nomad and with older servers.
/// </summary>
internal static class KnownServers
{
    /// <summary>Creates an argument that names a server.</summary>
    public static Argument<string?> Argument(ArgumentArity arity) =>
        new("server") { Description = "The name, id or Raft address of a server, such as s3.", Arity = arity };

    /// <summary>Returns the servers of the Raft configuration.</summary>
    public static async Task<IEnumerable<ServerLabel>> InRaftAsync(
        OperatorClient client, string failure, CancellationToken cancellation)
    {
        JsonObject reply = await client.AskObjectAsync(
            HttpMethod.Get, "/v1/operator/raft/configuration", failure, cancellation, "Servers");
        return reply["Servers"]!.AsArray()
            .Select(static server => new ServerLabel($"{server!["ID"]}", $"{server["Node"]}", $"{server["Address"]}"));
    }

    /// <summary>
    /// Returns the members, each with the address at which others join it. Returns none if the token may not list them.
    /// </summary>
    public static async Task<IReadOnlyList<(ServerLabel Label, string Join)>> MembersAsync(
        OperatorClient client, string failure, CancellationToken cancellation)
    {
        JsonObject? reply = (await client.PeekAsync("/v1/agent/members", failure, cancellation)).Body;
        return
        [
            .. (reply?["Members"] as JsonArray ?? []).OfType<JsonObject>()
                .Select(static member => (LabelOf(member), Combine($"{member["Addr"]}", $"{member["Port"]}"))),
        ];
    }

    /// <summary>Returns what a member can be called.</summary>
    public static ServerLabel LabelOf(JsonNode member)
    {
        JsonObject tags = member["Tags"] as JsonObject ?? [];
        string address = Combine($"{tags["rpc_addr"] ?? member["Addr"]}", $"{tags["port"]}");
        return new($"{tags["id"]}", $"{member["Name"]}", address, $"{tags["region"]}");
    }

    /// <summary>Returns the chosen server, or fails with the line that lists the servers.</summary>
    public static ServerLabel Require(this ServerChoice choice, string failure) =>
        choice.Server ?? throw UsageException.Whole(failure + choice.Problem);

    private static string Combine(string host, string port) =>
        host.Contains(':', StringComparison.Ordinal) ? $"[{host}]:{port}" : $"{host}:{port}";
}
