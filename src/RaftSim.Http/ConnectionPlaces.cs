using System.IO.Pipelines;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using RaftSim.Http.Access;

namespace RaftSim.Http;

/// <summary>
/// Shares the connections of a port, so that some stay free for short requests. A new connection replaces one that waits for
/// its caller, and reads that wait for a change or a query may use only a part of the connections. Thread-safe.
/// </summary>
/// <param name="placesMax">The most connections.</param>
/// <param name="streamsMax">The most requests beside the first one of each connection, which only HTTP/2 has.</param>
/// <param name="logger">Gets a warning once a minute at most.</param>
internal sealed partial class ConnectionPlaces(int placesMax, int streamsMax, ILogger logger) : IStartupFilter
{
    private static readonly TimeSpan _warnEvery = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();

    // The connections that wait for their caller, the oldest first: for a first request or a body, and for a further request.
    private readonly LinkedList<Place> _silent = [];
    private readonly LinkedList<Place> _idle = [];
    private int _open;
    private int _streams;
    private int _waiting;
    private int _waitingWithoutToken;
    private int _querying;
    private long? _warnedAt;

    /// <summary>
    /// Counts a request as waiting until its end. Returns the reply if too many wait already. In a program's own web server, any
    /// number may wait.
    /// </summary>
    public static Answer? RefusalToWait(HttpContext context, Caller caller) =>
        context.Features.Get<Request>() is { IsWaiting: false } request
            ? request.Places.TryWait(request, hasToken: !ReferenceEquals(caller.Token, Caller.Anonymous))
            : null;

    /// <summary>
    /// Counts a request as one with queries, which may be slow, until it ends or waits. Returns the reply if there are too many.
    /// </summary>
    public static Answer? RefusalToQuery(HttpContext context) =>
        context.Features.Get<Request>() is { IsWaiting: false, IsQuerying: false } request
            ? request.Places.TryQuery(request)
            : null;

    /// <summary>Waits for more of a request's body. A new connection may replace this one meanwhile.</summary>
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

    /// <summary>Returns the handler of connections that gives each one a place, or closes it.</summary>
    public ConnectionDelegate Admit(ConnectionDelegate next) => async connection =>
    {
        Place place = new(connection);
        if (!TryOpen(place))
        {
            return;
        }

        try
        {
            connection.Features.Set(place);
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

    [LoggerMessage(230, LogLevel.Warning, "The API refuses callers: {Reason}. Raise ConnectionsMax if they are yours")]
    private static partial void LogRefusal(ILogger logger, string reason);

    private bool TryOpen(Place place)
    {
        Place? replaced;
        lock (_gate)
        {
            // A few callers keep the connections that they have used, however many others arrive.
            LinkedList<Place> most = _idle.Count > Math.Max(_silent.Count, placesMax / 16) ? _idle : _silent;
            replaced = _open < placesMax ? null : most.First?.Value ?? place;
            if (replaced != place)
            {
                Close(replaced);
                _silent.AddLast(place.Node);
                _open++;
            }
        }

        if (replaced == place)
        {
            Warn($"all {placesMax} connections are in use");
            return false;
        }

        replaced?.Connection.Abort(new ConnectionAbortedException("Its place was needed for a new connection."));
        return true;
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
        }
    }

    private async Task ServeAsync(HttpContext context, Place place, RequestDelegate serve)
    {
        Request request = new(this, place);
        context.Features.Set(request);
        bool hasRoom;
        lock (_gate)
        {
            place.Node.List?.Remove(place.Node);
            hasRoom = place.Requests++ == 0 || ++_streams <= streamsMax;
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
            else if (!place.IsClosed)
            {
                _idle.AddLast(place.Node);
            }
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

    // The limit is above that for waiting reads, so that those leave room for short ones.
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
        return Answer.Error(StatusCodes.Status429TooManyRequests, $"{reason} already; try again, or ask another server");
    }

    private void Warn(string reason)
    {
        lock (_gate)
        {
            if (_warnedAt is { } last && TimeProvider.System.GetElapsedTime(last) < _warnEvery)
            {
                return;
            }

            _warnedAt = TimeProvider.System.GetTimestamp();
        }

        LogRefusal(logger, reason);
    }

    private sealed class Place
    {
        public Place(ConnectionContext connection) => (Connection, Node) = (connection, new(this));

        public ConnectionContext Connection { get; }

        public LinkedListNode<Place> Node { get; }

        public int Requests { get; set; }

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
