using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace RaftSim.Http;

/// <summary>Serves the other servers before the application has started. Other requests wait for it.</summary>
internal sealed class EarlyApplication(WebSocketEndpoint endpoint) : IHttpApplication<EarlyApplication.Request>
{
    private readonly TaskCompletionSource<Func<Request, Task>> _application =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Passes the waiting requests and all later ones to the application.</summary>
    /// <typeparam name="TContext">The application's state of a request.</typeparam>
    public void Attach<TContext>(IHttpApplication<TContext> application)
        where TContext : notnull => _application.TrySetResult(request =>
    {
        TContext context = application.CreateContext(request.Features);
        request.Dispose = failure => application.DisposeContext(context, failure);
        return application.ProcessRequestAsync(context);
    });

    /// <summary>Responds with 503, unless the application is attached.</summary>
    public void Reject() => _application.TrySetResult(static request =>
    {
        request.Features.GetRequiredFeature<IHttpResponseFeature>().StatusCode = StatusCodes.Status503ServiceUnavailable;
        return Task.CompletedTask;
    });

    public Request CreateContext(IFeatureCollection contextFeatures) => new(contextFeatures);

    public async Task ProcessRequestAsync(Request context)
    {
        if (!_application.Task.IsCompleted && new DefaultHttpContext(context.Features) is var http
            && endpoint.IsPeerRequest(http.Request))
        {
            await endpoint.Pipeline!(http).ConfigureAwait(false);
            return;
        }

        Func<Request, Task> serve = await _application.Task.ConfigureAwait(false);
        await serve(context).ConfigureAwait(false);
    }

    public void DisposeContext(Request context, Exception? exception) => context.Dispose?.Invoke(exception);

    /// <summary>One request.</summary>
    internal sealed record Request(IFeatureCollection Features)
    {
        /// <summary>Releases the application's state of the request.</summary>
        public Action<Exception?>? Dispose { get; set; }
    }
}
