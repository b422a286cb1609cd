using Spectre.Console;

namespace RaftSim.Cli.Output;

/// <summary>
/// Prints messages that begin with a verdict, <c>passed</c> or <c>FAILED</c>. On a terminal, the verdict is coloured.
/// </summary>
internal static class VerdictText
{
    private static readonly Style _passed = new(Color.Green, decoration: Decoration.Bold);
    private static readonly Style _failed = new(Color.Red, decoration: Decoration.Bold);

    /// <summary>Prints a line to standard output.</summary>
    public static void Print(Terminal terminal, string text) => Print(terminal.Display, terminal.Out, text);

    /// <summary>Prints a line to standard error.</summary>
    public static void PrintError(Terminal terminal, string text) => Print(terminal.ErrorDisplay, terminal.Error, text);

    private static void Print(IAnsiConsole? display, TextWriter output, string text)
    {
        int end = text.IndexOfAny([' ', ':']);
        if (display is not null && end > 0)
        {
            output.Flush();
            display.Write(new Text(text[..end], text.StartsWith("FAILED", StringComparison.Ordinal) ? _failed : _passed));
            text = text[end..];
        }

        output.WriteLine(text);
        output.Flush();
    }
}
