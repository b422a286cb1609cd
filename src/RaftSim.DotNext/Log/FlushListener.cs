using System.Diagnostics.Metrics;

namespace RaftSim.DotNext;

/// <summary>
/// Receives the duration of each flush of a log. DotNext flushes on a task of its own, and reports only a metric without tags. So
/// the execution context of that task tells the logs of one process apart.
/// </summary>
internal static class FlushListener
{
    private static readonly AsyncLocal<Action<TimeSpan>?> _flushed = new();

    // DotNext's instrument keeps the listener alive.
    static FlushListener() => Listen();

    /// <summary>Opens a log, and reports its flushes from then on.</summary>
    public static GatedLog Open(Func<GatedLog> open, Action<TimeSpan> flushed)
    {
        _flushed.Value = flushed;
        try
        {
            return open();
        }
        finally
        {
            _flushed.Value = null;
        }
    }

    private static void Listen()
    {
        MeterListener listener = new()
        {
            InstrumentPublished = static (instrument, self) =>
            {
                if (instrument is { Meter.Name: "DotNext.IO.WriteAheadLog", Name: "entries-flush-duration" })
                {
                    self.EnableMeasurementEvents(instrument);
                }
            },
        };
        listener.SetMeasurementEventCallback<double>(
            static (_, milliseconds, _, _) => _flushed.Value?.Invoke(TimeSpan.FromMilliseconds(milliseconds)));
        listener.Start();
    }
}
