using Microsoft.Extensions.Time.Testing;
using RaftSim.Cli;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Runs the program inside the test, with its output and a simulated Ctrl+C.</summary>
internal sealed class InProcess : IAsyncDisposable
{
    private readonly CancellationTokenSource _interruption = new();
    private readonly string _command;

    private InProcess(
        string directory,
        IReadOnlyDictionary<string, string>? environment,
        string[] args,
        Func<Terminal, Terminal>? with = null)
    {
        _command = $"raftsim {string.Join(' ', args)}";
        Out = new() { HasTimeLimit = !Computes(args) };
        Error = new() { HasTimeLimit = !Computes(args) };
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

    public static InProcess Start(string directory, params string[] args) =>
        new InProcess(directory, null, args).AddToReport();

    public static InProcess StartWith(string directory, IReadOnlyDictionary<string, string> environment, params string[] args) =>
        new InProcess(directory, environment, args).AddToReport();

    public static InProcess StartWith(string directory, Func<Terminal, Terminal> with, params string[] args) =>
        new InProcess(directory, null, args, with).AddToReport();

    /// <summary>Runs a command to its end. A wait may repeat it, so its output stays out of the test's report.</summary>
    public static async Task<(int Exit, string Out, string Error)> RunAsync(
        string directory, Func<Terminal, Terminal>? with, params string[] args)
    {
        await using InProcess run = new(directory, null, args, with);
        return (await run.EndAsync(), run.Out.Text, run.Error.Text);
    }

    /// <summary>Runs a command to its end, checks its exit code, and returns its output.</summary>
    public static async Task<(string Out, string Error)> EndAsync(
        int exit, string directory, Func<Terminal, Terminal>? with, params string[] args)
    {
        (int ended, string output, string error) = await RunAsync(directory, with, args);
        Assert.True(ended == exit, $"ended with {ended}: {error}");
        return (output, error);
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
    public Task<int> EndAsync() => Out.HasTimeLimit ? Exit.DefaultTimeout($"the end of {_command}") : Exit;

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

    private InProcess AddToReport()
    {
        Out.AddToReport(_command);
        Error.AddToReport("its errors");
        return this;
    }
}
