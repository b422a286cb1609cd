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
    public static void Print(Terminal terminal, bool hasPassed, string text) =>
        Print(terminal.Display, terminal.Out, hasPassed ? _passed : _failed, text);

    /// <summary>Prints a failure to standard error.</summary>
    public static void PrintError(Terminal terminal, string text) => Print(terminal.ErrorDisplay, terminal.Error, _failed, text);

    private static void Print(IAnsiConsole? display, TextWriter output, Style style, string text)
    {
        int end = text.IndexOfAny([' ', ':']);
        if (display is not null && end > 0)
        {
            output.Flush();
            display.Write(new Text(text[..end], style));
            text = text[end..];
        }

        output.WriteLine(text);
        output.Flush();
    }
}
