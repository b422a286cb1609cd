using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace RaftSim.Integration.Tests.Client;

/// <summary>Records the requests to <c>/target</c>, and redirects all others.</summary>
internal sealed class RedirectingServer : IAsyncDisposable
{
    private readonly ConcurrentQueue<string> _requests = new();
    private readonly WebApplication _web;

    private RedirectingServer(bool isSecure, HttpProtocols protocols)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseKestrelHttpsConfiguration().ConfigureKestrel(kestrel => kestrel.Listen(
            IPAddress.Loopback, 0, port => (isSecure ? port.UseHttps(SelfSigned()) : port).Protocols = protocols));
        _web = builder.Build();
        _web.Run(RespondAsync);
    }

    public string Url => _web.Urls.Single();

    /// <summary>The origin of the redirects; empty for a relative location.</summary>
    public string Origin { get; set; } = "";

    public int Status { get; set; } = 307;

    /// <summary>Each recorded request, as "METHOD|TOKEN|AUTHORIZATION|BODY".</summary>
    public string[] Requests => [.. _requests];

    public static async Task<RedirectingServer> StartAsync(bool isSecure = false, HttpProtocols protocols = HttpProtocols.Http1)
    {
        RedirectingServer server = new(isSecure, protocols);
        await server._web.StartAsync();
        return server;
    }

    public ValueTask DisposeAsync() => _web.DisposeAsync();

    private static X509Certificate2 SelfSigned()
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        return new CertificateRequest("CN=server", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.MaxValue);
    }

    private async Task RespondAsync(HttpContext context)
    {
        HttpRequest request = context.Request;
        if (request.Path != "/target")
        {
            context.Response.StatusCode = Status;
            context.Response.Headers.Location = Origin + "/target";
            return;
        }

        // The body of a gRPC call may never end.
        using StreamReader body = new(request.ContentLength is null ? Stream.Null : request.Body);
        _requests.Enqueue($"{request.Method}|{request.Headers["X-Nomad-Token"]}|{request.Headers.Authorization}|"
            + await body.ReadToEndAsync(context.RequestAborted));
        await context.Response.WriteAsync("""{"Path":"a","ModifyIndex":1}""", context.RequestAborted);
    }
}
