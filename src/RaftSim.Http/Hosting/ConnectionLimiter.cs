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
/// <param name="slotsMax">The maximum number of connections.</param>
/// <param name="streamsMax">The maximum total of concurrent requests beyond the first of each connection (HTTP/2 only).</param>
/// <param name="logger">Receives at most one warning per minute.</param>
/// <param name="time">The clock for idle times.</param>
internal sealed partial class ConnectionLimiter(int slotsMax, int streamsMax, ILogger logger, TimeProvider time) : IStartupFilter
{
    // Some bytes arrive but are never read, such as TCP's urgent data.
    private const int DeferralsMax = 10;

    private static readonly TimeSpan _warnInterval = TimeSpan.FromMinutes(1);

    // The idle time before eviction. Until then, a request may be in transit, or a response not yet flushed.
    private static readonly TimeSpan _idleMin = TimeSpan.FromSeconds(1);

    // Bytes without a request restart the idle time only this often, so that a client cannot keep its slot with single bytes.
    private static readonly TimeSpan _renewInterval = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();

    // The eviction candidates: connections that are waiting for data from their client, oldest first.
    private readonly LinkedList<Slot> _idle = [];

    // Set while a new connection waits.
    private TaskCompletionSource? _slotFreed;
    private int _open;
    private int _pinned;
    private int _streams;
    private int _blocking;
    private int _blockingAnonymous;
    private int _querying;
    private long? _warnedAt;

    /// <summary>
    /// Counts a request as a blocking query until it ends. Returns a 429 response if there are too many. There is no limit in
    /// an application's own web server.
    /// </summary>
    public static ApiResult? AdmitBlockingQuery(HttpContext context, ClientIdentity client) =>
        context.Features.Get<Request>() is { IsBlocking: false } request
            ? request.Limiter.TryBlock(request, hasToken: !ReferenceEquals(client.Token, ClientIdentity.Anonymous))
            : null;

    /// <summary>
    /// Counts a request as running queries, which may be slow, until it ends or blocks. Throws a 429 if there are too many.
    /// </summary>
    public static void BeginQueries(HttpContext context)
    {
        if (context.Features.Get<Request>() is { IsBlocking: false, IsQuerying: false } request
            && request.Limiter.TryQuery(request) is { } rejection)
        {
            throw rejection.ToException();
        }
    }

    /// <summary>Waits for more of a request's body. Meanwhile, the connection counts as idle and may be evicted.</summary>
    public static async ValueTask<ReadResult> ReceiveAsync(HttpContext context, ValueTask<ReadResult> read)
    {
        Request? request = read.IsCompleted ? null : context.Features.Get<Request>();
        request?.Limiter.SetIdle(request.Slot, isIdle: true);
        try
        {
            return await read.ConfigureAwait(false);
        }
        finally
        {
            request?.Limiter.SetIdle(request.Slot, isIdle: false);
        }
    }

