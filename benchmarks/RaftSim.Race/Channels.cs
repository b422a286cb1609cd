using Grpc.Net.Client;

namespace RaftSim.Race;

/// <summary>The same gRPC client for all benchmarked clusters.</summary>
internal static class Channels
{
    /// <summary>Returns a client for a port.</summary>
    /// <param name="port">The port.</param>
    /// <param name="certificates">
    /// The directory of the certificate that the port uses; <see langword="null"/> without TLS.
    /// </param>
    public static GrpcChannel To(int port, string? certificates = null)
    {
        SocketsHttpHandler handler = new() { EnableMultipleHttp2Connections = true };
        handler.SslOptions.CertificateChainPolicy = certificates is null ? null : RaceCertificate.Trust(certificates);
        return GrpcChannel.ForAddress(
            $"{(certificates is null ? "http" : "https")}://127.0.0.1:{port}",
            new GrpcChannelOptions { HttpHandler = handler, DisposeHttpClient = true });
    }
}
