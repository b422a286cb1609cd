using System.Diagnostics.Tracing;

namespace RaftSim.Cli.Hosting;

/// <summary>Owns an OTLP export, and warns about its first failure, which the exporter reports only as an event.</summary>
internal sealed class ExportFailureListener(IDisposable export, string protocol, Terminal terminal) : EventListener
{
    private int _hasWarned;

    public override void Dispose()
    {
        export.Dispose();
        base.Dispose();
    }

    protected override void OnEventSourceCreated(EventSource eventSource)
    {
        if (eventSource.Name is "OpenTelemetry-Exporter-OpenTelemetryProtocol")
        {
            EnableEvents(eventSource, EventLevel.Warning);
        }
    }

    // The event of a failed request begins with the URL, which may have a password, and ends with the cause and its stack trace.
    protected override void OnEventWritten(EventWrittenEventArgs eventData)
    {
        if (eventData is { PayloadNames: ["endpoint" or "rawCollectorUri", ..], Payload: [string url, ..] payload }
            && Interlocked.Exchange(ref _hasWarned, 1) == 0)
        {
            string cause = payload is [_, .., string text] ? text.Split('\r', '\n')[0].TrimEnd('.') : "the response is invalid";
            terminal.Error.WriteLine($"warning: cannot export metrics to {new Uri(url).Authority} with {protocol}: {cause}. "
                + "Check the address and OTEL_EXPORTER_OTLP_PROTOCOL. Further failures are not reported");
        }
    }
}
