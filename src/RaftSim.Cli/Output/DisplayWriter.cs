using System.Text;
using Spectre.Console;
using Spectre.Console.Rendering;

namespace RaftSim.Cli.Output;

/// <summary>
/// Writes whole lines through the Spectre console, so that they do not interleave with the pinned lines. Only the terminal wraps
/// a long line, so that a command or a path in it can be copied.
/// </summary>
internal sealed class DisplayWriter(IAnsiConsole display) : TextWriter
{
    private readonly StringBuilder _line = new();

    /// <inheritdoc/>
    public override Encoding Encoding => Encoding.UTF8;

    /// <inheritdoc/>
    public override void Write(char value)
    {
        if (value == '\n')
        {
            display.Write(new UnwrappedLine(_line.ToString()));
            _line.Clear();
        }
        else if (value != '\r')
        {
            _line.Append(value);
        }
    }

    private sealed class UnwrappedLine(string text) : Renderable
    {
        protected override IEnumerable<Segment> Render(RenderOptions options, int maxWidth) => [new(text), Segment.LineBreak];
    }
}
