using System.Globalization;
using System.Text;
using Spectre.Console;
using Spectre.Console.Rendering;

namespace RaftSim.Cli.Output;

/// <summary>
/// Keeps text from users and servers from acting on a terminal. Control characters, and those that reverse the direction of
/// writing, appear as <c>\u001b</c>. In JSON that form means the same as the character.
/// </summary>
internal static class PlainText
{
    /// <summary>Returns a terminal with the same outputs, to which only text can be written.</summary>
    public static Terminal Guard(Terminal terminal)
    {
        terminal.Display?.Pipeline.Attach(new Hook());
        terminal.Screen?.Pipeline.Attach(new Hook());
        return terminal with { Out = new Writer(terminal.Out), Error = new Writer(terminal.Error) };
    }

    /// <summary>Returns the output behind a guarded one, for data that a file or a program must get exactly.</summary>
    public static TextWriter Unguard(TextWriter guarded) => ((Writer)guarded).Inner;

    /// <summary>Returns a display that writes colours to a guarded output, whether that is a terminal or not.</summary>
    public static IAnsiConsole Colour(TextWriter guarded)
    {
        IAnsiConsole display = AnsiConsole.Create(new AnsiConsoleSettings
        {
            Ansi = AnsiSupport.Yes,
            ColorSystem = ColorSystemSupport.Standard,
            Enrichment = new ProfileEnrichment { UseDefaultEnrichers = false },
            Out = new AnsiConsoleOutput(((Writer)guarded).Inner),
        });

        // A file or a program has no width at which lines must break.
        display.Profile.Width = short.MaxValue;
        display.Pipeline.Attach(new Hook());
        return display;
    }

    /// <summary>Returns a text that stays within its line, such as a cell of a table.</summary>
    public static string Cell(string text) => Escape(text, keepsLines: false);

    private static bool IsActive(char letter) =>
        char.IsControl(letter) || letter is (>= '\u2028' and <= '\u202e') or (>= '\u2066' and <= '\u2069');

    private static string Escape(string text, bool keepsLines)
    {
        if (!text.AsSpan().ContainsAnyExceptInRange(' ', '~'))
        {
            return text;
        }

        StringBuilder plain = new(text.Length);
        for (int i = 0; i < text.Length; i++)
        {
            bool isKept = !IsActive(text[i]) || (keepsLines && text.AsSpan(i) is ['\n' or '\t', ..] or ['\r', '\n', ..]);
            _ = isKept ? plain.Append(text[i]) : plain.Append(CultureInfo.InvariantCulture, $"\\u{(int)text[i]:x4}");
        }

        return plain.ToString();
    }

    private sealed class Writer(TextWriter inner) : TextSink(inner)
    {
        public override void Write(string? value) => Inner.Write(Escape(value ?? "", keepsLines: true));

        public override void WriteLine(string? value) => Inner.WriteLine(Escape(value ?? "", keepsLines: true));

        public override void Flush() => Inner.Flush();

        public override Task FlushAsync() => Inner.FlushAsync();
    }

    // A display marks its own control sequences as such.
    private sealed class Hook : IRenderHook
    {
        public IEnumerable<IRenderable> Process(RenderOptions options, IEnumerable<IRenderable> renderables) =>
            renderables.Select(static renderable => new Guarded(renderable));
    }

    private sealed class Guarded(IRenderable inner) : IRenderable
    {
        public Measurement Measure(RenderOptions options, int maxWidth) => inner.Measure(options, maxWidth);

        public IEnumerable<Segment> Render(RenderOptions options, int maxWidth) => inner.Render(options, maxWidth)
            .Select(static segment => segment.IsControlCode || segment.IsLineBreak || !segment.Text.Any(IsActive)
                ? segment
                : new Segment(Escape(segment.Text, keepsLines: true), segment.Style));
    }
}
