using System.Net;
using System.Net.WebSockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftSim.Http;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Raft;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>Tests the WebSocket transport in web applications: start, stop, paths, and the causes of failures.</summary>
public sealed class WebSocketHostTests
{
    private static readonly WebHostSetup _anonymous = new() { WebSockets = static options => options.AllowAnonymous = true };

    [Theory]
    [InlineData(Engines.Builtin)]
    [InlineData(Engines.DotNext)]
    [Vetted]
    public async Task A_stopping_leader_hands_over_and_its_web_server_ends(string engine)
    {
        await using WebHosts hosts = new(engine: engine);
        await hosts.StartAllAsync();
        int leader = await hosts.StabilizeAsync();
        ServerHost server = hosts.ServerOf(leader);

        await hosts.StopAsync(leader);

        Assert.NotEqual(RaftRole.Leader, server.Status.Role);
        await TestBed.AddAsync(hosts.ServerOf((leader + 1) % 3), 1);
        Assert.DoesNotContain(hosts.WebServerLog.Lines, static line => line.StartsWith("Error", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(Engines.Builtin, true)]
    [InlineData(Engines.DotNext, true)]
    [InlineData(Engines.Builtin, false)]
    [Slow]
    public async Task A_request_in_flight_uses_Raft_while_its_host_stops(string engine, bool isDecorated)
    {
        await using WebHosts hosts = new(engine: engine);
        TaskCompletionSource arrived = new();
        TaskCompletionSource released = new();
        await hosts.StartAllAsync(new()
        {
            Builder = builder =>
            {
                if (!isDecorated)
                {
                    builder.WebHost.UseKestrelCore();
                }
            },
            Map = app =>
            {
                app.MapRaftWebSockets();
                app.MapGet("/", async context =>
                {
                    await (arrived.TrySetResult() ? released.Task : Task.CompletedTask);
                    await TestBed.AddAsync(context.RequestServices.GetRequiredService<ServerHost>(), 1);
                });
            },
        });
        int leader = await hosts.StabilizeAsync();
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        Uri url = new($"http://{hosts.AddressOf(leader)}/");
        Task<HttpResponseMessage> inFlight = http.GetAsync(url);
        await arrived.Task.DefaultTimeout();

        Task stopping = hosts.StopAsync(leader);
        using HttpResponseMessage later = await Wait.UntilAsync(() => http.GetAsync(url), static one => !one.IsSuccessStatusCode);
        released.SetResult();

        Assert.Equal((HttpStatusCode.OK, HttpStatusCode.ServiceUnavailable), ((await inFlight).StatusCode, later.StatusCode));
        Assert.True(new RaftSim.Client.ApiResponse(503, "", await later.Content.ReadAsStringAsync()).IsSafeToRetry);
        await stopping;
    }

    [Theory]
    [InlineData(Engines.Builtin)]
    [InlineData(Engines.DotNext)]
    [Slow]
    public async Task A_hosted_service_uses_Raft_while_it_starts_and_stops(string engine)
    {
        await using WebHosts hosts = new(engine: engine);
        await hosts.StartAllAsync(new()
        {
            Builder = static builder => builder.Services.AddHttpContextAccessor().AddHostedService<WritingService>(),
            Map = static app =>
            {
                app.MapRaftWebSockets();
                app.MapGet("/", static context =>
                {
                    context.Response.OnStarting(() =>
                    {
                        context.Response.StatusCode = new HttpContextAccessor().HttpContext == context ? 200 : 500;
                        return Task.CompletedTask;
                    });
                    return Task.CompletedTask;
                });
            },
        });
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        Assert.Equal(HttpStatusCode.OK, (await http.GetAsync(new Uri($"http://{hosts.AddressOf(0)}/"))).StatusCode);
        WritingService service = hosts[0].Services.GetServices<IHostedService>().OfType<WritingService>().Single();
        service.WritesAtStop = true;

        await hosts.StopAsync(0);

        Assert.Equal(2, service.Writes);
    }

    [Theory]
    [InlineData(true, "set Secrets instead of AllowAnonymous")]
    [InlineData(false, "call AddRaftWebSockets after UseKestrel")]
    public async Task A_start_that_cannot_be_unblocked_is_explained(bool isAnonymous, string advice)
    {
        await using WebHosts hosts = new();
        Task explained = hosts.Log.LineWithAsync($"make it a BackgroundService, or {advice}");

        await hosts.StartAsync(0, (isAnonymous ? _anonymous : new()) with
        {
            Builder = builder =>
            {
                if (!isAnonymous)
                {
                    builder.WebHost.UseKestrelCore();
                }

                builder.Services.AddHostedService(_ => new WaitingService(explained));
            },
        });

        Assert.True(explained.IsCompletedSuccessfully);
    }

    [Theory]
    [InlineData("group")]
    [InlineData("group that a proxy adds")]
    [InlineData("prefix that a proxy strips")]
    [Slow]
    public async Task Servers_find_each_other_under_a_prefix(string prefix)
    {
        await using WebHosts hosts = new(servers: 2);
        bool isStripped = prefix is "prefix that a proxy strips";

        await hosts.StartAllAsync(new()
        {
            WebSockets = options =>
            {
                options.Secrets.Add(WebHosts.Secret);
                options.PeerPath = isStripped ? "/app/raft" : null;
            },
            Map = app =>
            {
                app.Use((context, next) =>
                {
                    string path = context.Request.Path;
                    string added = prefix is "group" ? "" : "/internal";
                    context.Request.Path = isStripped ? path["/app".Length..] : added + path;
                    return next(context);
                });
                app.UseRouting();
                app.MapGroup(isStripped ? "" : "/internal").MapRaftWebSockets();
            },
        });
    }

    // The cache lets one request at a time fetch a URL, and a WebSocket's request lasts as long as its connection.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Slow]
    public async Task Servers_connect_through_the_output_cache_and_despite_a_fallback_policy(bool isBeforeRouting)
    {
        await using WebHosts hosts = new();

        await hosts.StartAllAsync(new()
        {
            // Without a secret, no connection bypasses the middleware while its host starts.
            WebSockets = _anonymous.WebSockets,
            Builder = builder => builder.Services
                .AddAuthorization(static options => options.FallbackPolicy = options.DefaultPolicy)
                .AddOutputCache(cache => cache.AddBasePolicy(policy => policy.With(_ => isBeforeRouting))),
            Map = app =>
            {
                _ = isBeforeRouting ? app.UseOutputCache().UseRouting() : app.UseRouting().UseOutputCache();
                app.UseAuthorization();
                app.MapGroup("").CacheOutput().MapRaftWebSockets();
            },
        });

        await hosts.StabilizeAsync();
    }

    [Theory]
    [InlineData("mapped port", "set UseTls to false")]
    [InlineData("not mapped", "must call MapRaftWebSockets; if the path has another prefix, set PeerPath")]
    [InlineData("host filter", "add 127.0.0.1 to its AllowedHosts")]
    [InlineData("redirection", "it redirects to https://127.0.0.1:444/raft; use the HTTPS ports")]
    [InlineData("no upgrade", "pass the headers Upgrade and Connection")]
    [InlineData("HTTP/2", "must allow HTTP/1.1 (Kestrel's Protocols)")]
    public async Task A_failure_to_connect_names_its_cause_and_the_setting(string cause, string advice)
    {
        await using WebHosts hosts = new(servers: 2);
        if (cause is "mapped port")
        {
            hosts.AddProxies();
        }

        WebHostSetup setup = new()
        {
            Listen = listen => listen.Protocols = cause is "HTTP/2" ? HttpProtocols.Http2 : HttpProtocols.Http1,
            Builder = static builder => builder.Services
                .AddHostFiltering(static filter => filter.AllowedHosts = ["example.test"])
                .AddHttpsRedirection(static redirection => redirection.HttpsPort = 444),
            Map = app =>
            {
                switch (cause)
                {
                    case "host filter":
                        app.UseHostFiltering();
                        break;
                    case "redirection":
                        app.UseHttpsRedirection();
                        break;
                    case "no upgrade":
                        app.Use(static (context, next) =>
                        {
                            context.Request.Headers.Remove("Upgrade");
                            return next(context);
                        });
                        break;
                }

                if (cause is not "not mapped")
                {
                    app.MapRaftWebSockets();
                }
            },
        };

        await hosts.StartAsync(0, setup);
        await hosts.StartAsync(1, setup);

        Assert.StartsWith("Warning: Cannot reach", await hosts.Log.LineWithAsync(advice), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Engines.Builtin, "192.0.2.1")]
    [InlineData(Engines.DotNext, "s0.invalid")]
    public async Task Plain_http_beyond_loopback_must_be_asked_for(string engine, string host)
    {
        await using WebHosts hosts = new(servers: 1, engine);

        // A single server connects to no address.
        void Advertise(RaftServerOptions options) => options.Peers[0] = new("s0", new($"{host}:{hosts.PortOf(0)}"));

        ServerFailedException refusal =
            await Assert.ThrowsAsync<ServerFailedException>(() => hosts.StartAsync(0, new() { Server = Advertise }));

        Assert.Matches($"{host}:.* serves plain HTTP.* set UseTls to false", refusal.Message);

        // A hosted service that waits for Raft would delay the refusal forever, so the cause is logged.
        Task explained = hosts.Log.LineWithAsync($"correct this: {refusal.Message}");
        WebHostSetup waiting = new()
        {
            Server = Advertise, Builder = builder => builder.Services.AddHostedService(_ => new WaitingService(explained)),
        };
        await Assert.ThrowsAsync<ServerFailedException>(() => hosts.StartAsync(0, waiting));

        await hosts.StartAllAsync(WebHostSetup.BehindPlainProxy with { Server = Advertise });
        await hosts.StartAllAsync(_anonymous with { Server = Advertise });
    }

    [Fact]
    public async Task An_anonymous_endpoint_that_other_machines_can_reach_is_reported()
    {
        await using WebHosts hosts = new();

        await hosts.StartAsync(0, _anonymous);
        await hosts.StartAsync(1, _anonymous with { Bind = IPAddress.Any });

        Assert.Equal(
            $"Warning: Other machines can reach s1 at 0.0.0.0:{hosts.PortOf(1)}, which has no authentication of servers "
            + "(RaftWebSocketOptions.Secrets) and no HTTPS between servers",
            await hosts.Log.LineWithAsync("Other machines"));
    }

    [Fact]
    public async Task Framing_version_1_is_refused_as_too_old()
    {
        await using WebHosts hosts = new();
        await hosts.StartAsync(0, _anonymous);
        using ClientWebSocket client = new() { Options = { Proxy = null } };
        await client.ConnectAsync(new($"ws://{hosts.AddressOf(0)}/raft"), CancellationToken.None);

        await client.SendAsync("RaftSim 1 bulk\n"u8.ToArray(), WebSocketMessageType.Binary, true, CancellationToken.None);

        await hosts.Log.LineWithAsync("too old for this server: upgrade the cluster to 0.14.0 first");
        await WebHosts.AssertClosedAsync(client);
    }

    [Fact]
    public async Task A_frame_that_is_too_large_ends_its_connection()
    {
        await using WebHosts hosts = new();
        await hosts.StartAsync(0, _anonymous);
        using ClientWebSocket client = new() { Options = { Proxy = null } };
        await client.ConnectAsync(new($"ws://{hosts.AddressOf(0)}/raft"), CancellationToken.None);
        await client.SendAsync("RaftSim 2 bulk\n"u8.ToArray(), WebSocketMessageType.Binary, true, CancellationToken.None);
        await client.ReceiveAsync(new byte[64], CancellationToken.None).DefaultTimeout();

        await client.SendAsync(new byte[] { 0, 0, 0, 2, 0, 0, 0, 0 }, WebSocketMessageType.Binary, true, CancellationToken.None);

        await hosts.Log.LineWithAsync("a frame of 33554432 bytes");
        await WebHosts.AssertClosedAsync(client);
    }

    private sealed class WritingService(ServerHost server) : IHostedService
    {
        public bool WritesAtStop { get; set; }

        public int Writes { get; private set; }

        public Task StartAsync(CancellationToken cancellationToken) => WriteAsync();

        public Task StopAsync(CancellationToken cancellationToken) => WritesAtStop ? WriteAsync() : Task.CompletedTask;

        private async Task WriteAsync()
        {
            await TestBed.AddAsync(server, 1);
            Writes++;
        }
    }

    private sealed class WaitingService(Task awaited) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => awaited;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
