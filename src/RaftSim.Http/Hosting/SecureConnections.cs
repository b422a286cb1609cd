using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.Logging;
using RaftSim.Runtime;

namespace RaftSim.Http;

/// <summary>
/// Serves an endpoint over TLS, and detects plaintext clients on a TLS port and vice versa. Both are logged at most once a
/// minute.
/// </summary>
internal sealed class SecureConnections(TlsCertificates? certificates, ILogger logger)
{
    // The same response as that of Go's web servers, and so of Nomad.
    private static readonly byte[] _tlsRequiredResponse = Encoding.ASCII.GetBytes(
        "HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n");

    private readonly TcpRejectionLog _rejections = new(logger, TimeProvider.System);

    /// <summary>Prepares an endpoint.</summary>
    /// <param name="listen">The endpoint.</param>
    /// <param name="timeout">The TLS handshake timeout.</param>
    public void Apply(ListenOptions listen, TimeSpan timeout)
    {
        listen.Use(next => connection => CheckAsync(connection, next));
        if (certificates is not null)
        {
            listen.UseHttps(new TlsHandshakeCallbackOptions
            {
                HandshakeTimeout = timeout,
                OnConnection = context => ValueTask.FromResult(
                    certificates.HttpsOptions(reason => Reject(context.Connection, reason))),
            });
        }
    }

    private async Task CheckAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        bool isTls;
        try
        {
            isTls = await BeginsWithTlsAsync(connection.Transport.Input).ConfigureAwait(false);
            if (!isTls && certificates is not null)
            {
                Reject(connection, "it uses no TLS, which this port requires");
                connection.Transport.Output.Write(_tlsRequiredResponse);
                await connection.Transport.Output.FlushAsync().ConfigureAwait(false);
                return;
            }
        }
        catch (IOException)
        {
            // The client disconnected.
            return;
        }

        if (isTls && certificates is null)
        {
            Reject(connection, "it uses TLS, and this port has no certificate");
        }

        await next(connection).ConfigureAwait(false);
    }

    private static async Task<bool> BeginsWithTlsAsync(PipeReader input)
    {
        ReadResult first = await input.ReadAsync().ConfigureAwait(false);
        bool isTls = !first.Buffer.IsEmpty && first.Buffer.FirstSpan[0] == TcpChannel.TlsHandshake;

        // Consumes nothing, so that the next reader gets the same bytes.
        input.AdvanceTo(first.Buffer.Start);
        return isTls;
    }

    private void Reject(BaseConnectionContext connection, string reason)
    {
        _rejections.Flush();
        _rejections.Add(TcpRejection.Certificate, connection.RemoteEndPoint?.ToString() ?? "", reason);
    }
}
