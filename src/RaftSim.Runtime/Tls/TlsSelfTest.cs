using System.IO.Pipelines;
using System.Net.Security;
using System.Security.Authentication;

namespace RaftSim.Runtime;

/// <summary>
/// Tests a certificate with an in-memory handshake. That is the only way to learn whether the platform's TLS stack accepts it,
/// because the stack has its own rules for curves, key sizes and hash functions.
/// </summary>
internal static class TlsSelfTest
{
    /// <summary>Returns why the platform cannot serve TLS with a certificate; <see langword="null"/> if it can.</summary>
    public static string? FindError(SslStreamCertificateContext certificate)
    {
        PipeOptions inline = new(
            readerScheduler: PipeScheduler.Inline, writerScheduler: PipeScheduler.Inline, pauseWriterThreshold: 0,
            useSynchronizationContext: false);
        (LoopbackStream serverEnd, LoopbackStream clientEnd) = LoopbackStream.Connect(inline);
        Task<string?> server = HandshakeAsync(serverEnd, tls => tls.AuthenticateAsServerAsync(
            new SslServerAuthenticationOptions
            {
                ServerCertificateContext = certificate,
                EnabledSslProtocols = TlsCertificates.Versions,
                AllowTlsResume = false,
            }));
        Task<string?> client = HandshakeAsync(clientEnd, tls => tls.AuthenticateAsClientAsync(
            new SslClientAuthenticationOptions
            {
                CertificateChainPolicy = TlsTrust.NewPolicy(),
                RemoteCertificateValidationCallback = (_, presented, _, _) => certificate.TargetCertificate.Equals(presented),
            }));
        string?[] failures = Task.WhenAll(server, client).GetAwaiter().GetResult();
        return failures[0] ?? failures[1];
    }

    private static async Task<string?> HandshakeAsync(Stream connection, Func<SslStream, Task> authenticate)
    {
        SslStream tls = new(connection);
        try
        {
            await authenticate(tls).ConfigureAwait(false);
            return null;
        }
        catch (Exception e) when (e is AuthenticationException or IOException or NotSupportedException
            or System.Security.Cryptography.CryptographicException)
        {
            return e.GetBaseException().Message;
        }
        finally
        {
            // This also closes the connection, which unblocks the other side.
            await tls.DisposeAsync().ConfigureAwait(false);
        }
    }
}
