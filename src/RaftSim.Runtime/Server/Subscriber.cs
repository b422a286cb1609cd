using Microsoft.Extensions.Logging;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>A subscription to a server's events. The observer runs on a dedicated thread, so it delays nothing else.</summary>
internal sealed class Subscriber(Action<ServerEvent> observer, string server, ILogger logger) : IDisposable
{
    private volatile bool _isDisposed;

    /// <summary>Invokes the observer.</summary>
    public BackgroundDispatcher Dispatcher { get; } =
        new($"events {server}", dropped => ServerLog.EventsLost(logger, server, dropped));

    /// <summary>Unregisters the subscriber from the server when disposed.</summary>
    public IDisposable? Registration { get; set; }

    /// <summary>Queues an event.</summary>
    public void Post(ServerEvent raised) => Dispatcher.Post(() =>
    {
        try
        {
            if (!_isDisposed)
            {
                observer(raised);
            }
        }
        catch (Exception e)
        {
            ServerLog.ObserverFailed(logger, server, raised.Text, e);
        }
    });

    /// <summary>Ends the subscription. Queued events are not delivered.</summary>
    public void Dispose()
    {
        _isDisposed = true;
        Registration?.Dispose();
    }
}
