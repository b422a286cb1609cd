using System.CommandLine;
using System.Text.Json.Nodes;
using RaftSim.Cli.Output;

namespace RaftSim.Cli.Commands;

/// <summary>
/// <c>raftsim operator raft</c>: lists and removes servers of the Raft configuration. Its texts are those of Nomad's
/// commands.
/// </summary>
internal static class RaftPeerCommands
{
    private static readonly string[] _titles = ["Node", "ID", "Address", "State", "Voter", "RaftProtocol"];
    private static readonly Option<bool> _stale = ApiOptions.Flag("stale", "Reads the server's own copy, even without a leader.");
    private static readonly Option<string?> _id = ApiOptions.Value("peer-id", "ID", "The id of the server.");
    private static readonly Option<string?> _address = ApiOptions.Value("peer-address", "HOST:PORT",
        "The Raft address of the server.");

    /// <summary>Creates the commands.</summary>
    public static Command Create(Terminal terminal)
    {
        Command list = ApiOptions.AddTo(new Command(
            "list-peers", "Lists the servers of the Raft configuration.\n\n"
                + "Examples:\n"
                + "  raftsim operator raft list-peers\n"
                + "  raftsim operator raft list-peers -stale -address=http://127.0.0.1:4656") { _stale });
        list.SetAction((parsed, cancellation) => ListAsync(parsed, terminal, cancellation));
        Command remove = ApiOptions.AddTo(new Command(
            "remove-peer", "Removes a server from the Raft configuration.\n\n"
                + "Example:\n"
                + "  raftsim operator raft remove-peer -peer-id=e349749b-3303-3ddf-959c-b5885a0e1f6e") { _id });
        remove.SetAction((parsed, cancellation) => RemoveAsync(parsed, terminal, cancellation));
        Command transfer = ApiOptions.AddTo(
            new Command("transfer-leadership", "Transfers leadership to another server.\n\nExample:\n  raftsim operator raft "
                + "transfer-leadership -peer-address=127.0.0.1:4657") { _id, _address });
        transfer.SetAction((parsed, cancellation) => TransferAsync(parsed, terminal, cancellation));
        return new Command("raft", "Inspects and changes the Raft configuration.") { list, remove, transfer };
    }

    private static async Task<int> ListAsync(ParseResult parsed, Terminal terminal, CancellationToken cancellation)
    {
        using OperatorClient client = ApiOptions.Connect(parsed, terminal);
        string path = "/v1/operator/raft/configuration" + (parsed.GetValue(_stale) ? "?stale" : "");
        JsonObject reply = await client.AskObjectAsync(
            HttpMethod.Get, path, "Failed to retrieve raft configuration: ", cancellation, "Servers");
        string[][] rows =
        [
            .. reply["Servers"]!.AsArray().Select(server => (string[])
                [
                    $"{server!["Node"]}", $"{server["ID"]}", $"{server["Address"]}",
                    $"{server["Leader"]}" is "true" ? "leader" : "follower", $"{server["Voter"]}", $"{server["RaftProtocol"]}",
                ])
                .OrderBy(static row => row[0], StringComparer.Ordinal),
        ];
        TextTable.Print(ApiOptions.Show(parsed, terminal), _titles, rows);
        return 0;
    }

    private static async Task<int> RemoveAsync(ParseResult parsed, Terminal terminal, CancellationToken cancellation)
    {
        const string Failure = "Error removing peer: ";
        string id = parsed.GetValue(_id) ?? throw UsageException.Whole(Failure + "Missing peer id required");
        using OperatorClient client = ApiOptions.Connect(parsed, terminal);
        await client.AskAsync(
            HttpMethod.Delete, "/v1/operator/raft/peer?id=" + Uri.EscapeDataString(id), null, Failure, cancellation);
        terminal.Out.WriteLine($"Removed peer with id \"{id}\"");
        return 0;
    }

    private static async Task<int> TransferAsync(ParseResult parsed, Terminal terminal, CancellationToken cancellation)
    {
        const string Failure = "Error transferring leadership to peer: ";
        string? id = parsed.GetValue(_id);
        string? address = parsed.GetValue(_address);
        if ((id is null) == (address is null))
        {
            throw UsageException.Whole(Failure + (id is null
                ? "an address or id is required for the destination peer"
                : "cannot give both an address and id"));
        }

        (string what, string value) = id is null ? ("address", address!) : ("id", id);
        using OperatorClient client = ApiOptions.Connect(parsed, terminal);
        await client.AskAsync(
            HttpMethod.Put, $"/v1/operator/raft/transfer-leadership?{what}={Uri.EscapeDataString(value)}", null, Failure,
            cancellation);
        terminal.Out.WriteLine($"Transferred leadership to peer with {what} \"{value}\"");
        return 0;
    }
}
