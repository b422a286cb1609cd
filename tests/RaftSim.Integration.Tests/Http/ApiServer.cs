using System.Net;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using RaftSim.Http;
using RaftSim.Runtime;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Http;

/// <summary>The real web host with a server in memory. It includes all of ASP.NET, but no socket.</summary>
internal sealed class ApiServer : IAsyncDisposable
{
    private readonly WebApplication _app;

    private ApiServer(WebApplication app)
    {
        _app = app;
        Client = app.GetTestClient();
    }

    /// <summary>The client for requests to this host.</summary>
    public HttpClient Client { get; }

    /// <summary>The services of the web host.</summary>
    public IServiceProvider Services => _app.Services;

    /// <summary>The paths of all routes, as their endpoints name them.</summary>
    public IEnumerable<string> Routes => _app.Services.GetRequiredService<EndpointDataSource>().Endpoints
        .Select(static endpoint => endpoint.DisplayName!)
        .Where(static name => name.StartsWith('/') && !name.Contains("**", StringComparison.Ordinal));

    public static Task<ApiServer> StartAsync(IOperator server, params string[] allowedOrigins) => StartAsync(
        server, options => Array.ForEach(allowedOrigins, options.AllowedOrigins.Add));

    public static async Task<ApiServer> StartAsync(
        IOperator server,
        Action<OperatorApiOptions> configure,
        TimeProvider? time = null,
        Action<IServiceCollection>? add = null)
    {
        WebApplication app = OperatorWebHost.Create(server, "127.0.0.1:0", builder =>
        {
            builder.WebHost.UseTestServer();
            builder.Services.AddSingleton<TimeProvider>(time ?? new FakeTimeProvider());
            AdmitStub(builder, server);
            builder.Services.Configure(configure);
            add?.Invoke(builder.Services);
        });
        app.MapVariables(server);
        await app.StartAsync();
        return new(app);
    }

    /// <summary>Stops the clock, so that the live page sends no requests of its own to the server.</summary>
    public static void StopClock(WebApplicationBuilder builder) =>
        builder.Services.AddSingleton<TimeProvider>(new FakeTimeProvider());

    /// <summary>Makes the choice that a port for a test's own server needs. <c>Access.Enabled</c> still overrides it.</summary>
    public static void AdmitStub(WebApplicationBuilder builder, IOperator server)
    {
        if (server is not IBuiltInOperator)
        {
            AllowAnonymous(builder);
        }
    }

    /// <summary>Lets a port serve clients without a token.</summary>
    public static void AllowAnonymous(WebApplicationBuilder builder) =>
        builder.Services.Configure<OperatorApiOptions>(static api => api.Access.AllowAnonymous = true);

    /// <summary>Repeats an idempotent request until a leader has served it, where any server may lead at any time.</summary>
    public static Task<Reply> UntilServedAsync(Func<Task<Reply>> send) =>
        Wait.UntilAsync(send, static reply => reply.Status != 500);

    /// <summary>Sends a request and reads the whole reply. A body is sent with its length.</summary>
    public async Task<Reply> SendAsync(
        string method, string path, string? body = null, params (string Name, string Value)[] headers)
    {
        using HttpRequestMessage request = new(new HttpMethod(method), path);
        if (body is not null)
        {
            request.Content = new ByteArrayContent(Encoding.UTF8.GetBytes(body));
        }

        foreach ((string name, string value) in headers)
        {
            Assert.True(request.Headers.TryAddWithoutValidation(name, value));
        }

        return await SendAsync(request);
    }

    public async Task<Reply> SendAsync(HttpRequestMessage request)
    {
        using HttpResponseMessage response = await Client.SendAsync(request);
        Dictionary<string, string> headers = new(StringComparer.OrdinalIgnoreCase);
        foreach ((string name, IEnumerable<string> values) in response.Headers.Concat(response.Content.Headers))
        {
            headers.Add(name, string.Join(", ", values));
        }

        return new(response.StatusCode, headers, await response.Content.ReadAsByteArrayAsync());
    }

    /// <summary>Restores an archive, and returns the response.</summary>
    public async Task<(int Status, string Text)> RestoreAsync(byte[] archive, string? digest = null)
    {
        using HttpRequestMessage request = new(HttpMethod.Put, "/v1/operator/snapshot");
        request.Content = new ByteArrayContent(archive);
        if (digest is not null)
        {
            request.Headers.Add("Digest", digest);
        }

        Reply reply = await SendAsync(request);
        return (reply.Status, reply.Text);
    }

    /// <summary>Sends a GET with a query that no HTTP client would send unchanged.</summary>
    public async Task<Reply> GetRawAsync(string path, string query)
    {
        Microsoft.AspNetCore.Http.HttpContext context = await _app.GetTestServer().SendAsync(context =>
        {
            context.Request.Method = "GET";
            context.Request.Path = path;
            context.Request.QueryString = new("?" + query);
        });
        MemoryStream body = new();
        await context.Response.Body.CopyToAsync(body);
        Dictionary<string, string> none = new(StringComparer.Ordinal);
        return new((HttpStatusCode)context.Response.StatusCode, none, body.ToArray());
    }

    public async ValueTask DisposeAsync()
    {
        Client.Dispose();
        await _app.StopAsync();
        await _app.DisposeAsync();
    }
}

/// <summary>A reply that has been read completely.</summary>
internal sealed record Reply(HttpStatusCode StatusCode, IReadOnlyDictionary<string, string> Headers, byte[] Bytes)
{
    public int Status => (int)StatusCode;

    public string Text => Encoding.UTF8.GetString(Bytes);

    public string? Header(string name) => Headers.GetValueOrDefault(name);

    public string? ContentType => Header("Content-Type");
}
