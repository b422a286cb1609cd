using System.Text;
using System.Threading.Channels;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Collects the output of a command, and lets tests wait for a line.</summary>
internal sealed class OutputLines : TextWriter
{
    private readonly Lock _writing = new();
    private readonly Channel<string> _arriving = Channel.CreateUnbounded<string>();
    private readonly StringBuilder _all = new();
    private readonly StringBuilder _line = new();

    public OutputLines() => NewLine = "\n";

    public override Encoding Encoding => Encoding.UTF8;

    /// <summary>How long to wait for a line.</summary>
    public TimeSpan Limit { get; init; } = Wait.Timeout;

    /// <summary>All text that has been printed so far.</summary>
    public string Text
    {
        get
        {
            lock (_writing)
            {
                return _all.ToString();
            }
        }
    }

    public override void Write(char value)
    {
        lock (_writing)
        {
            _all.Append(value);
            if (value != '\n')
            {
                _line.Append(value);
                return;
            }

            _arriving.Writer.TryWrite(_line.ToString());
            _line.Clear();
        }
    }

    /// <summary>Waits for the next line that contains a text, and skips earlier lines.</summary>
    public async Task<string> WaitForAsync(string text)
    {
        using CancellationTokenSource timeout = new(Limit);
        try
        {
            while (true)
            {
                string line = await _arriving.Reader.ReadAsync(timeout.Token);
                if (line.Contains(text, StringComparison.Ordinal))
                {
                    return line;
                }
            }
        }
        catch (Exception e) when (e is OperationCanceledException or ChannelClosedException)
        {
            throw new InvalidOperationException($"no line with \"{text}\" came; there is:\n{Text}", e);
        }
    }

    /// <summary>Marks the end of the output.</summary>
    public void Complete() => _arriving.Writer.TryComplete();
}
