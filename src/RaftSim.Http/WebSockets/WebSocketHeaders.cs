namespace RaftSim.Http;

/// <summary>The headers of the upgrade. None is <c>Authorization</c>, which the application's own authentication reads.</summary>
internal static class WebSocketHeaders
{
    /// <summary>In every request and response: the framing version. A proxy's own responses lack it.</summary>
    public const string Version = "X-RaftSim-Transport";

    /// <summary>The request's <see cref="HandshakeMessage"/>.</summary>
    public const string Hello = "X-RaftSim-Hello";

    /// <summary>The response's <see cref="HandshakeMessage"/>.</summary>
    public const string Challenge = "X-RaftSim-Challenge";

    /// <summary>The client's intermediate CAs, in Base64. ASP.NET Core does not expose those of the TLS handshake.</summary>
    public const string Intermediates = "X-RaftSim-Intermediates";
}
