using System.CommandLine;
using RaftSim.Cli.Api;
using RaftSim.Http.Verdict;

namespace RaftSim.Cli.Commands.Status;

/// <summary><c>raftsim status</c>: shows a cluster's health, and what to do if something is wrong.</summary>
internal static class StatusCommand
{
    private const string ErrorPrefix = "Error reading the status: ";

    private static readonly Option<bool> _json = ApiOptions.Flag("json", "Prints one JSON object.");
    private static readonly Option<bool> _verbose = ApiOptions.Flag("verbose", "Lists every server, with its address and id.");
    private static readonly Option<string?> _timeout = ApiOptions.Value(
        "timeout", "TIME", "How long to wait for the server, and then for its leader. Default: 1m.");

    /// <summary>Creates the command.</summary>
    public static Command Create(Terminal terminal)
    {
        Command command = ApiOptions.AddTo(new Command(
            "status", "Shows the health of a running cluster, and what to do if something is wrong.\n\n"
                + "The exit code is 0 if the cluster is healthy, 1 if its status is not known, 2 if it is degraded, and 3 if it "
                + "has no leader. It is degraded if a server is not healthy, if a removed server is running, or if the cluster "
                + "has split in two. A cluster with one voter is also degraded if a copy of that voter's data directory is "
                + "running, or if a server in its --join or --peers refuses it.\n\n"
                + "Examples:\n"
                + "  raftsim status\n"
                + "  raftsim status -json -address=http://127.0.0.1:4656") { _json, _verbose, _timeout });
        command.SetAction((parsed, cancellation) => RunAsync(parsed, terminal, cancellation));
        return command;
    }

    private static async Task<int> RunAsync(ParseResult parsed, Terminal terminal, CancellationToken cancellation)
    {
        CommandTimeout timeout = CommandTimeout.Parse(parsed.GetValue(_timeout), OperatorClient.ResponseTimeout, terminal);
        using OperatorClient client = ApiOptions.Connect(parsed, terminal);
        ClusterStatus status;
        try
        {
            ClusterResponses responses = await ClusterReader.ReadAvailableAsync(client, timeout, ErrorPrefix, cancellation);
            if (responses.TimeoutProblem is { } problem)
            {
                terminal.Error.WriteLine($"warning: the status is incomplete, because {problem}{CommandTimeout.Hint}");
            }

            status = new(StatusFacts.Of(responses))
            {
                AddressOption = parsed.GetValue<string?>("--address") is { Length: > 0 } ? $" -address={client.Address}" : "",
            };
        }
        catch (UsageException e) when (parsed.GetValue(_json))
        {
            terminal.Out.WriteLine(StatusJson.OfFailure(CommandLine.FormatError(e.Message)));
            throw;
        }

        if (parsed.GetValue(_json))
        {
            terminal.Out.WriteLine(StatusJson.Of(status));
        }
        else
        {
            new StatusScreen(ApiOptions.ColourOutput(parsed, terminal), parsed.GetValue(_verbose)).Print(status);
        }

        return status.Verdict == StatusVerdict.Unknown
            ? throw UsageException.Verbatim(ErrorPrefix + status.UnknownReason)
            : (int)status.Verdict;
    }
}
