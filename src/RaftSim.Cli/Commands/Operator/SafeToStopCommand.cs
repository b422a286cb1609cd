using System.CommandLine;
using System.Security.Cryptography;
using RaftSim.Cli.Api;
using RaftSim.Cli.Output;
using RaftSim.Client;
using RaftSim.Server;

namespace RaftSim.Cli.Commands;

/// <summary><c>raftsim operator safe-to-stop</c>.</summary>
internal static class SafeToStopCommand
{
    private const string Description = "Checks that writes continue if these servers stop now.\n\n"
        + "Exits with 1 and gives the reason if they would not, unless the stop makes nothing worse. Name all servers that you "
        + "will stop together.\n\n"
        + "Examples:\n"
        + "  raftsim operator safe-to-stop s2\n"
        + "  raftsim operator safe-to-stop -wait 5m s1 s2";

    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(350);

    // When waiting seems futile, a new server may still be starting.
    private static readonly TimeSpan _futileWaitMax = TimeSpan.FromSeconds(10);

    // A hook runs within its supervisor's time limit, and need not hold a server that hangs.
    private static readonly TimeSpan _hookResponseTimeout = TimeSpan.FromSeconds(15);

    // On an overloaded machine, an election takes several timeouts.
    private static readonly TimeSpan _leaderWaitMax = TimeSpan.FromSeconds(60);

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
            ApiOptions.Value(
                "wait", "TIME",
                "Repeats the check until it passes, for at most this time. Gives up after 10 s if only more servers can help."),
            ApiOptions.Flag(
                "pre-stop",
                "For a supervisor's stop hook: reserves the server, so that hooks that check at the same time cannot all pass. "
                + "Set --address to the server that will stop. --wait then gives up if that server has not responded for 10 s, "
                + "or has had no leader for 60 s."),
        });
        command.SetAction((parsed, cancellation) => RunAsync(parsed, terminal, cancellation));
        return command;
    }

    private static async Task<int> RunAsync(ParseResult parsed, Terminal terminal, CancellationToken cancellation)
    {
        TimeSpan wait = ParseWait(parsed.GetValue<string?>("--wait") ?? "0s");
        string[] servers = parsed.GetRequiredValue<string[]>("server");
        using OperatorClient client = ApiOptions.Connect(parsed, terminal);
        StopVerdict verdict =
            await WaitAsync(client, servers, parsed.GetValue<bool>("--pre-stop"), wait, terminal.Time, cancellation);
        string names = string.Join(", ", servers);
        if (!verdict.AllowsStop)
        {
            throw UsageException.Verbatim(PlainText.EscapeCell($"Not safe to stop {names}: {verdict.Reason}"));
        }

        string summary = verdict.Kind switch
        {
            StopVerdictKind.Safe => $"Safe to stop {names}",
            StopVerdictKind.Warning => $"Warning: writes may fail without {names}",
            _ => $"Stopping {names} makes nothing worse",
        };
        terminal.Out.WriteOneLine($"{summary}: {verdict.Reason}");
        return 0;
    }

    private static async Task<StopVerdict> WaitAsync(
        OperatorClient client, string[] servers, bool isHook, TimeSpan wait, TimeProvider time, CancellationToken cancellation)
    {
        string path = SafeToStopEndpoint.PathFor(servers) + (isHook ? "&reserve" : "");
        bool isLeaderless = false;
        RetryPolicy policy = RetryPolicy.Once(isHook ? _hookResponseTimeout : OperatorClient.ResponseTimeout) with
        {
            ShouldRetry = response =>
            {
                isLeaderless |= response.BodyContains(ErrorPrefix.NoLeader);
                return response.IsTransient;
            },
        };
        long startedAt = time.GetTimestamp();
        long futileSince = startedAt;
        long verdictAt = startedAt;
        while (true)
        {
            isLeaderless = false;
            ApiResponse? timedOut = isHook ? null : await client.Servers.ChooseServerAsync(policy.AttemptTimeout, cancellation);
            ApiResponse response = timedOut ?? await client.Servers.SendAsync(HttpMethod.Get, path, null, policy, cancellation);
            StopVerdict? received = SafeToStopEndpoint.Read(response);
            StopVerdict verdict = received ?? StopVerdict.NotYet(DescribeTransientFailure(client, response));

            // A server that hangs or stays without a leader helps no write, and its restart may be the repair.
            bool isFutile = verdict.Kind == StopVerdictKind.TooFewServers || (isHook && received is null && !isLeaderless);
            futileSince = isFutile ? futileSince : time.GetTimestamp();
            verdictAt = received is null ? verdictAt : time.GetTimestamp();
            bool isOver = time.GetElapsedTime(startedAt) >= wait || time.GetElapsedTime(futileSince) >= _futileWaitMax
                || (isHook && time.GetElapsedTime(verdictAt) >= _leaderWaitMax);
            if (verdict.AllowsStop || isOver)
            {
                return verdict;
            }

            // The jitter separates hooks whose reservations have conflicted.
            TimeSpan jitter = TimeSpan.FromMilliseconds(RandomNumberGenerator.GetInt32(_pollInterval.Milliseconds));
            await Task.Delay(_pollInterval + jitter, time, cancellation);
        }
    }

    private static string DescribeTransientFailure(OperatorClient client, ApiResponse response) => response switch
    {
        { Status: 500 } => response.Body,
        { IsTransient: true } => response.ErrorMessage,
        { Status: 404 } => throw new UsageException($"{client.Address} does not have this check: ask a RaftSim server"),
        _ => throw new UsageException(response.Status is 400 ? response.Body : response.ErrorMessage),
    };

    private static TimeSpan ParseWait(string text) => Duration.TryParse(text, out Duration wait, out _) && wait >= Duration.Zero
        ? wait.ToTimeSpan()
        : throw new UsageException($"--wait \"{text}\": must be a duration such as 90s or 5m, and not negative");
}
