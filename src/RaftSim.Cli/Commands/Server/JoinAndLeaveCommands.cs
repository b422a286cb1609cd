using System.CommandLine;
using System.Text.Json.Nodes;
using RaftSim.Cli.Api;
using RaftSim.Cli.Output;
using RaftSim.Server;

namespace RaftSim.Cli.Commands;

/// <summary>
/// <c>raftsim server join</c>, <c>force-leave</c> and <c>leave</c>. Their stdout matches Nomad's commands, except that
/// <c>leave</c> matches Consul's.
/// </summary>
internal static class JoinAndLeaveCommands
{
    private const string RejoinHint =
        "The server stays out until you run 'raftsim server join', or start it with an empty data directory.";

    private static readonly Argument<string[]> _addresses = new("address")
    {
        Description = "The Raft address of a server, HOST:PORT, or the name or id of one that 'server members' lists.",
        Arity = ArgumentArity.OneOrMore,
    };

    private static readonly Argument<string?> _node = KnownServers.Argument(ArgumentArity.ExactlyOne);

    private static readonly Option<bool> _prune =
        ApiOptions.Flag("prune", "Has no effect; accepted for compatibility with Nomad.");

    /// <summary>Creates the commands.</summary>
    public static IEnumerable<Command> Create(Terminal terminal)
    {
        Command join = ApiOptions.AddTo(new Command(
            "join", "Joins the server at --address and the servers at the given Raft addresses into one cluster.\n\n"
                + "Examples:\n  raftsim server join 127.0.0.1:4677") { _addresses });
        join.SetAction((parsed, cancellation) => JoinAsync(parsed, terminal, cancellation));
        Command forceLeave = ApiOptions.AddTo(new Command(
            "force-leave",
                "Removes a failed server from the cluster.\n\nExamples:\n  raftsim server force-leave s4") { _node, _prune });
        forceLeave.SetAction((parsed, cancellation) => ForceLeaveAsync(parsed, terminal, cancellation));
        Command leave = ApiOptions.AddTo(new Command(
            "leave", $"Makes the server at --address leave its cluster and stop.\n\n{RejoinHint}\n\n"
                + "Examples:\n  raftsim server leave --address http://127.0.0.1:4676"));
        leave.SetAction((parsed, cancellation) => LeaveAsync(parsed, terminal, cancellation));
        return [join, forceLeave, leave];
    }

    private static async Task<int> JoinAsync(ParseResult parsed, Terminal terminal, CancellationToken cancellation)
    {
        const string ErrorPrefix = "Error joining: ";
        using OperatorClient client = ApiOptions.Connect(parsed, terminal);
        string[] targets = parsed.GetValue(_addresses)!;
        var members =
            Array.TrueForAll(targets, HasPort) ? [] : await KnownServers.MembersAsync(client, ErrorPrefix, cancellation);
        string query = string.Join('&', targets.Select(target => "address=" + Uri.EscapeDataString(AddressOf(target))));
        JsonNode response =
            await client.RequestJsonAsync(HttpMethod.Put, "/v1/agent/join?" + query, null, ErrorPrefix, cancellation);
        string error = $"{response["error"]}";
        if (error.Length > 0)
        {
            throw UsageException.Verbatim(ErrorPrefix + error);
        }

        terminal.Out.WriteOneLine($"Joined {response["num_joined"]} servers successfully");
        string warning = $"{response["warning"]}";
        if (warning.Length > 0)
        {
            terminal.Error.WriteOneLine($"Warning: {warning}");
        }

        return 0;

        static bool HasPort(string target) => target.Contains(':', StringComparison.Ordinal);

        // As in Nomad, an argument that matches no member is treated as a host name.
        string AddressOf(string target)
        {
            ServerSelector choice = new(target, members.Select(KnownServers.LabelOf));
            return HasPort(target) || choice.IsUnknown
                ? target
                : members.First(member => KnownServers.LabelOf(member) == choice.Require(ErrorPrefix)).JoinAddress;
        }
    }

    private static async Task<int> ForceLeaveAsync(ParseResult parsed, Terminal terminal, CancellationToken cancellation)
    {
        string node = parsed.GetValue(_node)!;
        string errorPrefix = $"Error force-leaving server {node}: ";
        using OperatorClient client = ApiOptions.Connect(parsed, terminal);
        ServerLabel[] members =
            [.. (await KnownServers.MembersAsync(client, errorPrefix, cancellation)).Select(KnownServers.LabelOf)];
        ServerSelector choice = new(node, members);
        if (!choice.IsUnknown)
        {
            // Nomad knows only the member name.
            ServerLabel server = choice.Require(errorPrefix);
            node = new ServerSelector(server.Node, members).Server == server ? server.Node : server.Id;
        }

        await client.RequestAsync(
            HttpMethod.Put,
            $"/v1/agent/force-leave?node={Uri.EscapeDataString(node)}" + (parsed.GetValue(_prune) ? "&prune=1" : ""),
            null,
            errorPrefix,
            cancellation);

        // As in Nomad, this is not an error: a script may retry the command after the server was removed.
        if (choice.IsUnknown && members.Length > 0)
        {
            terminal.Error.WriteLine($"Warning: {CommandLine.FormatError(choice.Error)}");
        }

        return 0;
    }

    private static async Task<int> LeaveAsync(ParseResult parsed, Terminal terminal, CancellationToken cancellation)
    {
        using OperatorClient client = ApiOptions.ConnectToOne(parsed, terminal, "leaves");
        await client.RequestAsync(HttpMethod.Put, "/v1/agent/leave", null, "Error leaving: ", cancellation);
        terminal.Out.WriteLine("Graceful leave complete");
        terminal.Error.WriteLine(RejoinHint);
        return 0;
    }
}
