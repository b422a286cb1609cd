using System.Diagnostics;
using RaftSim.Cli.Output;
using RaftSim.Cli.Processes;
using RaftSim.Client;

namespace RaftSim.Cli.Commands.Vars;

/// <summary>
/// <c>raftsim var lock</c>. The command gets SIGTERM when the lock is reported lost, and SIGKILL before the lock expires.
/// </summary>
internal static class VarLock
{
    /// <summary>The prefix of error messages.</summary>
    public const string ErrorPrefix = "Lock error: ";

    // The fraction of the TTL after which the command gets SIGKILL.
    private const double KillAtTtlFraction = 0.9;

    /// <summary>Runs the command under the lock, and returns its exit code.</summary>
    public static async Task<int> RunAsync(VarContext context)
    {
        Queue<string> command = new(context.Options.Arguments);
        VarData variable = context.Options.Input().TakeVariable(command);
        LockOptions lockOptions = command.Count > 0
            ? LockOptionsOf(context, variable)
            : throw new UsageException("var lock: needs a command after the path");
        ProcessStartInfo start = await CommandStartInfo.OfAsync([.. command], context.Options.Flag("shell"), context.Terminal);
        using ClusterClient client = context.Options.ClientFor(variable);
        context = context with { Client = client };
        await using LockedProcess child = new(context.Terminal);
        await child.CatchSignalsAsync();
        int exit = await RunLockedAsync(context, variable.Path!, lockOptions, child, start, string.Join(' ', command));
        child.ReraiseSignal(exit);
        return exit;
    }

    private static async Task<int> RunLockedAsync(
        VarContext context, string path, LockOptions lockOptions, LockedProcess child, ProcessStartInfo start, string commandLine)
    {
        try
        {
            TimeSpan wait = context.Options.Flag("early-return") ? TimeSpan.Zero : Timeout.InfiniteTimeSpan;
            await using VariableLock? held = await context.Client.TryLockAsync(path, wait, lockOptions, child.Interrupted);
            if (held is null)
            {
                return 0;
            }

            context.Options.LogVerbose($"Holding the lock; running: {commandLine}");
            int exit = await HoldAsync(held, child, start);
            context.Options.LogVerbose("Releasing the lock");
            return exit;
        }
        catch (OperationCanceledException) when (child.Interrupted.IsCancellationRequested)
        {
            return child.SignalExitCode;
        }
    }

    private static LockOptions LockOptionsOf(VarContext context, VarData variable)
    {
        VarOptions options = context.Options;
        LockOptions defaults = new();
        Duration ttl = options.DurationOf("ttl", variable.Lock?.TTL) ?? defaults.Ttl;
        string lockedMessage = $"\"{variable.Path}\" is locked; {(options.Flag("early-return") ? "nothing was run" : "waiting")}";
        bool reportsContention = context.Terminal.ErrorDisplay is not null || options.Flag("verbose");
        return new()
        {
            Ttl = ttl <= TimeSpan.FromDays(1)
                ? ttl.ToTimeSpan()
                : throw new UsageException($"-ttl \"{ttl}\": must be at most 24h"),
            Delay = options.DurationOf("delay", variable.Lock?.LockDelay)?.ToTimeSpan() ?? defaults.Delay,
            Items = variable.Items,
            IsLossLogged = false,
            Backoff =
                RetryPolicy.Min(options.DurationOf("backoff")?.ToTimeSpan() ?? ttl.ToTimeSpan() * 1.1, TimeSpan.FromSeconds(45)),
            RetriesMax = (int)(options.Number("max-retry", int.MaxValue) ?? int.MaxValue),
            OnContended = reportsContention ? () => context.Terminal.Error.WriteOneLine(lockedMessage) : null,
        };
    }

    private static async Task<int> HoldAsync(VariableLock held, LockedProcess child, ProcessStartInfo start)
    {
        try
        {
            return await child.RunAsync(start, RetryPolicy.ResponseTimeout).WaitAsync(held.Lost);
        }
        catch (OperationCanceledException) when (held.Lost.IsCancellationRequested)
        {
            await child.StopAsync(RetryPolicy.Min(held.Claim.Remaining(KillAtTtlFraction), RetryPolicy.ResponseTimeout));
            throw UsageException.Verbatim($"{ErrorPrefix}the command was stopped, because {held.LossReason}");
        }
    }
}
