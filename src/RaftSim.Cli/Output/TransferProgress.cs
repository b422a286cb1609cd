using System.Globalization;
using RaftSim.Runtime;
using Spectre.Console.Rendering;

namespace RaftSim.Cli.Output;

/// <summary>
/// Shows the progress of a large transfer on standard error: on a terminal as one line that is redrawn and finally erased,
/// otherwise as periodic lines. Small transfers show nothing. Thread-safe.
/// </summary>
/// <remarks>
/// Not Spectre's <c>Progress</c>: that shows from the start of an operation, before it is known whether the transfer is large.
/// </remarks>
internal sealed class TransferProgress(Terminal terminal) : IDisposable
{
    private const long QuietBytesMax = 8 << 20;

    private readonly Lock _gate = new();
    private readonly TimeSpan _interval = TimeSpan.FromSeconds(terminal.ErrorDisplay is null ? 2 : 0.1);
    private readonly PinnedLines? _line = terminal.ErrorDisplay is { } display ? new(display) : null;
    private (string? Name, long BegunAt, long? ShownAt) _stage;

    /// <summary>Reports the bytes that a stage has processed, and its total if known.</summary>
    public void Report(string stage, long done, long? total = null)
    {
        lock (_gate)
        {
            TimeProvider time = terminal.Time;
            if (!string.Equals(stage, _stage.Name, StringComparison.Ordinal))
            {
                _stage = (stage, time.GetTimestamp(), null);
            }

            bool WasJustShown() => _stage.ShownAt is { } at && time.GetElapsedTime(at) < _interval;
            if (done <= QuietBytesMax || (done != total && WasJustShown()))
            {
                return;
            }

            _stage.ShownAt = time.GetTimestamp();
            double seconds = Math.Max(time.GetElapsedTime(_stage.BegunAt).TotalSeconds, 0.001);
            string percentage = total is > 0 and long totalBytes
                ? string.Create(CultureInfo.InvariantCulture, $" of {ByteCount.Format(totalBytes)} ({done * 100 / totalBytes}%)")
                : "";
            string text = $"{stage}: {ByteCount.Format(done)}{percentage}, {ByteCount.Format((long)(done / seconds))}/s";
            if (_line is null)
            {
                terminal.Error.WriteLine(text);
            }
            else
            {
                _line.Show([[new Segment(text)]]);
            }
        }
    }

    /// <summary>Returns a stream that reports how much of a file was read.</summary>
    public Stream Track(string stage, Stream file)
    {
        long done = 0;
        return new ObservedStream(file, chunk =>
        {
            if (!chunk.IsEmpty)
            {
                done += chunk.Length;
                Report(stage, done, file.CanSeek ? file.Length : null);
            }

            return ValueTask.CompletedTask;
        });
    }

    /// <inheritdoc/>
    public void Dispose() => _line?.Dispose();
}
