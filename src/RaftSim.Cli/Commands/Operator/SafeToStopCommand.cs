using System.CommandLine;
using RaftSim.Cli.Api;
using RaftSim.Cli.Output;
using RaftSim.Client;
using RaftSim.Server;

namespace RaftSim.Cli.Commands;

/// <summary><c>raftsim operator safe-to-stop</c>.</summary>
internal static class SafeToStopCommand
{
    private const string Description = "Checks that the cluster keeps its quorum if these servers stop now.\n\n"
        + "Exits with 1 and gives the reason if it would not. Name all servers that you will stop together.\n\n"
        + "Examples:\n"
        + "  raftsim operator safe-to-stop s2\n"
        + "  raftsim operator safe-to-stop -wait 5m s1 s2";

    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>Creates the command.</summary>
    public static Command Create(Terminal terminal)
    {
        Command command = ApiOptions.AddTo(new("safe-to-stop", Description)
        {
            new Argument<string[]>("server")
            {
                Description = "The name, id or Raft address of a server, such as s3.",
                Arity = ArgumentArity.OneOrMore,
            },
            ApiOptions.Value("wait", "TIME", "Repeats the check until it passes, for at most this time."),
        });
        command.SetAction((parsed, cancellation) => RunAsync(parsed, terminal, cancellation));
        return command;
    }

    private static async Task<int> RunAsync(ParseResult parsed, Terminal terminal, CancellationToken cancellation)
    {
        TimeSpan wait = ParseWait(parsed.GetValue<string?>("--wait") ?? "0s");
        string[] servers = parsed.GetRequiredValue<string[]>("server");
        using OperatorClient client = ApiOptions.Connect(parsed, terminal);
        long startedAt = terminal.Time.GetTimestamp();
        StopVerdict verdict = await CheckAsync(client, servers, cancellation);
        while (!verdict.IsSafe && terminal.Time.GetElapsedTime(startedAt) < wait)
        {
            await Task.Delay(_pollInterval, terminal.Time, cancellation);
            verdict = await CheckAsync(client, servers, cancellation);
        }

        string line = PlainText.EscapeCell($"to stop {string.Join(", ", servers)}: {verdict.Reason}");
        if (!verdict.IsSafe)
        {
            throw UsageException.Verbatim($"Not safe {line}");
        }

        terminal.Out.WriteLine($"Safe {line}");
        return 0;
    }

    private static async Task<StopVerdict> CheckAsync(OperatorClient client, string[] servers, CancellationToken cancellation)
    {
        // During an upgrade, only some of the addresses have the endpoint.
        RetryPolicy policy = RetryPolicy.Once(TimeSpan.FromSeconds(15)) with
        {
            ShouldRetry = static response => response.IsTransient || response.Status is 404,
        };
        ApiResponse response =
            await client.Servers.SendAsync(HttpMethod.Get, StopCheck.PathFor(servers), null, policy, cancellation);
        return StopCheck.Read(response) ?? response switch
        {
            { Status: 500 } => new(false, response.Body),
            { IsTransient: true } => new(false, response.ErrorMessage),
            { Status: 200 or 404 } =>
                throw new UsageException($"{client.Address} does not have this check: ask a RaftSim server newer than 0.4.0"),
            _ => throw new UsageException(response.Status is 400 ? response.Body : response.ErrorMessage),
        };
    }

    private static TimeSpan ParseWait(string text) => Duration.TryParse(text, out Duration wait, out _) && wait >= Duration.Zero
        ? wait.ToTimeSpan()
        : throw new UsageException($"--wait \"{text}\": must be a duration such as 90s or 5m, and not negative");
}
