using System.Globalization;
using Spectre.Console;
using Spectre.Console.Rendering;

namespace RaftSim.Cli.Output;

/// <summary>
/// Pins status lines below all other terminal output. Every write also redraws them, so that regular output scrolls up above them
/// and is preserved. A job in the background draws and erases nothing, because the shell's prompt is there. Thread-safe.
/// </summary>
internal sealed class PinnedLines : IRenderHook, IDisposable
{
    private readonly IAnsiConsole _console;
    private readonly Func<int?> _foregroundPeriod;
    private readonly RenderHookScope _scope;
    private readonly Lock _gate = new();
    private IReadOnlyList<IReadOnlyList<Segment>> _lines = [];
    private int[] _drawnWidths = [];
    private int? _drawnIn;

    /// <summary>Starts without any lines.</summary>
    /// <param name="console">The console.</param>
    /// <param name="foregroundPeriod">See <see cref="Terminal.ForegroundPeriod"/>; by default always the same.</param>
    public PinnedLines(IAnsiConsole console, Func<int?>? foregroundPeriod = null)
    {
        _console = console;
        _foregroundPeriod = foregroundPeriod ?? (static () => 0);
        _drawnIn = _foregroundPeriod();
        _scope = new RenderHookScope(console, this);
    }

    /// <summary>Replaces the lines. Each is truncated to the terminal width.</summary>
    public void Show(IReadOnlyList<IReadOnlyList<Segment>> lines)
    {
        lock (_gate)
        {
            if (_drawnIn == _foregroundPeriod()
                && lines.Count == _lines.Count && lines.Zip(_lines).All(static pair => AreSame(pair.First, pair.Second)))
            {
                return;
            }

            _lines = lines;
        }

        // An empty write triggers the render hook, which draws the lines.
        _console.Write(new ControlCode(""));
    }

    /// <inheritdoc/>
    public IEnumerable<IRenderable> Process(RenderOptions options, IEnumerable<IRenderable> renderables)
    {
        lock (_gate)
        {
            // The shell has written below the lines of an earlier period, so they are not erased.
            int? period = _foregroundPeriod();
            _drawnWidths = period == _drawnIn ? _drawnWidths : [];
            _drawnIn = period;
            if (period is null)
            {
                return renderables;
            }

            int width = Math.Max(1, options.ConsoleSize.Width);
            List<List<Segment>> truncated = [.. _lines.Select(line => Segment.Truncate(line, width))];
            ControlCode erase = new(Erase(width));
            _drawnWidths = [.. truncated.Select(Segment.CellCount)];
            return [erase, .. renderables, new Lines(truncated)];
        }
    }

    /// <summary>Erases the lines and leaves the cursor where they began.</summary>
    public void Dispose()
    {
        Show([]);
        _scope.Dispose();
    }

    private static bool AreSame(IReadOnlyList<Segment> one, IReadOnlyList<Segment> other) => one.Count == other.Count
        && one.Zip(other).All(static pair =>
            string.Equals(pair.First.Text, pair.Second.Text, StringComparison.Ordinal)
            && pair.First.Style.Equals(pair.Second.Style));

    // The cursor is at the end of the last line. If the terminal has become narrower, each line may take several rows.
    private string Erase(int width)
    {
        int rows = _drawnWidths.Sum(cells => Math.Max(1, (cells + width - 1) / width));
        return rows switch
        {
            0 => "",
            1 => "\r\e[J",
            _ => string.Create(CultureInfo.InvariantCulture, $"\r\e[{rows - 1}A\e[J"),
        };
    }

    private sealed class Lines(IReadOnlyList<IReadOnlyList<Segment>> lines) : Renderable
    {
        protected override IEnumerable<Segment> Render(RenderOptions options, int maxWidth)
        {
            for (int i = 0; i < lines.Count; i++)
            {
                if (i > 0)
                {
                    yield return Segment.LineBreak;
                }

                foreach (Segment segment in lines[i])
                {
                    yield return segment;
                }
            }
        }
    }
}
