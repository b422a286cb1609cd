using System.Net;
using System.Threading.Channels;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>A web server without the secret, at an address that a server connects to. It records the requests.</summary>
internal sealed class WebListener : IAsyncDisposable
{
    private readonly Channel<HeaderDictionary> _requests = Channel.CreateUnbounded<HeaderDictionary>();
    private readonly WebApplication _app;

    private WebListener(int port, RequestDelegate respond)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, port));
        _app = builder.Build();
        _app.UseWebSockets().Run(context =>
        {
            _requests.Writer.TryWrite(new(context.Request.Headers.ToDictionary(StringComparer.OrdinalIgnoreCase)));
            return respond(context);
        });
    }

    /// <summary>Starts a listener. By default it responds with 403.</summary>
    public static async Task<WebListener> StartAsync(int port, RequestDelegate? respond = null)
    {
        WebListener listener = new(port, respond ?? RefuseAsync);
        await listener._app.StartAsync();
        return listener;
    }

    /// <summary>Returns the headers of the next request.</summary>
    public Task<HeaderDictionary> NextRequestAsync() => _requests.Reader.ReadAsync().AsTask().DefaultTimeout();

    public async ValueTask DisposeAsync()
    {
        await _app.StopAsync(new CancellationToken(canceled: true));
        await _app.DisposeAsync();
    }

    private static Task RefuseAsync(HttpContext context)
    {
        context.Response.StatusCode = StatusCodes.Status403Forbidden;
        return Task.CompletedTask;
    }
}
