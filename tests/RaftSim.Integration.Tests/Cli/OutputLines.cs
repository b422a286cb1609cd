using System.Runtime.CompilerServices;
using System.Text;
using System.Text.RegularExpressions;
using System.Threading.Channels;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Collects the output of a command, and lets tests wait for a line.</summary>
internal sealed partial class OutputLines : TextWriter
{
    private const int LinesReported = 15;

    private readonly Lock _writing = new();
    private readonly Channel<string> _arriving = Channel.CreateUnbounded<string>();
    private readonly StringBuilder _all = new();
    private readonly StringBuilder _line = new();
    private TestReport? _report;

    public OutputLines() => NewLine = "\n";

    public override Encoding Encoding => Encoding.UTF8;

    /// <summary>Whether a wait for a line can time out.</summary>
    public bool HasTimeLimit { get; init; } = true;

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

        _report?.Signal();
    }

    /// <summary>Adds the latest lines to the test's report, and makes the test's waits check again after each line.</summary>
    public void AddToReport(string name)
    {
        _report = TestReport.Current;
        _report.Add(() => string.Join("\n  ", [$"{name}:", .. Text.Split('\n').TakeLast(LinesReported)]));
    }

    /// <summary>Waits for the next line that contains a text, and skips earlier lines.</summary>
    public Task<string> WaitForAsync(string text) =>
        WaitForAsync(line => line.Contains(text, StringComparison.Ordinal), $"a line with \"{text}\"");

    /// <summary>Waits for the next line that matches, and skips earlier lines.</summary>
    public async Task<string> WaitForAsync(
        Func<string, bool> matches, [CallerArgumentExpression(nameof(matches))] string what = "")
    {
        Task<string?> found = _arriving.Reader.ReadAllAsync().FirstOrDefaultAsync(matches).AsTask();
        return await (HasTimeLimit ? found.DefaultTimeout(what) : found)
            ?? throw new InvalidOperationException($"the output has ended without {what}:\n{Text}");
    }

    /// <summary>Waits for the next line with the URL of a server, and returns that URL.</summary>
    public async Task<string> WaitForUrlAsync() => Url().Match(await WaitForAsync(Url().IsMatch, "a URL")).Value;

    /// <summary>Marks the end of the output.</summary>
    public void Complete() => _arriving.Writer.TryComplete();

    [GeneratedRegex(@"https?://127\.0\.0\.1:[0-9]+")]
    private static partial Regex Url();
}
