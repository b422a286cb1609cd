using System.CommandLine;
using RaftSim.Cli.Api;
using RaftSim.Cli.Output;
using RaftSim.Client;
using RaftSim.Server;

namespace RaftSim.Cli.Commands;

/// <summary>
/// <c>raftsim operator raft</c>: lists and removes servers of the Raft configuration, and transfers leadership. Its output
/// matches Nomad's commands.
/// </summary>
internal static class RaftPeerCommands
{
    private static readonly string[] _headers = ["Node", "ID", "Address", "State", "Voter", "RaftProtocol"];
    private static readonly Option<bool> _stale = ApiOptions.Flag("stale", "Reads the server's own copy, even without a leader.");
    private static readonly Option<string?> _id = ApiOptions.Value("peer-id", "ID", "The id of the server, in place of SERVER.");
    private static readonly Option<string?> _address = ApiOptions.Value("peer-address", "HOST:PORT",
        "The Raft address of the server, in place of SERVER.");

    private static readonly Argument<string?> _server = KnownServers.Argument(ArgumentArity.ZeroOrOne);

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
                + "The server stays out until you run 'raftsim server join', or start it with an empty data directory. "
                + "To remove a running server, use 'raftsim server leave'."
                + "\n\nExamples:\n"
                + "  raftsim operator raft remove-peer s3\n"
                + "  raftsim operator raft remove-peer -peer-id=e349749b-3303-3ddf-959c-b5885a0e1f6e")
        {
            _server, _id, _address,
        });
        remove.SetAction((parsed, cancellation) => RemoveAsync(parsed, terminal, cancellation));
        Command transfer = ApiOptions.AddTo(
            new Command("transfer-leadership", "Transfers leadership to another server.\n\nExample:\n  raftsim operator raft "
                + "transfer-leadership s2") { _server, _id, _address });
        transfer.SetAction((parsed, cancellation) => TransferAsync(parsed, terminal, cancellation));
        return new Command("raft", "Inspects and changes the Raft configuration.") { list, remove, transfer };
    }

    private static async Task<int> ListAsync(ParseResult parsed, Terminal terminal, CancellationToken cancellation)
    {
        using OperatorClient client = ApiOptions.Connect(parsed, terminal);
        RaftConfiguration raft = await client.ReadAsync(
            RaftConfiguration.Path + (parsed.GetValue(_stale) ? "?stale" : ""), RaftConfiguration.Read,
            "Failed to retrieve raft configuration: ", cancellation);
        string[][] rows =
        [
            .. raft.Servers.Zip(raft.Protocols, static (peer, protocol) => (string[])
                [
                    peer.Name, peer.Id, peer.Address, peer.IsLeader ? "leader" : "follower", peer.IsVoter ? "true" : "false",
                        protocol,
                ])
                .OrderBy(static row => row[0], StringComparer.Ordinal),
        ];
        TextTable.Print(ApiOptions.Output(parsed, terminal), _headers, rows);
        return 0;
    }

    private static async Task<int> RemoveAsync(ParseResult parsed, Terminal terminal, CancellationToken cancellation)
    {
        const string ErrorPrefix = "Error removing peer: ";
        string target = GetTarget(parsed, ErrorPrefix) ?? throw UsageException.Verbatim(ErrorPrefix + "Missing peer id required");
        using OperatorClient client = ApiOptions.Connect(parsed, terminal);
        bool isId = parsed.GetValue(_id) is not null;
        ServerLabel? server = null;
        if (!isId || !IsUuid(target))
        {
            ServerSelector choice =
                new(target, await KnownServers.InRaftAsync(client, ErrorPrefix, cancellation), toRemove: true);
            server = isId && choice.IsUnknown ? null : choice.Require(ErrorPrefix);
        }

        string id = server?.Id ?? target;
        await client.RequestAsync(HttpMethod.Delete, RaftConfiguration.PathOfPeer(id), null, ErrorPrefix, cancellation);
        terminal.Out.WriteOneLine($"Removed peer with id \"{id}\"{NameSuffix(id, target, server)}");
        return 0;
    }

    private static async Task<int> TransferAsync(ParseResult parsed, Terminal terminal, CancellationToken cancellation)
    {
        const string ErrorPrefix = "Error transferring leadership to peer: ";
        string target = GetTarget(parsed, ErrorPrefix)
            ?? throw UsageException.Verbatim(ErrorPrefix + "an address or id is required for the destination peer");
        using OperatorClient client = ApiOptions.Connect(parsed, terminal);
        bool isOption = parsed.GetValue(_server) is null;
        string idKind = parsed.GetValue(_id) is null ? "address" : "id";
        string value = target;
        ServerLabel? server = null;
        bool isWellFormed = idKind is "id" ? IsUuid(target) : target.Contains(':', StringComparison.Ordinal);
        if (!isOption || !isWellFormed)
        {
            ServerSelector choice = new(target, await KnownServers.InRaftAsync(client, ErrorPrefix, cancellation));
            server = isOption && choice.IsUnknown ? null : choice.Require(ErrorPrefix);
        }

        if (server is not null)
        {
            // Nomad refuses an id that is not a UUID.
            (idKind, value) = IsUuid(server.Id) ? ("id", server.Id) : ("address", server.Address);
        }

        await client.RequestAsync(
            HttpMethod.Put, $"/v1/operator/raft/transfer-leadership?{idKind}={Uri.EscapeDataString(value)}", null, ErrorPrefix,
            cancellation);
        terminal.Out.WriteOneLine($"Transferred leadership to peer with {idKind} \"{value}\"{NameSuffix(value, target, server)}");
        return 0;
    }

    // Nomad's options keep Nomad's behavior: a value that is well-formed for the option, or matches no server, is sent unchanged.
    private static string? GetTarget(ParseResult parsed, string errorPrefix) =>
        (parsed.GetValue(_server), parsed.GetValue(_id), parsed.GetValue(_address)) switch
        {
            (null, not null, not null) => throw UsageException.Verbatim(errorPrefix + "cannot give both an address and id"),
            (null, var id, var address) => id ?? address,
            (var server, null, null) => server,
            _ => throw UsageException.Verbatim(errorPrefix + "cannot give both SERVER and -peer-id or -peer-address"),
        };

    private static bool IsUuid(string target) => Guid.TryParseExact(target, "D", out _);

    private static string NameSuffix(string sent, string typed, ServerLabel? server) =>
        server is { Name.Length: > 0 } && !sent.Equals(typed, StringComparison.Ordinal) ? $" ({server.Name})" : "";
}
