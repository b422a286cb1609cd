using System.IO.Pipelines;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using RaftSim.Http.Access;

namespace RaftSim.Http;

/// <summary>
/// Limits concurrent connections. Evicts idle ones and caps blocking and state machine queries, so that they cannot starve
/// other requests. At the limit, a new connection waits until another one closes or becomes idle. Thread-safe.
/// </summary>
/// <param name="placesMax">The maximum number of connections.</param>
/// <param name="streamsMax">The maximum total of concurrent requests beyond the first of each connection (HTTP/2 only).</param>
/// <param name="logger">Receives at most one warning per minute.</param>
/// <param name="time">The clock for idle times.</param>
internal sealed partial class ConnectionPlaces(int placesMax, int streamsMax, ILogger logger, TimeProvider time) : IStartupFilter
{
    private static readonly TimeSpan _warnEvery = TimeSpan.FromMinutes(1);

    // The idle time before eviction. Until then, a request may be in transit, or a response not yet flushed.
    private static readonly TimeSpan _silenceMin = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();

    // The eviction candidates: connections that are waiting for data from their client, oldest first.
    private readonly LinkedList<Place> _silent = [];

    // Set while a new connection waits.
    private TaskCompletionSource? _placeFreed;
    private int _open;
    private int _kept;
    private int _streams;
    private int _waiting;
    private int _waitingWithoutToken;
    private int _querying;
    private long? _warnedAt;

    /// <summary>
    /// Counts a request as a blocking query until it ends. Returns a 429 response if there are too many. There is no limit in
    /// an application's own web server.
    /// </summary>
    public static Answer? RefusalToWait(HttpContext context, Caller caller) =>
        context.Features.Get<Request>() is { IsWaiting: false } request
            ? request.Places.TryWait(request, hasToken: !ReferenceEquals(caller.Token, Caller.Anonymous))
            : null;

    /// <summary>
    /// Counts a request as running queries, which may be slow, until it ends or blocks. Throws a 429 if there are too many.
    /// </summary>
    public static void BeginQueries(HttpContext context)
    {
        if (context.Features.Get<Request>() is { IsWaiting: false, IsQuerying: false } request
            && request.Places.TryQuery(request) is { } refusal)
        {
            throw refusal.ToException();
        }
    }

    /// <summary>Waits for more of a request's body. Meanwhile, the connection counts as idle and may be evicted.</summary>
    public static async ValueTask<ReadResult> ReceiveAsync(HttpContext context, ValueTask<ReadResult> read)
    {
        Request? request = read.IsCompleted ? null : context.Features.Get<Request>();
        request?.Places.SetSilent(request.Place, isSilent: true);
        try
        {
            return await read.ConfigureAwait(false);
        }
        finally
        {
            request?.Places.SetSilent(request.Place, isSilent: false);
        }
    }

