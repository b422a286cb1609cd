using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Timeouts;
using Microsoft.Extensions.DependencyInjection;

namespace RaftSim.Integration.Tests.Http.Middleware;

/// <summary>A request timeout that elapses when the test says so. ASP.NET Core's own follows the real clock.</summary>
internal sealed class ManualRequestTimeout(HttpContext request, CancellationTokenSource source) : IHttpRequestTimeoutFeature
{
    private volatile bool _isDisabled;

    private HttpContext Request => request;

    public CancellationToken RequestTimeoutToken => source.Token;

    /// <summary>The middleware. It needs a <see cref="Running"/> among the services.</summary>
    public static async Task ApplyAsync(HttpContext context, RequestDelegate next)
    {
        CancellationToken disconnected = context.RequestAborted;
        CancellationTokenSource source = CancellationTokenSource.CreateLinkedTokenSource(disconnected);
        context.Response.RegisterForDispose(source);
        ManualRequestTimeout timeout = new(context, source);
        Running running = context.RequestServices.GetRequiredService<Running>();
        context.Features.Set<IHttpRequestTimeoutFeature>(timeout);
        context.RequestAborted = source.Token;
        running.Add(timeout);
        try
        {
            await next(context);
        }
        finally
        {
            running.Remove(timeout);
            context.RequestAborted = disconnected;
        }
    }

    public void DisableTimeout() => _isDisabled = true;

    private void Elapse()
    {
        if (!_isDisabled)
        {
            source.Cancel();
        }
    }

    /// <summary>The timeouts of the requests in progress.</summary>
    internal sealed class Running
    {
        private readonly Lock _gate = new();
        private readonly List<ManualRequestTimeout> _timeouts = [];

        public HttpContext[] Requests
        {
            get
            {
                lock (_gate)
                {
                    return [.. _timeouts.Select(static timeout => timeout.Request)];
                }
            }
        }

        public void Add(ManualRequestTimeout timeout)
        {
            lock (_gate)
            {
                _timeouts.Add(timeout);
            }
        }

        public void Remove(ManualRequestTimeout timeout)
        {
            lock (_gate)
            {
                _timeouts.Remove(timeout);
            }
        }

        public void ElapseAll()
        {
            lock (_gate)
            {
                Array.ForEach([.. _timeouts], static timeout => timeout.Elapse());
            }
        }
    }
}
