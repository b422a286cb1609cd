using Microsoft.Extensions.Logging;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>A program's observer of a server's events. It has a thread of its own, so it delays nothing else.</summary>
internal sealed class Subscriber(Action<ServerEvent> observer, string server, ILogger logger) : IDisposable
{
    private volatile bool _hasEnded;

    /// <summary>Makes the calls.</summary>
    public Courier Courier { get; } = new($"events {server}", lost => ServerLog.EventsLost(logger, server, lost));

    /// <summary>Removes it from the server.</summary>
    public IDisposable? Registration { get; set; }

    /// <summary>Queues an event.</summary>
    public void Post(ServerEvent raised) => Courier.Post(() =>
    {
        try
        {
            if (!_hasEnded)
            {
                observer(raised);
            }
        }
        catch (Exception e)
        {
            ServerLog.ObserverFailed(logger, server, raised.Text, e);
        }
    });

    /// <summary>Ends the subscription, also for events that wait.</summary>
    public void Dispose()
    {
        _hasEnded = true;
        Registration?.Dispose();
    }
}
