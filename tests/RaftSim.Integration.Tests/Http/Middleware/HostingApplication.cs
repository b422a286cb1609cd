using System.IO.Compression;
using System.Threading.Channels;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using RaftSim.Grpc;
using RaftSim.Http;
using RaftSim.Integration.Tests.Http.Access;
using RaftSim.Integration.Tests.Transport;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Http.Middleware;

/// <summary>Where a middleware is in the pipeline.</summary>
public enum Position
{
    BeforeRouting,
    AfterRouting,

    /// <summary>This is also the position in a program that calls neither UseRouting nor UseAuthorization itself.</summary>
    AfterAuthorization,
}

/// <summary>How an application says who may call the API.</summary>
public enum Protection
{
    Tokens,
    RequireAuthorization,
    FallbackPolicy,
}

/// <summary>An ASP.NET Core application that serves every kind of endpoint behind one middleware.</summary>
internal sealed class HostingApplication : IAsyncDisposable
{
    private readonly MiddlewareCase _middleware;
    private readonly WebApplication _app;
    private readonly Channel<ServerRequest> _requests = Channel.CreateUnbounded<ServerRequest>();

    private HostingApplication(IOperator server, MiddlewareCase middleware, Position position, Protection protection)
    {
        _middleware = middleware;
        _app = Build(new ObservedServer(server, _requests.Writer), protection);
        UseAt(Position.BeforeRouting);
        _app.UseRouting();
        UseAt(Position.AfterRouting);
        _app.UseAuthentication().UseAuthorization();
        UseAt(Position.AfterAuthorization);
        Map(protection is Protection.RequireAuthorization ? _app.MapGroup("").RequireAuthorization() : _app);

        void UseAt(Position here)
        {
            if (here == position)
            {
                middleware.Use(_app);
            }
        }
    }

    /// <summary>Everything that the application has logged, at any level.</summary>
    public ListeningLogger Log { get; } = new();

    public ManualRequestTimeout.Running Timeouts { get; } = new();

    public static async Task<HostingApplication> StartAsync(
        IOperator server, MiddlewareCase middleware, Position position, Protection protection)
    {
        HostingApplication application = new(server, middleware, position, protection);
        await application._app.StartAsync().DefaultTimeout();
        return application;
    }

    /// <summary>Creates a client whose requests the middleware acts on.</summary>
    public HttpClient CreateClient(string secret) =>
        new(new Handler(_middleware.Send) { InnerHandler = _app.GetTestServer().CreateHandler() })
        {
            BaseAddress = new("http://localhost"),
            Timeout = Wait.Timeout,
            DefaultRequestHeaders = { { "X-Nomad-Token", secret } },
        };

    /// <summary>Creates a gRPC channel whose calls the middleware acts on.</summary>
    public GrpcChannel CreateChannel(string secret) =>
        GrpcChannel.ForAddress("http://localhost", new() { HttpClient = CreateClient(secret), DisposeHttpClient = true });

    /// <summary>Waits until the endpoints have sent their server another request of a type.</summary>
    /// <typeparam name="TRequest">The type.</typeparam>
    public Task NextRequestAsync<TRequest>() =>
        _requests.Reader.ReadAllAsync().AnyAsync(static request => request is TRequest).AsTask().DefaultTimeout();

    public ValueTask DisposeAsync() => _app.DisposeAsync();

    private WebApplication Build(IOperator server, Protection protection)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseTestServer();
        builder.Logging.ClearProviders().SetMinimumLevel(LogLevel.Trace).AddProvider(Log.AsProvider());
        ApiServer.StopClock(builder);
        IServiceCollection services = builder.Services.AddSingleton(server).AddSingleton(Timeouts).AddStateMachineEndpoints();
        StartChecks.AddTo(services);
        SecretAuthentication.AddTo(services);
        services.AddAuthorization(options =>
            options.FallbackPolicy = protection is Protection.FallbackPolicy ? options.DefaultPolicy : null);
        services.Configure<OperatorApiOptions>(api =>
        {
            api.Access.Enabled = protection is Protection.Tokens;
            api.Access.Tokens.Add(new() { Secret = SecretAuthentication.OperatorSecret, IsManagement = true });
        });
        if (protection is Protection.Tokens)
        {
            // No cache keeps the response to a user whom the application has authenticated.
            services.AddAuthentication(SecretAuthentication.Customers);
        }

        _middleware.Add?.Invoke(services);
        return builder.Build();
    }

    private void Map(IEndpointRouteBuilder operators)
    {
        IEndpointConventionBuilder[] calls =
        [
            operators.MapOperatorApi(),
            operators.MapOperatorPage(),
            operators.MapVariables(),
            operators.MapApiPaths([("/notes", ServeNotesAsync)]),
            operators.MapStateMachine(),
        ];
        Array.ForEach(calls, call => _middleware.Convention?.Invoke(call));
        _app.Map("/error", static () => "an error page").AllowAnonymous();
        if (_middleware.HasFallbackPage)
        {
            _app.MapFallback("/{**path}", static () => "a public page").AllowAnonymous();
        }
    }

    private static async Task<IResult> ServeNotesAsync(ApiCall call)
    {
        await call.AuthorizeAsync(static caller => caller.May(PathCapabilities.Read, "default", "notes"));
        return Results.Text("notes for operators");
    }

    private sealed class ObservedServer(IOperator server, ChannelWriter<ServerRequest> requests) : IOperator
    {
        public string Name => server.Name;

        public string Region => server.Region;

        public Task<ServerReply> RequestAsync(ServerRequest request, CancellationToken cancellationToken = default)
        {
            Assert.True(requests.TryWrite(request));
            return server.RequestAsync(request, cancellationToken);
        }
    }

    private sealed class Handler(Action<HttpRequestMessage>? change) : DelegatingHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            change?.Invoke(request);
            HttpResponseMessage response = await base.SendAsync(request, cancellationToken);
            if (response.Content.Headers.ContentEncoding.Contains("br", StringComparer.Ordinal))
            {
                Stream body = await response.Content.ReadAsStreamAsync(cancellationToken);
                response.Content = new StreamContent(new BrotliStream(body, CompressionMode.Decompress));
            }

            return response;
        }
    }
}