    /// <summary>Waits for a slot; call it for one connection at a time. Returns false if the listener closes first.</summary>
    public async ValueTask<bool> TryAdmitAsync(ConnectionContext connection, CancellationToken closing)
    {
        Slot slot = new(connection);
        connection.Features.Set(slot);
        if (connection.Features.Get<IConnectionSocketFeature>()?.Socket is { } socket)
        {
            slot.Input = new ConnectionInput(connection.Transport, socket, () => RecordReceived(slot));
            connection.Transport = slot.Input;
        }

        while (Acquire(slot) is (Task freed, TimeSpan wait))
        {
            Task changed = freed.WaitAsync(wait, time, closing);
            Warn($"all {slotsMax} connections are in use");
            await changed.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (closing.IsCancellationRequested)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Returns connection middleware that releases the slot when the connection ends.</summary>
    public ConnectionDelegate ReleaseOnClose(ConnectionDelegate next) => async connection =>
    {
        Slot? slot = connection.Features.Get<Slot>();
        try
        {
            await next(connection).ConfigureAwait(false);
        }
        finally
        {
            lock (_gate)
            {
                Release(slot);
            }
        }
    };

    /// <inheritdoc/>
    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app => next(app.Use(LimitRequests));

    [LoggerMessage(230, LogLevel.Warning, "The API is at its limit: {Reason}. Raise ConnectionsMax if this load is expected")]
    private static partial void LogRefusal(ILogger logger, string reason);

    // Takes a slot, evicting an idle connection if needed. If none is available, returns the task to await and a timeout.
    private (Task Freed, TimeSpan Wait)? Acquire(Slot slot)
    {
        Slot? evicted = null;
        lock (_gate)
        {
            if (_open == slotsMax)
            {
                evicted = AdvanceToEvictable(out TimeSpan wait);
                if (evicted is null)
                {
                    _slotFreed = new(TaskCreationOptions.RunContinuationsAsynchronously);
                    return (_slotFreed.Task, wait);
                }
            }

            _slotFreed = null;
            slot.ActiveAt = time.GetTimestamp();
            Release(evicted);
            _idle.AddLast(slot.Node);
            _open++;
        }

        evicted?.Connection.Abort(new ConnectionAbortedException("Evicted to admit a new connection."));
        return null;
    }

    // After a pause or under overload, a connection looks idle although its request has arrived.
    private Slot? AdvanceToEvictable(out TimeSpan wait)
    {
        while (_idle.First?.Value is { } oldest)
        {
            wait = _idleMin - time.GetElapsedTime(oldest.ActiveAt);
            if (wait.TotalMilliseconds >= 1)
            {
                return null;
            }

            if (oldest.Deferrals == DeferralsMax || oldest.Input is null || oldest.Input.IsWaitingForClient())
            {
                return oldest;
            }

            oldest.Deferrals++;
            RestartIdleTime(oldest);
        }

        wait = _idleMin;
        return null;
    }

    // The server may have been late to read these bytes. A TLS handshake needs another round trip after them, and HTTP/2 reads
    // on while it starts their request.
    private void RecordReceived(Slot slot)
    {
        lock (_gate)
        {
            bool isEvictable = slot.Node.List is not null && time.GetElapsedTime(slot.ActiveAt) >= _idleMin;
            if (isEvictable && (slot.RenewedAt is not { } renewed || time.GetElapsedTime(renewed) >= _renewInterval))
            {
                RestartIdleTime(slot);
                slot.RenewedAt = slot.ActiveAt;
            }
        }
    }

    private void RestartIdleTime(Slot slot)
    {
        slot.ActiveAt = time.GetTimestamp();
        _idle.Remove(slot.Node);
        _idle.AddLast(slot.Node);
    }

    private void SetIdle(Slot slot, bool isIdle)
    {
        lock (_gate)
        {
            slot.Node.List?.Remove(slot.Node);
            if (isIdle && slot is { IsClosed: false, Requests: 1 })
            {
                _idle.AddLast(slot.Node);
            }
        }
    }

    private void Release(Slot? slot)
    {
        if (slot is { IsClosed: false })
        {
            slot.IsClosed = true;
            slot.Node.List?.Remove(slot.Node);
            _open--;
            if (slot.IsPinned)
            {
                _pinned--;
            }

            _slotFreed?.TrySetResult();
        }
    }

    private RequestDelegate LimitRequests(RequestDelegate serve) =>
        context => context.Features.Get<Slot>() is { } slot ? ServeAsync(context, slot, serve) : serve(context);

    private async Task ServeAsync(HttpContext context, Slot slot, RequestDelegate serve)
    {
        Request request = new(this, slot);
        context.Features.Set(request);
        bool hasCapacity, shouldClose;
        lock (_gate)
        {
            slot.Node.List?.Remove(slot.Node);
            slot.RenewedAt = null;
            slot.Deferrals = 0;
            slot.Requests++;
            if (slot.Requests > 1)
            {
                _streams++;
            }

            hasCapacity = slot.Requests == 1 || _streams <= streamsMax;
            slot.ActiveAt = time.GetTimestamp();
            shouldClose = _slotFreed is not null && !slot.IsPinned;
        }

        // Fairness: while a new connection waits, close busy ones after their response, because they would never become idle.
        if (shouldClose)
        {
            slot.Connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose();
        }

        try
        {
            await FairScheduling.YieldAsync().ConfigureAwait(false);
            Task response = hasCapacity
                ? serve(context)
                : Reject($"{streamsMax} requests over HTTP/2 are in progress").WriteAsync(context);
            await response.ConfigureAwait(false);
        }
        finally
        {
            End(request);
        }
    }

    private void End(Request request)
    {
        Slot slot = request.Slot;
        lock (_gate)
        {
            if (request.IsQuerying)
            {
                _querying--;
            }

            if (request.IsBlocking)
            {
                _blocking--;
            }

            if (request is { IsBlocking: true, HasToken: false })
            {
                _blockingAnonymous--;
            }

            slot.Requests--;
            if (slot.Requests > 0)
            {
                _streams--;
            }
            else if (slot is { IsClosed: false, IsPinned: false })
            {
                PinOrMarkIdle(slot);
            }
        }
    }

    private void PinOrMarkIdle(Slot slot)
    {
        if (_pinned < slotsMax / 32)
        {
            slot.IsPinned = true;
            _pinned++;
        }
        else
        {
            slot.ActiveAt = time.GetTimestamp();
            _idle.AddLast(slot.Node);
        }
    }

    private ApiResult? TryBlock(Request request, bool hasToken)
    {
        string reason;
        lock (_gate)
        {
            bool hasCapacity = _blocking < slotsMax * 7L / 8;
            if (hasCapacity && (hasToken || _blockingAnonymous < slotsMax / 2))
            {
                if (request.IsQuerying)
                {
                    _querying--;
                }

                request.IsBlocking = true;
                request.IsQuerying = false;
                request.HasToken = hasToken;
                _blocking++;
                if (!hasToken)
                {
                    _blockingAnonymous++;
                }

                return null;
            }

            reason = hasCapacity ? $"{_blockingAnonymous} reads without a token are waiting" : $"{_blocking} reads are waiting";
        }

        return Reject(reason);
    }

    // This limit is higher than that for blocking queries, so that those cannot starve short ones.
    private ApiResult? TryQuery(Request request)
    {
        int limit = slotsMax - (slotsMax / 16);
        lock (_gate)
        {
            if (_blocking + _querying < limit)
            {
                request.IsQuerying = true;
                _querying++;
                return null;
            }
        }

        return Reject($"{limit} reads are in progress");
    }

    private ApiResult Reject(string reason)
    {
        Warn(reason);
        return ApiResult.Error(StatusCodes.Status429TooManyRequests, $"{reason} already; retry, or use another server");
    }

    private void Warn(string reason)
    {
        lock (_gate)
        {
            if (_warnedAt is { } last && time.GetElapsedTime(last) < _warnInterval)
            {
                return;
            }

            _warnedAt = time.GetTimestamp();
        }

        LogRefusal(logger, reason);
    }

    private sealed class Slot
    {
        public Slot(ConnectionContext connection)
        {
            Connection = connection;
            Node = new(this);
        }

        public ConnectionContext Connection { get; }

        public LinkedListNode<Slot> Node { get; }

        public ConnectionInput? Input { get; set; }

        // When its idle time began.
        public long ActiveAt { get; set; }

        // When received bytes last restarted the idle time, since its last request began.
        public long? RenewedAt { get; set; }

        // How often unread bytes have deferred its eviction, since its last request began.
        public int Deferrals { get; set; }

        public int Requests { get; set; }

        // Exempt from eviction, so that a few clients keep connections they have used, however many others arrive.
        public bool IsPinned { get; set; }

        public bool IsClosed { get; set; }
    }

    private sealed class Request(ConnectionLimiter limiter, Slot slot)
    {
        public ConnectionLimiter Limiter => limiter;

        public Slot Slot => slot;

        public bool IsBlocking { get; set; }

        public bool IsQuerying { get; set; }

        public bool HasToken { get; set; }
    }
}
