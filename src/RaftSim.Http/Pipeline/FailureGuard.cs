using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace RaftSim.Http;

/// <summary>
/// Turns an unhandled exception into a one-line error response and logs it. ASP.NET alone would send an empty 500.
/// </summary>
internal static partial class FailureGuard
{
    /// <summary>Wraps a handler, and sends an error response if it throws.</summary>
    public static RequestDelegate Wrap(RequestDelegate handler) => async context =>
    {
        try
        {
            await handler(context).ConfigureAwait(false);
        }
        catch (Exception e) when (e is ConnectionAbortedException or { InnerException: ConnectionAbortedException })
        {
            // This server has closed the connection. Its reads fail before the web server cancels the request.
            context.Abort();
        }
        catch (OperationCanceledException) when (context.RequestAborted.IsCancellationRequested)
        {
            EndCancelled(context);
        }
        catch (Exception e) when (!context.RequestAborted.IsCancellationRequested)
        {
            await ReportAsync(context, e).ConfigureAwait(false);
        }
    };

    // If the application's timeout has cancelled the request, the client still waits, and must not get the default status 200.
    // A write may yet be applied, so the status is that of a proxy that has given up.
    private static void EndCancelled(HttpContext context)
    {
        HttpResponse response = context.Response;
        if (response.HasStarted)
        {
            context.Abort();
            return;
        }

        response.Clear();
        response.StatusCode = StatusCodes.Status504GatewayTimeout;
        response.ContentLength = 0;
        context.DisableCaching();
    }

    private static async Task ReportAsync(HttpContext context, Exception cause)
    {
        // The path is left out, because it may hold a secret.
        ILogger logger = context.RequestServices?.GetService<ILoggerFactory>()?.CreateLogger(typeof(OperatorEndpoints))
            ?? NullLogger.Instance;
        LogFailure(logger, cause, context.Request.Method, context.GetEndpoint()?.DisplayName, ErrorText.OneLine(cause.Message));
        if (context.Response.HasStarted)
        {
            // Abort, so that the client cannot mistake a truncated response for a complete one.
            context.Abort();
            return;
        }

        // The exception's message may contain file paths, which not every client should see.
        string text = $"the server failed to handle the request ({cause.GetType().Name}); its log has the cause";
        context.Response.Headers.Remove("Digest");
        await ApiResult
            .Error(StatusCodes.Status500InternalServerError, context.Request.Method is "GET" ? text : "outcome unknown: " + text)
            .WriteAsync(context).ConfigureAwait(false);
    }

    [LoggerMessage(Level = LogLevel.Error, Message = "{Method} {Route} failed: {Reason}")]
    private static partial void LogFailure(ILogger logger, Exception cause, string method, string? route, string reason);
}
