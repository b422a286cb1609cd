using System.Diagnostics;
using RaftSim.Cli.Processes;
using RaftSim.Client;

namespace RaftSim.Cli.Commands.Vars;

/// <summary>
/// <c>raftsim var lock</c>. The command gets SIGTERM when the lock is reported lost, and SIGKILL before the lock expires.
/// </summary>
internal static class VarLock
{
    /// <summary>The prefix of error messages.</summary>
    public const string Failure = "Lock error: ";

    // The fraction of the TTL after which the command gets SIGKILL.
    private const double KillAt = 0.9;

    /// <summary>Runs the command under the lock, and returns its exit code.</summary>
    public static async Task<int> RunAsync(VarRun run)
    {
        Queue<string> command = new(run.Options.Arguments);
        VarData given = run.Options.Input().TakeVariable(command);
        LockOptions terms = command.Count > 0
            ? TermsOf(run, given)
            : throw new UsageException("var lock: needs a command after the path");
        ProcessStartInfo start = await CommandStart.OfAsync([.. command], run.Options.Flag("shell"), run.Terminal);
        await using LockedProcess child = new(run.Terminal);
        await child.CatchSignalsAsync();
        int exit = await RunLockedAsync(run, given.Path!, terms, child, start, string.Join(' ', command));
        child.DieLikeCommand(exit);
        return exit;
    }

    private static async Task<int> RunLockedAsync(
        VarRun run, string path, LockOptions terms, LockedProcess child, ProcessStartInfo start, string commandLine)
    {
        try
        {
            TimeSpan wait = run.Options.Flag("early-return") ? TimeSpan.Zero : Timeout.InfiniteTimeSpan;
            await using VariableLock? held = await run.Client.TryLockAsync(path, wait, terms, child.Interrupted);
            if (held is null)
            {
                return 0;
            }

            run.Options.Explain($"Holding the lock; running: {commandLine}");
            int exit = await HoldAsync(held, child, start);
            run.Options.Explain("Releasing the lock");
            return exit;
        }
        catch (OperationCanceledException) when (child.Interrupted.IsCancellationRequested)
        {
            return child.InterruptedCode;
        }
    }

    private static LockOptions TermsOf(VarRun run, VarData given)
    {
        (VarOptions options, LockOptions usual) = (run.Options, new());
        Duration ttl = options.Span("ttl", given.Lock?.TTL) ?? usual.Ttl;
        string taken = $"\"{given.Path}\" is locked; {(options.Flag("early-return") ? "nothing was run" : "waiting")}";
        return new()
        {
            Ttl = ttl <= TimeSpan.FromDays(1)
                ? ttl.ToTimeSpan()
                : throw new UsageException($"-ttl \"{ttl}\": must be at most 24h"),
            Delay = options.Span("delay", given.Lock?.LockDelay)?.ToTimeSpan() ?? usual.Delay,
            Items = given.Items,
            Namespace = given.Namespace,
            IsLossLogged = false,
            Backoff = Retries.Shorter(options.Span("backoff")?.ToTimeSpan() ?? ttl.ToTimeSpan() * 1.1, TimeSpan.FromSeconds(45)),
            RetriesMax = (int)(options.Number("max-retry", int.MaxValue) ?? int.MaxValue),
            Taken = run.Terminal.Screen is not null || options.Flag("verbose") ? () => run.Terminal.Error.WriteLine(taken) : null,
        };
    }

    private static async Task<int> HoldAsync(VariableLock held, LockedProcess child, ProcessStartInfo start)
    {
        try
        {
            return await child.RunAsync(start).WaitAsync(held.Lost);
        }
        catch (OperationCanceledException) when (held.Lost.IsCancellationRequested)
        {
            await child.StopAsync(Retries.Shorter(held.Claim.Left(KillAt), Retries.AnswerLimit));
            throw UsageException.Whole($"{Failure}the command was stopped, because {held.LossReason}");
        }
    }
}
