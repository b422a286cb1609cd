using System.Text;
using Spectre.Console;

namespace RaftSim.Cli.Output;

/// <summary>Writes whole lines through the Spectre console, so that they do not interleave with the pinned lines.</summary>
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
            display.Write(new Text(_line.Append('\n').ToString()));
            _line.Clear();
        }
        else if (value != '\r')
        {
            _line.Append(value);
        }
    }
}
