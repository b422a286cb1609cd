using System.Collections;
using System.Threading.Channels;
using RaftSim.Cli.Output;
using RaftSim.Cli.Processes;
using Spectre.Console;

namespace RaftSim.Cli;

/// <summary>
/// A command's process environment: standard streams, variables, clock and signals. Tests substitute their own.
/// </summary>
public sealed record Terminal
{
    /// <summary>Standard output, for results.</summary>
    public required TextWriter Out { get; init; }

    /// <summary>Standard error, for errors and the log.</summary>
    public required TextWriter Error { get; init; }

    /// <summary>Standard input.</summary>
    public TextReader In { get; init; } = TextReader.Null;

    /// <summary>The environment variables.</summary>
    public IReadOnlyDictionary<string, string> Environment { get; init; } =
        new Dictionary<string, string>(StringComparer.Ordinal);

    /// <summary>Returns an environment variable, or <see langword="null"/> if it is not set or empty.</summary>
    public string? EnvVar(string name) =>
        Environment.GetValueOrDefault(name) is { Length: > 0 } value ? value : null;

    /// <summary>The current directory; empty if it was deleted.</summary>
    public required string CurrentDirectory { get; init; }

    /// <summary>
    /// The console for coloured tables; <see langword="null"/> if standard output is redirected, which gets plain lines.
    /// </summary>
    public IAnsiConsole? Display { get; init; }

    /// <summary>
    /// The console for progress; <see langword="null"/> if standard error is redirected, which gets periodic lines instead.
    /// </summary>
    public IAnsiConsole? ErrorDisplay { get; init; }

    /// <summary>Starts reading key presses; <see langword="null"/> if standard input or output is redirected.</summary>
    public Func<ChannelReader<char>>? ReadKeys { get; init; }

    /// <summary>
    /// Returns a number that changes whenever the process resumes after a suspension; <see langword="null"/> in the background.
    /// </summary>
    internal Func<int?> ForegroundPeriod { get; private init; } = static () => 0;

    /// <summary>The source of time.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>
    /// Installs handlers for Ctrl+C and SIGTERM: the first signal cancels the token instead of terminating the process. Used by
    /// commands that must finish work before they exit.
    /// </summary>
    public Func<CancellationToken> CatchInterruption { get; init; } = () => CancellationToken.None;

    /// <summary>
    /// Like <see cref="CatchInterruption"/>, but for servers: also invokes a callback for each SIGHUP that does not stop them.
    /// <see langword="null"/> if the CLI is hosted in another program.
    /// </summary>
    internal Func<Action, CancellationToken>? CatchAndReload { get; init; }

    /// <summary>Whether the CLI owns the process, as opposed to being hosted in another program.</summary>
    internal bool OwnsProcess { get; private init; }

    /// <summary>Creates the terminal of this process.</summary>
    /// <param name="interruption">The signals of the process.</param>
    public static Terminal ForProcess(InterruptHandler interruption)
    {
        if (!Console.IsOutputRedirected)
        {
            Console.SetOut(new HangUpWriter(Console.Out));
        }

        if (!Console.IsErrorRedirected)
        {
            Console.SetError(new HangUpWriter(Console.Error));
        }

        return new Terminal
        {
            Out = Console.IsOutputRedirected ? Utf8Writer(Console.OpenStandardOutput()) : Console.Out,
            Error = Console.IsErrorRedirected ? Utf8Writer(Console.OpenStandardError()) : Console.Error,
            In = Console.IsInputRedirected ? new StreamReader(Console.OpenStandardInput()) : Console.In,
            Environment = System.Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
                .ToDictionary(static one => (string)one.Key, static one => (string?)one.Value ?? "", StringComparer.Ordinal),
            CurrentDirectory = ReadCurrentDirectory(),
            CatchInterruption = interruption.Catch,
            CatchAndReload = interruption.CatchAndReload,
            OwnsProcess = true,
            Display = Console.IsOutputRedirected ? null : AnsiConsole.Console,
            ReadKeys = Console.IsInputRedirected || Console.IsOutputRedirected ? null : Keyboard.Read,
            ForegroundPeriod = JobControl.ForegroundPeriod,
            ErrorDisplay = Console.IsErrorRedirected
                ? null
                : AnsiConsole.Create(new AnsiConsoleSettings { Out = new AnsiConsoleOutput(Console.Error) }),
        };
    }

    private static string ReadCurrentDirectory()
    {
        try
        {
            return Directory.GetCurrentDirectory();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }

    // The console uses the locale's encoding, but redirected output gets UTF-8, which JSON requires. Lines end with LF on all
    // platforms, as in Nomad.
    private static TextWriter Utf8Writer(Stream stream) =>
        TextWriter.Synchronized(new StreamWriter(stream) { AutoFlush = true, NewLine = "\n" });
}
