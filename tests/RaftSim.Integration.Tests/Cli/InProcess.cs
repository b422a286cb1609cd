using Microsoft.Extensions.Time.Testing;
using RaftSim.Cli;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Runs the program inside the test, with its output and a simulated Ctrl+C.</summary>
internal sealed class InProcess : IAsyncDisposable
{
    private readonly CancellationTokenSource _interruption = new();
    private readonly TimeSpan _limit;

    private InProcess(
        string directory,
        IReadOnlyDictionary<string, string>? environment,
        string[] args,
        Func<Terminal, Terminal>? with = null)
    {
        _limit = Computes(args) ? Timeout.InfiniteTimeSpan : Wait.Timeout;
        Out = new() { Limit = _limit };
        Error = new() { Limit = _limit };
        Terminal terminal = new()
        {
            Out = Out,
            Error = Error,
            CurrentDirectory = directory,
            Time = Computes(args) && !args.Any(static arg => arg.Contains("-from", StringComparison.Ordinal))
                ? new FakeTimeProvider(TimeProvider.System.GetUtcNow())
                : RunningTime.Clock,
            CatchInterruption = () => _interruption.Token,
            Environment = environment ?? new Dictionary<string, string>(StringComparer.Ordinal),
        };
        terminal = with?.Invoke(terminal) ?? terminal;
        Exit = Task.Run(async () =>
        {
            try
            {
                return await CommandLine.RunAsync(args, terminal);
            }
            finally
            {
                Out.Complete();
                Error.Complete();
            }
        });
    }

    public OutputLines Out { get; }

    public OutputLines Error { get; }

    /// <summary>The exit code.</summary>
    public Task<int> Exit { get; }

    public static InProcess Start(string directory, params string[] args) => new(directory, null, args);

    public static InProcess StartWith(string directory, IReadOnlyDictionary<string, string> environment, params string[] args) =>
        new(directory, environment, args);

    public static InProcess StartWith(string directory, Func<Terminal, Terminal> with, params string[] args) =>
        new(directory, null, args, with);

    /// <summary>Runs a command to its end, checks its exit code, and returns its output.</summary>
    public static async Task<(string Out, string Error)> EndAsync(
        int exit, string directory, Func<Terminal, Terminal>? with, params string[] args)
    {
        await using InProcess run = new(directory, null, args, with);
        int ended = await run.EndAsync();
        Assert.True(ended == exit, $"ended with {ended}: {run.Error.Text}");
        return (run.Out.Text, run.Error.Text);
    }

    /// <summary>Runs a command that must fail, and returns the only line of its error output.</summary>
    public static async Task<string> FailAsync(
        string directory, IReadOnlyDictionary<string, string>? environment, params string[] args)
    {
        await using InProcess run = new(directory, environment, args);
        Assert.Equal(1, await run.EndAsync());
        string line = run.Error.Text;
        Assert.Equal(line.Length - 1, line.IndexOf('\n', StringComparison.Ordinal));
        return line.TrimEnd('\n');
    }

    /// <summary>Waits until the command ends, and returns the exit code.</summary>
    public Task<int> EndAsync() => Exit.WaitAsync(_limit);

    /// <summary>Simulates Ctrl+C, and returns the exit code.</summary>
    public async Task<int> InterruptAsync()
    {
        await _interruption.CancelAsync();
        return await EndAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await InterruptAsync();
        _interruption.Dispose();
        await Out.DisposeAsync();
        await Error.DisposeAsync();
    }

    // How long these take depends on the machine alone. So they have no time limit, and their clock stands still, which keeps
    // lines of progress out of their output.
    private static bool Computes(string[] args) => args is ["simulate" or "what-if" or "storage", ..];
}
