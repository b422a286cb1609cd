using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace RaftSim.Http;

/// <summary>
/// Lets the application's requests finish while the port stays open for Raft. The web server's own graceful stop cannot: it
/// refuses new connections from the other servers, and waits for the open ones.
/// </summary>
internal sealed class RequestDrain(WebSocketEndpoint endpoint, WebServerState webServer) : IStartupFilter
{
    private readonly TaskCompletionSource _drained = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _inFlight;
    private int _isDraining;

    /// <summary>Whether the host has begun to start the web server.</summary>
    public bool IsInstalled { get; private set; }

    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app =>
    {
        IsInstalled = true;
        app.Use(inner => context => endpoint.IsPeerRequest(context.Request) ? inner(context) : CountAsync(context, inner));
        next(app);
        webServer.OnRoutesBuilt();
    };

    /// <summary>Responds to new requests with 503, and waits for those in flight. Cancellation only ends the wait.</summary>
    public async Task DrainAsync(CancellationToken cancellation)
    {
        Interlocked.Exchange(ref _isDraining, 1);
        if (Volatile.Read(ref _inFlight) > 0)
        {
            await _drained.Task.WaitAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task CountAsync(HttpContext context, RequestDelegate next)
    {
        Interlocked.Increment(ref _inFlight);
        try
        {
            if (Volatile.Read(ref _isDraining) == 0)
            {
                await next(context).ConfigureAwait(false);
                return;
            }

            context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
            context.Response.Headers.Connection = HttpProtocol.IsHttp11(context.Request.Protocol) ? "close" : null;

            // Our client repeats a write only if the response says why it was not executed.
            await context.Response.WriteAsync("the server is shutting down", context.RequestAborted).ConfigureAwait(false);
        }
        finally
        {
            if (Interlocked.Decrement(ref _inFlight) == 0 && Volatile.Read(ref _isDraining) == 1)
            {
                _drained.TrySetResult();
            }
        }
    }
}
