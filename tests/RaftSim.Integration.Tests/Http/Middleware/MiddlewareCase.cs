using System.IO.Compression;
using System.Threading.RateLimiting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.HttpOverrides;
using Microsoft.AspNetCore.Rewrite;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;

namespace RaftSim.Integration.Tests.Http.Middleware;

/// <summary>One of ASP.NET Core's middleware components, as an application would configure it.</summary>
/// <param name="Use">Adds it to the pipeline.</param>
internal sealed record MiddlewareCase(Action<WebApplication> Use)
{
    public const string PathBase = "path base";
    public const string ShortCircuit = "short circuit";

    public static IReadOnlyDictionary<string, MiddlewareCase> All { get; } =
        new Dictionary<string, MiddlewareCase>(StringComparer.Ordinal)
        {
            ["output cache"] = new(static app => app.UseOutputCache()) { Add = CacheAllOutput },
            ["output cache of a group"] = new(static app => app.UseOutputCache())
            {
                Add = static services => services.AddOutputCache(),
                Convention = static endpoints => endpoints.CacheOutput(),
            },
            ["output cache and rewriter"] = new(static app => Rewrite(app.UseOutputCache()))
            {
                Add = CacheAllOutput,
                Send = Prefix("/ops"),
            },
            ["response cache"] = new(static app => app.UseResponseCaching().Use(MarkAsPublic))
            {
                Add = static services => services.AddResponseCaching(),
            },
            ["compression"] = new(static app => app.UseResponseCompression())
            {
                Add = static services => services.AddResponseCompression(),
                Send = Header("Accept-Encoding", "br"),
            },
            ["decompression"] = new(static app => app.UseRequestDecompression())
            {
                Add = static services => services.AddRequestDecompression(),
                Send = CompressBody,
            },
            ["rewriter"] = new(Rewrite) { Send = Prefix("/ops") },

            // The application's fallback would match before the path base is removed.
            [PathBase] = new(static app => app.UsePathBase("/base")) { Send = Prefix("/base"), HasFallbackPage = false },
            ["forwarded headers"] = new(static app => app.UseForwardedHeaders(new() { ForwardedHeaders = ForwardedHeaders.All }))
            {
                Send = Header("X-Forwarded-For", "127.0.0.1") + Header("X-Forwarded-Prefix", "/outer"),
            },
            ["method override"] = new(static app => app.UseHttpMethodOverride()) { Send = OverrideMethod },
            ["CORS"] = new(static app => app.UseCors(static all => all.AllowAnyOrigin().AllowAnyHeader().AllowAnyMethod()))
            {
                Add = static services => services.AddCors(),
                Send = Header("Origin", "http://localhost"),
            },
            ["rate limits"] = new(static app => app.UseRateLimiter()) { Add = LimitConcurrency },
            ["request timeouts"] = new(static app => app.UseRequestTimeouts().Use(ManualRequestTimeout.ApplyAsync))
            {
                Add = static services =>
                    services.AddRequestTimeouts(static options => options.DefaultPolicy = new() { Timeout = Wait.Timeout }),
            },
            ["status code pages"] = new(static app => app.UseStatusCodePages()),
            ["status code pages that re-execute"] = new(static app => app.UseStatusCodePagesWithReExecute("/error")),
            ["exception handler"] = new(static app => app.UseExceptionHandler("/error")),
            ["developer exception page"] = new(static app => app.UseDeveloperExceptionPage()),
            ["HTTP logging"] = new(static app => app.UseHttpLogging()) { Add = static services => services.AddHttpLogging() },
            [ShortCircuit] = new(static app => app.MapShortCircuit(StatusCodes.Status404NotFound, "robots.txt"))
            {
                Convention = static endpoints => endpoints.ShortCircuit(),
            },
        };

    /// <summary>Adds its services.</summary>
    public Action<IServiceCollection>? Add { get; init; }

    /// <summary>Applies it to the API's endpoints.</summary>
    public Action<IEndpointConventionBuilder>? Convention { get; init; }

    /// <summary>Changes each request, so that the middleware acts on it.</summary>
    public Action<HttpRequestMessage>? Send { get; init; }

    /// <summary>Whether the application has an anonymous page for unknown paths, as a single-page application does.</summary>
    public bool HasFallbackPage { get; init; } = true;

    private static void CacheAllOutput(IServiceCollection services) =>
        services.AddOutputCache(static cache => cache.AddBasePolicy(static policy => policy.Expire(TimeSpan.FromHours(1))));

    private static void LimitConcurrency(IServiceCollection services) => services.AddRateLimiter(static limits =>
        limits.GlobalLimiter = PartitionedRateLimiter.Create<HttpContext, int>(
            static _ => RateLimitPartition.GetConcurrencyLimiter(0, static _ => new() { PermitLimit = 100 })));

    private static void Rewrite(IApplicationBuilder app) =>
        app.UseRewriter(new RewriteOptions().AddRewrite("^ops/(.*)", "$1", skipRemainingRules: true));

    private static Task MarkAsPublic(HttpContext context, RequestDelegate next)
    {
        context.Response.Headers.CacheControl = "public, max-age=3600";
        return next(context);
    }

    private static Action<HttpRequestMessage> Prefix(string prefix) =>
        request => request.RequestUri = new(request.RequestUri!, prefix + request.RequestUri!.PathAndQuery);

    private static Action<HttpRequestMessage> Header(string name, string value) => request => request.Headers.Add(name, value);

    private static void OverrideMethod(HttpRequestMessage request)
    {
        request.Headers.Add("X-Http-Method-Override", request.Method.Method);
        request.Method = HttpMethod.Post;
    }

    private static void CompressBody(HttpRequestMessage request)
    {
        if (request.Content is not StringContent text)
        {
            return;
        }

        using MemoryStream compressed = new();
        using (GZipStream gzip = new(compressed, CompressionMode.Compress))
        {
            text.CopyTo(gzip, null, CancellationToken.None);
        }

        request.Content = new ByteArrayContent(compressed.ToArray()) { Headers = { ContentEncoding = { "gzip" } } };
    }
}
