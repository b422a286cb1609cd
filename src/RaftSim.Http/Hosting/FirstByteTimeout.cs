using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;

namespace RaftSim.Http;

/// <summary>
/// Closes connections on which the client sends nothing. Kestrel waits for the first request for the whole keep-alive timeout,
/// so clients that only connect could exhaust the connection limit.
/// </summary>
internal static class FirstByteTimeout
{
    /// <summary>Closes each connection to the endpoint that has sent no byte within this time.</summary>
    public static void UseFirstByteTimeout(this ListenOptions listen, TimeSpan timeout)
    {
        TimeProvider time = listen.ApplicationServices.GetService<TimeProvider>() ?? TimeProvider.System;
        listen.Use(next => async connection =>
        {
            if (await WaitForFirstByteAsync(connection, timeout, time).ConfigureAwait(false))
            {
                await next(connection).ConfigureAwait(false);
            }
        });
    }

    private static async Task<bool> WaitForFirstByteAsync(ConnectionContext connection, TimeSpan timeout, TimeProvider time)
    {
        // When the web server stops, it waits for every connection that does not react to this token.
        CancellationToken stopping =
            connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested ?? default;
        using ReceiveTimeout timer = new(timeout, time);
        using CancellationTokenSource deadline =
            CancellationTokenSource.CreateLinkedTokenSource(stopping, connection.ConnectionClosed, timer.Token);
        try
        {
            PipeReader input = connection.Transport.Input;
            ReadResult first = await input.ReadAsync(deadline.Token).ConfigureAwait(false);

            // Consumes nothing, so that the next reader gets the same bytes.
            input.AdvanceTo(first.Buffer.Start);
            return !first.Buffer.IsEmpty;
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            return false;
        }
    }
}
