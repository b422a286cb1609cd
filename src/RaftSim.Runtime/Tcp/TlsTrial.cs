using System.IO.Pipelines;
using System.Net.Security;
using System.Security.Authentication;

namespace RaftSim.Runtime;

/// <summary>
/// Tries a certificate in a handshake in memory. Only that shows whether the platform's TLS accepts it: it has rules of its own
/// for curves, key sizes and hash functions.
/// </summary>
internal static class TlsTrial
{
    /// <summary>Returns why the platform cannot serve TLS with a certificate; <see langword="null"/> if it can.</summary>
    public static string? WhyUnusable(SslStreamCertificateContext certificate)
    {
        PipeOptions inline = new(
            readerScheduler: PipeScheduler.Inline, writerScheduler: PipeScheduler.Inline, pauseWriterThreshold: 0,
            useSynchronizationContext: false);
        Pipe up = new(inline);
        Pipe down = new(inline);
        Task<string?> server = ShakeAsync(up.Reader, down.Writer, tls => tls.AuthenticateAsServerAsync(
            new SslServerAuthenticationOptions
            {
                ServerCertificateContext = certificate,
                EnabledSslProtocols = TlsCertificates.Versions,
                AllowTlsResume = false,
            }));
        Task<string?> client = ShakeAsync(down.Reader, up.Writer, tls => tls.AuthenticateAsClientAsync(
            new SslClientAuthenticationOptions
            {
                CertificateChainPolicy = TlsTrust.NewPolicy(),
                RemoteCertificateValidationCallback = (_, shown, _, _) => certificate.TargetCertificate.Equals(shown),
            }));
        string?[] failures = Task.WhenAll(server, client).GetAwaiter().GetResult();
        return failures[0] ?? failures[1];
    }

    private static async Task<string?> ShakeAsync(PipeReader input, PipeWriter output, Func<SslStream, Task> authenticate)
    {
        SslStream tls = new(new End(input.AsStream(), output.AsStream()));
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
            // Ends the wait of the other side.
            await output.CompleteAsync().ConfigureAwait(false);
            await tls.DisposeAsync().ConfigureAwait(false);
        }
    }

    // One end of the connection.
    private sealed class End(Stream input, Stream output) : Stream
    {
        public override bool CanRead => true;

        public override bool CanWrite => true;

        public override bool CanSeek => false;

        public override long Length => input.Length;

        public override long Position
        {
            get => input.Position;
            set => input.Position = value;
        }

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            input.ReadAsync(buffer, cancellationToken);

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            output.WriteAsync(buffer, cancellationToken);

        public override int Read(byte[] buffer, int offset, int count) => input.Read(buffer, offset, count);

        public override void Write(byte[] buffer, int offset, int count) => output.Write(buffer, offset, count);

        public override void Flush() => output.Flush();

        public override Task FlushAsync(CancellationToken cancellationToken) => output.FlushAsync(cancellationToken);

        public override long Seek(long offset, SeekOrigin origin) => input.Seek(offset, origin);

        public override void SetLength(long value) => output.SetLength(value);
    }
}
