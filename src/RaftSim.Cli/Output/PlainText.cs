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
    public static Terminal Sanitize(Terminal terminal)
    {
        terminal.Display?.Pipeline.Attach(new SanitizingHook());
        terminal.ErrorDisplay?.Pipeline.Attach(new SanitizingHook());
        return terminal with { Out = new SanitizingWriter(terminal.Out), Error = new SanitizingWriter(terminal.Error) };
    }

    /// <summary>Returns the writer underneath a sanitizing one, for redirected data that must be written verbatim.</summary>
    public static TextWriter Unwrap(TextWriter sanitized) => ((SanitizingWriter)sanitized).Inner;

    /// <summary>Returns a console that writes ANSI colours to a sanitized output, even if that is not a terminal.</summary>
    public static IAnsiConsole ColourConsole(TextWriter sanitized)
    {
        IAnsiConsole display = AnsiConsole.Create(new AnsiConsoleSettings
        {
            Ansi = AnsiSupport.Yes,
            ColorSystem = ColorSystemSupport.Standard,
            Enrichment = new ProfileEnrichment { UseDefaultEnrichers = false },
            Out = new AnsiConsoleOutput(((SanitizingWriter)sanitized).Inner),
        });

        // Redirected output has no width to wrap at.
        display.Profile.Width = short.MaxValue;
        display.Pipeline.Attach(new SanitizingHook());
        return display;
    }

    /// <summary>Escapes a string for a single line, such as a table cell. Line breaks and tabs are escaped, too.</summary>
    public static string EscapeCell(string text) => Escape(text, keepsLines: false);

    /// <summary>Writes a text that contains names or messages as one line, which they cannot end.</summary>
    public static void WriteOneLine(this TextWriter output, string text) => output.WriteLine(EscapeCell(text));

    private static bool NeedsEscaping(char character) => char.IsControl(character)
        || character is '\u061c' or '\u200e' or '\u200f' or (>= '\u2028' and <= '\u202e') or (>= '\u2066' and <= '\u2069');

    private static string Escape(string text, bool keepsLines)
    {
        if (!text.AsSpan().ContainsAnyExceptInRange(' ', '~'))
        {
            return text;
        }

        StringBuilder plain = new(text.Length);
        for (int i = 0; i < text.Length; i++)
        {
            bool isTabOrLineBreak = text.AsSpan(i) is ['\n' or '\t', ..] or ['\r', '\n', ..];
            if (!NeedsEscaping(text[i]) || (keepsLines && isTabOrLineBreak))
            {
                plain.Append(text[i]);
            }
            else
            {
                plain.Append(CultureInfo.InvariantCulture, $"\\u{(int)text[i]:x4}");
            }
        }

        return plain.ToString();
    }

    private sealed class SanitizingWriter(TextWriter inner) : DelegatingWriter(inner)
    {
        public override void Write(string? value) => Inner.Write(Escape(value ?? "", keepsLines: true));

        public override void WriteLine(string? value) => Inner.WriteLine(Escape(value ?? "", keepsLines: true));

        public override void Flush() => Inner.Flush();

        public override Task FlushAsync() => Inner.FlushAsync();
    }

    // Spectre marks its own control sequences as control codes, so they pass through unescaped.
    private sealed class SanitizingHook : IRenderHook
    {
        public IEnumerable<IRenderable> Process(RenderOptions options, IEnumerable<IRenderable> renderables) =>
            renderables.Select(static renderable => new SanitizedRenderable(renderable));
    }

    private sealed class SanitizedRenderable(IRenderable inner) : IRenderable
    {
        public Measurement Measure(RenderOptions options, int maxWidth) => inner.Measure(options, maxWidth);

        public IEnumerable<Segment> Render(RenderOptions options, int maxWidth) => inner.Render(options, maxWidth)
            .Select(static segment => segment.IsControlCode || segment.IsLineBreak || !segment.Text.Any(NeedsEscaping)
                ? segment
                : new Segment(Escape(segment.Text, keepsLines: true), segment.Style));
    }
}
