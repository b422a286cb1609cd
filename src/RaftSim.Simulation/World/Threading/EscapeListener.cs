using System.Diagnostics.Tracing;

namespace RaftSim.Simulation;

/// <summary>
/// Fails a world at the moment when the user's code starts a real timer or real I/O, while its method is still on the stack.
/// </summary>
internal sealed class EscapeListener : EventListener
{
    private const string Timers = "System.Diagnostics.Eventing.FrameworkEventSource";
    private const EventKeywords ThreadTransfer = (EventKeywords)0x10;

    private static readonly Lazy<EscapeListener> _instance = new(static () => new());

    [ThreadStatic]
    private static bool _hasFailedFileIo;

    private EscapeListener() => AppDomain.CurrentDomain.FirstChanceException += static (_, _) =>
    {
        if (_hasFailedFileIo && SimProcess.Running is { } process && CallSite.Find() is { } site)
        {
            process.FailAsEscaped($"it uses a real file, in {site.Method}. Replace that part by a fake");
        }
    };

    /// <summary>Listens from now on, until the program ends.</summary>
    public static void Start() => _ = _instance.Value;

    /// <summary>
    /// Executes a work item. One that would read or write a file is made to throw, because only the exception leads to the
    /// method that awaits it.
    /// </summary>
    public static void Execute(SimProcess process, object item)
    {
        _hasFailedFileIo = RuntimeInternals.TryCloseFileOf(item);
        RuntimeInternals.Execute(item);
        if (_hasFailedFileIo)
        {
            _hasFailedFileIo = false;
            process.FailAsEscaped("it uses a real file. Replace that part by a fake");
        }
    }

    protected override void OnEventSourceCreated(EventSource eventSource)
    {
        if (eventSource.Name is Timers or "System.Net.Sockets" or "System.Net.NameResolution")
        {
            EnableEvents(eventSource, EventLevel.Informational, eventSource.Name is Timers ? ThreadTransfer : EventKeywords.None);
        }
    }

    protected override void OnEventWritten(EventWrittenEventArgs eventData)
    {
        if (SimProcess.Running is not { RunsUserCode: true } process)
        {
            return;
        }

        if (eventData.EventName is "ThreadTransferSend")
        {
            CallSite? site = CallSite.Find();
            process.FailAsEscaped($"it starts a real timer{Describe(site)}. {RemedyForTimer(site)}");
        }
        else if (eventData.EventName is "ConnectStart" or "AcceptStart" or "ResolutionStart")
        {
            process.FailAsEscaped($"it uses the real network{Describe(CallSite.Find())}. Replace the other system by a fake");
        }
    }

    private static string Describe(CallSite? site) => site is null ? "" : $", {site}";

    private static string RemedyForTimer(CallSite? site) => site?.Called?.Split('.')[0] switch
    {
        "HttpClient" or "HttpClientJsonExtensions" =>
            "In the test, give the HttpClient a fake handler, and set its Timeout to Timeout.InfiniteTimeSpan",
        "DefaultHttpClientFactory" or "HttpClientFactoryExtensions" =>
            "In the test, call SetHandlerLifetime(Timeout.InfiniteTimeSpan) for the HttpClient",
        _ => "Pass the TimeProvider that the test provides to every delay, timer and timeout",
    };
}
