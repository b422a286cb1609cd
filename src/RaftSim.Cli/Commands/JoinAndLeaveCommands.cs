using System.CommandLine;
using System.Text.Json.Nodes;

namespace RaftSim.Cli.Commands;

/// <summary>
/// <c>raftsim server join</c>, <c>force-leave</c> and <c>leave</c>. Their texts are those of Nomad's commands, except
/// for the last one, which uses Consul's.
/// </summary>
internal static class JoinAndLeaveCommands
{
    private static readonly Argument<string[]> _addresses = new("address")
    {
        Description = "The Raft address of a server, HOST:PORT.",
        Arity = ArgumentArity.OneOrMore,
    };

    private static readonly Argument<string> _node = new("node")
    {
        Description = "The name of the server, such as s3 or s3.global.",
    };

    private static readonly Option<bool> _prune =
        ApiOptions.Flag("prune", "Has no effect; accepted for compatibility with Nomad.");

    /// <summary>Creates the commands.</summary>
    public static IEnumerable<Command> Create(Terminal terminal)
    {
        Command join = ApiOptions.AddTo(new Command(
            "join", "Joins the target server and the servers at the given addresses into one cluster.\n\nExamples:\n  raftsim "
                + "server join 127.0.0.1:4677") { _addresses });
        join.SetAction((parsed, cancellation) => JoinAsync(parsed, terminal, cancellation));
        Command force = ApiOptions.AddTo(new Command(
            "force-leave",
                "Removes a failed server from the cluster.\n\nExamples:\n  raftsim server force-leave s4") { _node, _prune });
        force.SetAction((parsed, cancellation) => ForceLeaveAsync(parsed, terminal, cancellation));
        Command leave = ApiOptions.AddTo(new Command(
            "leave", "Makes the target server leave its cluster permanently and stop.\n\nExamples:\n  raftsim server leave "
                + "--address http://127.0.0.1:4676"));
        leave.SetAction((parsed, cancellation) => LeaveAsync(parsed, terminal, cancellation));
        return [join, force, leave];
    }

    private static async Task<int> JoinAsync(ParseResult parsed, Terminal terminal, CancellationToken cancellation)
    {
        const string Failure = "Error joining: ";
        string query = string.Join('&', parsed.GetValue(_addresses)!.Select(static address =>
            "address=" + Uri.EscapeDataString(address)));
        using OperatorClient client = ApiOptions.Connect(parsed, terminal);
        JsonObject reply = await client.AskObjectAsync(HttpMethod.Put, "/v1/agent/join?" + query, Failure, cancellation);
        string error = $"{reply["error"]}";
        if (error.Length > 0)
        {
            throw UsageException.Whole(Failure + error);
        }

        terminal.Out.WriteLine($"Joined {reply["num_joined"]} servers successfully");
        string warning = $"{reply["warning"]}";
        if (warning.Length > 0)
        {
            terminal.Error.WriteLine($"Warning: {warning}");
        }

        return 0;
    }

    private static async Task<int> ForceLeaveAsync(ParseResult parsed, Terminal terminal, CancellationToken cancellation)
    {
        string node = parsed.GetValue(_node)!;
        using OperatorClient client = ApiOptions.Connect(parsed, terminal);
        await client.AskAsync(
            HttpMethod.Put,
            $"/v1/agent/force-leave?node={Uri.EscapeDataString(node)}" + (parsed.GetValue(_prune) ? "&prune=1" : ""),
            null,
            $"Error force-leaving server {node}: ",
            cancellation);
        return 0;
    }

    private static async Task<int> LeaveAsync(ParseResult parsed, Terminal terminal, CancellationToken cancellation)
    {
        using OperatorClient client = ApiOptions.Connect(parsed, terminal);
        await client.AskAsync(HttpMethod.Put, "/v1/agent/leave", null, "Error leaving: ", cancellation);
        terminal.Out.WriteLine("Graceful leave complete");
        return 0;
    }
}