    /// <summary>Waits for a slot; call it for one connection at a time. Returns false if the listener closes first.</summary>
    public async ValueTask<bool> TryAdmitAsync(ConnectionContext connection, CancellationToken closing)
    {
        Place place = new(connection);
        connection.Features.Set(place);
        while (Open(place) is (Task freed, TimeSpan wait))
        {
            Task changed = freed.WaitAsync(wait, time, closing);
            Warn($"all {placesMax} connections are in use");
            await changed.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (closing.IsCancellationRequested)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Returns connection middleware that releases the slot when the connection ends.</summary>
    public ConnectionDelegate FreeAfter(ConnectionDelegate next) => async connection =>
    {
        Place? place = connection.Features.Get<Place>();
        try
        {
            await next(connection).ConfigureAwait(false);
        }
        finally
        {
            lock (_gate)
            {
                Close(place);
            }
        }
    };

    /// <inheritdoc/>
    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app => next(app.Use(
        serve => context => context.Features.Get<Place>() is { } place ? ServeAsync(context, place, serve) : serve(context)));

    [LoggerMessage(230, LogLevel.Warning, "The API is at its limit: {Reason}. Raise ConnectionsMax if this load is expected")]
    private static partial void LogRefusal(ILogger logger, string reason);

    // Takes a slot, evicting an idle connection if needed. If none is available, returns the task to await and a timeout.
    private (Task Freed, TimeSpan Wait)? Open(Place place)
    {
        Place? replaced = null;
        lock (_gate)
        {
            if (_open == placesMax)
            {
                replaced = _silent.First?.Value;
                TimeSpan wait = _silenceMin - (replaced is null ? TimeSpan.Zero : time.GetElapsedTime(replaced.Since));
                if (wait.TotalMilliseconds >= 1)
                {
                    _placeFreed = new(TaskCreationOptions.RunContinuationsAsynchronously);
                    return (_placeFreed.Task, wait);
                }
            }

            (_placeFreed, place.Since) = (null, time.GetTimestamp());
            Close(replaced);
            _silent.AddLast(place.Node);
            _open++;
        }

        replaced?.Connection.Abort(new ConnectionAbortedException("Evicted to admit a new connection."));
        return null;
    }

    private void SetSilent(Place place, bool isSilent)
    {
        lock (_gate)
        {
            place.Node.List?.Remove(place.Node);
            if (isSilent && place is { IsClosed: false, Requests: 1 })
            {
                _silent.AddLast(place.Node);
            }
        }
    }

    private void Close(Place? place)
    {
        if (place is { IsClosed: false })
        {
            place.IsClosed = true;
            place.Node.List?.Remove(place.Node);
            _open--;
            _kept -= place.IsKept ? 1 : 0;
            _placeFreed?.TrySetResult();
        }
    }

    private async Task ServeAsync(HttpContext context, Place place, RequestDelegate serve)
    {
        Request request = new(this, place);
        context.Features.Set(request);
        bool hasRoom, isCrowded;
        lock (_gate)
        {
            place.Node.List?.Remove(place.Node);
            hasRoom = place.Requests++ == 0 || ++_streams <= streamsMax;
            (place.Since, isCrowded) = (time.GetTimestamp(), _placeFreed is not null && !place.IsKept);
        }

        // Fairness: while a new connection waits, close busy ones after their response, because they would never become idle.
        if (isCrowded)
        {
            place.Connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose();
        }

        try
        {
            await (hasRoom ? serve(context) : Refusal($"{streamsMax} requests over HTTP/2 are in progress").WriteAsync(context))
                .ConfigureAwait(false);
        }
        finally
        {
            End(request);
        }
    }

    private void End(Request request)
    {
        Place place = request.Place;
        lock (_gate)
        {
            _querying -= request.IsQuerying ? 1 : 0;
            _waiting -= request.IsWaiting ? 1 : 0;
            _waitingWithoutToken -= request is { IsWaiting: true, HasToken: false } ? 1 : 0;
            if (--place.Requests > 0)
            {
                _streams--;
            }
            else if (place is { IsClosed: false, IsKept: false })
            {
                KeepOrOffer(place);
            }
        }
    }

    private void KeepOrOffer(Place place)
    {
        if (_kept < placesMax / 32)
        {
            place.IsKept = true;
            _kept++;
        }
        else
        {
            place.Since = time.GetTimestamp();
            _silent.AddLast(place.Node);
        }
    }

    private Answer? TryWait(Request request, bool hasToken)
    {
        string reason;
        lock (_gate)
        {
            bool hasRoom = _waiting < placesMax * 7L / 8;
            if (hasRoom && (hasToken || _waitingWithoutToken < placesMax / 2))
            {
                _querying -= request.IsQuerying ? 1 : 0;
                (request.IsWaiting, request.IsQuerying, request.HasToken) = (true, false, hasToken);
                _waiting++;
                _waitingWithoutToken += hasToken ? 0 : 1;
                return null;
            }

            reason = hasRoom ? $"{_waitingWithoutToken} reads without a token are waiting" : $"{_waiting} reads are waiting";
        }

        return Refusal(reason);
    }

    // This limit is higher than that for blocking queries, so that those cannot starve short ones.
    private Answer? TryQuery(Request request)
    {
        int limit = placesMax - (placesMax / 16);
        lock (_gate)
        {
            if (_waiting + _querying < limit)
            {
                request.IsQuerying = true;
                _querying++;
                return null;
            }
        }

        return Refusal($"{limit} reads are in progress");
    }

    private Answer Refusal(string reason)
    {
        Warn(reason);
        return Answer.Error(StatusCodes.Status429TooManyRequests, $"{reason} already; retry, or use another server");
    }

    private void Warn(string reason)
    {
        lock (_gate)
        {
            if (_warnedAt is { } last && time.GetElapsedTime(last) < _warnEvery)
            {
                return;
            }

            _warnedAt = time.GetTimestamp();
        }

        LogRefusal(logger, reason);
    }

    private sealed class Place
    {
        public Place(ConnectionContext connection) => (Connection, Node) = (connection, new(this));

        public ConnectionContext Connection { get; }

        public LinkedListNode<Place> Node { get; }

        // When it was admitted, or a request last began or ended.
        public long Since { get; set; }

        public int Requests { get; set; }

        // Exempt from eviction, so that a few clients keep connections they have used, however many others arrive.
        public bool IsKept { get; set; }

        public bool IsClosed { get; set; }
    }

    private sealed class Request(ConnectionPlaces places, Place place)
    {
        public ConnectionPlaces Places => places;

        public Place Place => place;

        public bool IsWaiting { get; set; }

        public bool IsQuerying { get; set; }

        public bool HasToken { get; set; }
    }
}
