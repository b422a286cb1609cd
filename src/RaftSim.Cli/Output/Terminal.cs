using System.Collections;
using System.Threading.Channels;
using RaftSim.Cli.Output;
using RaftSim.Cli.Processes;
using Spectre.Console;

namespace RaftSim.Cli;

/// <summary>Everything that a command uses from its process. Tests pass their own.</summary>
public sealed record Terminal
{
    /// <summary>The output for results.</summary>
    public required TextWriter Out { get; init; }

    /// <summary>The output for errors and the log.</summary>
    public required TextWriter Error { get; init; }

    /// <summary>The input for the user's answers.</summary>
    public TextReader In { get; init; } = TextReader.Null;

    /// <summary>The environment variables.</summary>
    public IReadOnlyDictionary<string, string> Environment { get; init; } =
        new Dictionary<string, string>(StringComparer.Ordinal);

    /// <summary>Returns an environment variable, or <see langword="null"/> if it is not set or empty.</summary>
    public string? Variable(string name) =>
        Environment.GetValueOrDefault(name) is { Length: > 0 } value ? value : null;

    /// <summary>The current folder; empty if it was deleted.</summary>
    public required string Folder { get; init; }

    /// <summary>
    /// The display for coloured tables. It is <see langword="null"/> if the output goes to a file or a program, which
    /// get plain lines.
    /// </summary>
    public IAnsiConsole? Display { get; init; }

    /// <summary>
    /// The display for progress. It is <see langword="null"/> if errors go to a file or a program, which get a line now
    /// and then instead.
    /// </summary>
    public IAnsiConsole? Screen { get; init; }

    /// <summary>
    /// Starts to read single keys. It is <see langword="null"/> if input or output is a file or a program.
    /// </summary>
    public Func<ChannelReader<char>>? Keys { get; init; }

    /// <summary>The source of time.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>
    /// Starts to catch Ctrl+C and SIGTERM: the first signal cancels the token instead of ending the process. Commands
    /// call this if they have work to finish before they end.
    /// </summary>
    public Func<CancellationToken> CatchInterruption { get; init; } = () => CancellationToken.None;

    /// <summary>
    /// Does the same for servers, and calls an action for each SIGHUP that does not end them. It is <see langword="null"/> if
    /// the program runs inside another one.
    /// </summary>
    internal Func<Action, CancellationToken>? CatchAndReload { get; init; }

    /// <summary>Whether the program has the process to itself, and does not run inside another one.</summary>
    internal bool IsOfProcess { get; private init; }

    /// <summary>Creates the terminal of this process.</summary>
    /// <param name="interruption">The signals of the process.</param>
    public static Terminal OfProcess(Interruption interruption)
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
            Out = Console.IsOutputRedirected ? Plain(Console.OpenStandardOutput()) : Console.Out,
            Error = Console.IsErrorRedirected ? Plain(Console.OpenStandardError()) : Console.Error,
            In = Console.IsInputRedirected ? new StreamReader(Console.OpenStandardInput()) : Console.In,
            Environment = System.Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
                .ToDictionary(static one => (string)one.Key, static one => (string?)one.Value ?? "", StringComparer.Ordinal),
            Folder = CurrentFolder(),
            CatchInterruption = interruption.Catch,
            CatchAndReload = interruption.CatchAndReload,
            IsOfProcess = true,
            Display = Console.IsOutputRedirected ? null : AnsiConsole.Console,
            Keys = Console.IsInputRedirected || Console.IsOutputRedirected ? null : Keyboard.Read,
            Screen = Console.IsErrorRedirected
                ? null
                : AnsiConsole.Create(new AnsiConsoleSettings { Out = new AnsiConsoleOutput(Console.Error) }),
        };
    }

    private static string CurrentFolder()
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

    // The console uses the encoding of the locale, but files and programs get UTF-8, which JSON requires. Their lines end alike
    // on all systems, as those of Nomad do.
    private static TextWriter Plain(Stream stream) =>
        TextWriter.Synchronized(new StreamWriter(stream) { AutoFlush = true, NewLine = "\n" });
}
