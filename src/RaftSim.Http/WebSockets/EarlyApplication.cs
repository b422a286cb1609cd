using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace RaftSim.Http;

/// <summary>Serves the other servers before the application has started. Other requests wait for it.</summary>
internal sealed class EarlyApplication(WebSocketEndpoint endpoint) : IHttpApplication<EarlyApplication.Request>
{
    // Creates the application's state of a request.
    private readonly TaskCompletionSource<Action<Request>> _attach = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Passes the waiting requests and all later ones to the application.</summary>
    /// <typeparam name="TContext">The application's state of a request.</typeparam>
    public void Attach<TContext>(IHttpApplication<TContext> application)
        where TContext : notnull => _attach.TrySetResult(request =>
    {
        TContext context = application.CreateContext(request.Features);
        request.Process = () => application.ProcessRequestAsync(context);
        request.Dispose = failure => application.DisposeContext(context, failure);
    });

    /// <summary>Responds with 503, unless the application is attached.</summary>
    public void Reject() => _attach.TrySetResult(static request =>
    {
        request.Features.GetRequiredFeature<IHttpResponseFeature>().StatusCode = StatusCodes.Status503ServiceUnavailable;
        request.Process = static () => Task.CompletedTask;
    });

    // The application sets ambient values here, such as the current activity, which Kestrel's later callbacks need.
    public Request CreateContext(IFeatureCollection contextFeatures)
    {
        Request request = new(contextFeatures);
        if (_attach.Task.IsCompleted)
        {
            _attach.Task.Result.Invoke(request);
        }

        return request;
    }

    public Task ProcessRequestAsync(Request context) => context.Process?.Invoke() ?? ProcessEarlyAsync(context);

    public void DisposeContext(Request context, Exception? exception) => context.Dispose?.Invoke(exception);

    private async Task ProcessEarlyAsync(Request request)
    {
        DefaultHttpContext http = new(request.Features);
        if (endpoint.IsPeerRequest(http.Request))
        {
            await endpoint.Pipeline(http).ConfigureAwait(false);
            return;
        }

        Action<Request> attach = await _attach.Task.ConfigureAwait(false);
        attach(request);
        await request.Process!().ConfigureAwait(false);
    }

    /// <summary>One request.</summary>
    internal sealed record Request(IFeatureCollection Features)
    {
        /// <summary>Runs the application.</summary>
        public Func<Task>? Process { get; set; }

        /// <summary>Releases the application's state of the request.</summary>
        public Action<Exception?>? Dispose { get; set; }
    }
}
