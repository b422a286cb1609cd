using System.Buffers.Binary;
using System.Net;
using System.Threading.Channels;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using RaftSim.Integration.Tests.Cli.Otlp;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>An OpenTelemetry collector that passes every export to the test.</summary>
internal sealed class Collector : IAsyncDisposable
{
    private readonly WebApplication _app;
    private readonly Channel<ExportMetricsServiceRequest> _exports = Channel.CreateUnbounded<ExportMetricsServiceRequest>();

    private Collector(bool isGrpc)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(
            IPAddress.Loopback, 0, port => port.Protocols = isGrpc ? HttpProtocols.Http2 : HttpProtocols.Http1));
        _app = builder.Build();
        _app.Run(isGrpc ? RespondGrpcAsync : RespondHttpAsync);
    }

    /// <summary>The URL for exports.</summary>
    public string Url => _app.Urls.First();

    /// <summary>The path of the latest export over HTTP.</summary>
    public string? Path { get; private set; }

    /// <summary>The header <c>team</c> of the latest export.</summary>
    public string? Team { get; private set; }

    public static async Task<Collector> StartAsync(bool isGrpc)
    {
        Collector collector = new(isGrpc);
        await collector._app.StartAsync();
        return collector;
    }

    /// <summary>Waits for the next export that meets the condition.</summary>
    public Task<ExportMetricsServiceRequest> WaitForAsync(Func<ExportMetricsServiceRequest, bool> holds) =>
        _exports.Reader.ReadAllAsync().FirstAsync(holds).AsTask().DefaultTimeout("a matching export");

    public async ValueTask DisposeAsync()
    {
        await _app.StopAsync();
        await _app.DisposeAsync();
    }

    private async Task RespondHttpAsync(HttpContext context)
    {
        Path = context.Request.Path;
        Team = context.Request.Headers["team"];
        _exports.Writer.TryWrite(ExportMetricsServiceRequest.Parser.ParseFrom(await ReadAsync(context)));
    }

    // A gRPC message consists of a flag, its length in four bytes, and its content.
    private async Task RespondGrpcAsync(HttpContext context)
    {
        Assert.Equal("/opentelemetry.proto.collector.metrics.v1.MetricsService/Export", context.Request.Path);
        Team = context.Request.Headers["team"];
        byte[] body = await ReadAsync(context);
        Assert.Equal((0, body.Length - 5), (body[0], BinaryPrimitives.ReadInt32BigEndian(body.AsSpan(1))));
        _exports.Writer.TryWrite(ExportMetricsServiceRequest.Parser.ParseFrom(body, 5, body.Length - 5));
        context.Response.ContentType = "application/grpc";
        await context.Response.Body.WriteAsync(new byte[5]);
        context.Response.AppendTrailer("grpc-status", "0");
    }

    private static async Task<byte[]> ReadAsync(HttpContext context)
    {
        await using MemoryStream body = new();
        await context.Request.Body.CopyToAsync(body);
        return body.ToArray();
    }
}
