using System.Globalization;
using System.Text;
using Spectre.Console;
using Spectre.Console.Rendering;

namespace RaftSim.Cli.Output;

/// <summary>
/// Prevents terminal escape injection by text from users and servers. Control characters and bidirectional formatting characters
/// are printed as escapes such as <c>\u001b</c>, which in JSON are equivalent to the character.
/// </summary>
internal static class PlainText
{
    /// <summary>Wraps the outputs of a terminal so that they escape control characters.</summary>
    public static Terminal Guard(Terminal terminal)
    {
        terminal.Display?.Pipeline.Attach(new Hook());
        terminal.Screen?.Pipeline.Attach(new Hook());
        return terminal with { Out = new Writer(terminal.Out), Error = new Writer(terminal.Error) };
    }

    /// <summary>Returns the writer underneath a sanitizing one, for redirected data that must be written verbatim.</summary>
    public static TextWriter Unguard(TextWriter guarded) => ((Writer)guarded).Inner;

    /// <summary>Returns a console that writes ANSI colours to a sanitized output, even if that is not a terminal.</summary>
    public static IAnsiConsole Colour(TextWriter guarded)
    {
        IAnsiConsole display = AnsiConsole.Create(new AnsiConsoleSettings
        {
            Ansi = AnsiSupport.Yes,
            ColorSystem = ColorSystemSupport.Standard,
            Enrichment = new ProfileEnrichment { UseDefaultEnrichers = false },
            Out = new AnsiConsoleOutput(((Writer)guarded).Inner),
        });

        // Redirected output has no width to wrap at.
        display.Profile.Width = short.MaxValue;
        display.Pipeline.Attach(new Hook());
        return display;
    }

    /// <summary>Escapes a string for a single line, such as a table cell. Line breaks and tabs are escaped, too.</summary>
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

    // Spectre marks its own control sequences as control codes, so they pass through unescaped.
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
