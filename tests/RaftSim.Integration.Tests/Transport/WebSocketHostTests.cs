using System.Net;
using System.Net.WebSockets;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using RaftSim.Http;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Tls;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>Tests the WebSocket transport in web applications: authentication, TLS, limits and stopping.</summary>
public sealed class WebSocketHostTests : IAsyncLifetime, IDisposable
{
    private const string Secret = "a secret of some length";

    private readonly int[] _ports = ChildServer.FreePorts(3);
    private readonly List<WebApplication> _apps = [];
    private readonly ListeningLogger _log = new();

    // Created on first use, so that the tests without TLS also run under Wine.
    private TestAuthority? _authority;

    private TestAuthority Authority => _authority ??= new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_apps.Select(static async app =>
    {
        await (app.Lifetime.ApplicationStarted.IsCancellationRequested ? app.StopAsync() : Task.CompletedTask);
        await app.DisposeAsync();
    }));

    public void Dispose() => _authority?.Dispose();

    [Theory]
    [InlineData(Engines.Builtin)]
    [InlineData(Engines.DotNext)]
    [Vetted]
    public Task A_stopping_leader_hands_over_and_its_web_server_ends(string engine) =>
        StopLeaderAsync(WithSecret, isHttps: false, engine);

    [Theory]
    [InlineData(Engines.Builtin)]
    [InlineData(Engines.DotNext)]
    public Task With_HTTPS_a_stopping_leader_hands_over_and_its_web_server_ends(string engine) =>
        StopLeaderAsync(WithCertificate(Authority), isHttps: true, engine);

    [Theory]
    [InlineData(null, null)]
    [InlineData("X-RaftSim-Secret", "wrong")]
    [InlineData("X-RaftSim-Secret", Secret)]
    public async Task A_client_without_the_credentials_is_refused(string? header, string? value)
    {
        await StartAsync(0, WithSecret);

        Assert.Equal(HttpStatusCode.Forbidden, await StatusOfAsync(header, value));
        await _log.LineWithAsync("it does not have the shared secret");
    }

    [Fact]
    public async Task A_browser_is_refused_even_without_authentication()
    {
        await StartAsync(0, static options => options.AllowAnonymous = true);

        Assert.Equal(HttpStatusCode.SwitchingProtocols, await StatusOfAsync(null, null));
        Assert.Equal(HttpStatusCode.Forbidden, await StatusOfAsync("Origin", "http://127.0.0.1"));
    }

    [Fact]
    public async Task A_server_with_another_secret_learns_that_it_is_refused()
    {
        await StartAsync(0, WithSecret);
        await StartAsync(1, static options => options.Secret = Secret + "?");

        await _log.LineWithAsync("does not accept this server's credentials");
    }

    [Fact]
    public async Task With_HTTPS_a_client_certificate_from_another_authority_is_refused()
    {
        using TestAuthority other = new("other authority");
        await StartAsync(0, WithCertificate(Authority), isHttps: true);
        await StartAsync(1, WithCertificate(other), isHttps: true);

        await _log.LineWithAsync("its certificate is not signed by a CA in CertificateAuthority");
    }

    [Fact]
    public async Task With_HTTPS_the_secret_is_not_sent_to_a_web_server_that_is_not_trusted()
    {
        await StartAsync(0, WithSecret, isHttps: true);
        await StartAsync(1, WithSecret, isHttps: true);

        await _log.LineWithAsync("The remote certificate is invalid");
    }

    [Fact]
    public async Task A_frame_that_is_too_large_ends_its_connection()
    {
        await StartAsync(0, static options => options.AllowAnonymous = true);
        using ClientWebSocket client = new() { Options = { Proxy = null } };
        await client.ConnectAsync(new($"ws://127.0.0.1:{_ports[0]}/raft"), CancellationToken.None);
        await client.SendAsync("RaftSim 1 bulk\n"u8.ToArray(), WebSocketMessageType.Binary, true, CancellationToken.None);
        await client.ReceiveAsync(new byte[64], CancellationToken.None);

        await client.SendAsync(new byte[] { 0, 0, 0, 2, 0, 0, 0, 0 }, WebSocketMessageType.Binary, true, CancellationToken.None);

        await _log.LineWithAsync("a frame of 33554432 bytes");
        await Assert.ThrowsAsync<WebSocketException>(() => client.ReceiveAsync(new byte[64], CancellationToken.None));
    }

    [Theory]
    [InlineData(null, "Secret: must be set, unless ClientCertificate or AllowAnonymous is")]
    [InlineData("short", "Secret: must have at least 16 characters, not 5")]
    public async Task A_program_without_authentication_does_not_start(string? secret, string problem)
    {
        Exception failure =
            await Assert.ThrowsAsync<OptionsValidationException>(() => StartAsync(0, options => options.Secret = secret));

        Assert.Contains(problem, failure.Message, StringComparison.Ordinal);
    }

    private static void WithSecret(RaftWebSocketOptions options) => options.Secret = Secret;

    private static ServerHost ServerOf(WebApplication app) => app.Services.GetRequiredService<ServerHost>();

    private Action<RaftWebSocketOptions> WithCertificate(TestAuthority issuer) => options =>
    {
        options.ClientCertificate = TestAuthority.Load(issuer.Issue());
        options.CertificateAuthority = X509CertificateLoader.LoadCertificateFromFile(Authority.CaFile);
    };

    // The shutdown timeout is infinite, so a web server that waited for the peers' connections would hang.
    private async Task StopLeaderAsync(Action<RaftWebSocketOptions> configure, bool isHttps, string engine)
    {
        for (int server = 0; server < 3; server++)
        {
            await StartAsync(server, configure, isHttps, engine);
        }

        await Quick.AddAsync(ServerOf(_apps[0]), 1);
        using PeriodicTimer poll = new(Quick.StateInterval);
        WebApplication? leader = await Quick.RetryAsync(
            async () => await poll.WaitForNextTickAsync()
                ? _apps.Find(static app => ServerOf(app).Status is { Role: RaftRole.Leader, Configuration.VoterCount: 3 })
                : null,
            static found => found is null);
        await leader!.StopAsync().WaitAsync(Quick.SafetyNet);

        Assert.NotEqual(RaftRole.Leader, ServerOf(leader).Status.Role);
        await Quick.AddAsync(ServerOf(_apps.First(app => app != leader)), 1);
    }

    private async Task<HttpStatusCode> StatusOfAsync(string? header, string? value)
    {
        using ClientWebSocket client = new() { Options = { CollectHttpResponseDetails = true, Proxy = null } };
        client.Options.SetRequestHeader(header ?? "X-Other", value);
        await client.ConnectAsync(new($"ws://127.0.0.1:{_ports[0]}/raft"), CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        return client.HttpStatusCode;
    }

    private async Task StartAsync(
        int server, Action<RaftWebSocketOptions> configure, bool isHttps = false, string engine = Engines.Builtin)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, _ports[server], listen =>
            _ = !isHttps ? listen : listen.UseHttps(new HttpsConnectionAdapterOptions
            {
                ServerCertificate = TestAuthority.Load(Authority.Issue()),
                ClientCertificateMode = ClientCertificateMode.AllowCertificate,
                ClientCertificateValidation = static (_, _, _) => true,
            })));
        builder.Logging.AddProvider(_log.AsProvider());
        builder.Services.AddRoutingCore().AddSingleton<IStateMachine>(new SumMachine())
            .Configure<HostOptions>(static host => host.ShutdownTimeout = Timeout.InfiniteTimeSpan)
            .AddRaftWebSockets(configure)
            .AddRaftServer(
                options =>
                {
                    Quick.Configure(options);
                    (options.Name, options.Engine, options.Ephemeral) = ($"s{server}", Engines.Of(engine), true);
                    options.Tcp = TestTransports.WithShortBackoff;
                    for (int peer = 0; peer < _ports.Length; peer++)
                    {
                        options.Peers.Add(new($"s{peer}", new($"127.0.0.1:{_ports[peer]}")));
                    }
                },
                exitOnUncaughtFailure: false);
        WebApplication app = builder.Build();
        _apps.Add(app);
        app.MapRaftWebSockets();
        await app.StartAsync();
    }
}
