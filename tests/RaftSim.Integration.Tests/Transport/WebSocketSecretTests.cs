using System.Net;
using System.Net.WebSockets;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using RaftSim.Http;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>Tests the challenge and response of the WebSocket transport, and the rotation of its secret.</summary>
public sealed class WebSocketSecretTests
{
    private const string NewSecret = "another secret of some length";
    private const string RefusedSecret = "the shared secret";

    [Theory]
    [InlineData("X-Other", null)]
    [InlineData(WebSocketHeaders.Hello, "1 2 3 4 5")]
    [Vetted]
    public async Task A_client_without_the_credentials_is_refused(string header, string? value)
    {
        await using WebHosts hosts = new();
        await hosts.StartAsync(0);

        Assert.Equal((HttpStatusCode.Forbidden, null), await hosts.UpgradeAsync(0, header, value));
        await hosts.Log.LineWithAsync($"it does not have {RefusedSecret}");
    }

    // The MACs are from an independent implementation of TRANSPORT.md. The flag may have any value.
    [Theory]
    [InlineData("0", "92E624B9DF3F6A00A4FBDF45C5D38D238735F3E474CA0FA067A66FF6F21AD171")]
    [InlineData("1", "E7AC99B1567226C1BB725C7373A669798EFEB3CAF6D3514C2E04200AC3407DDC")]
    public void A_hello_has_the_format_of_the_last_release(string flag, string mac)
    {
        byte[][] keys = [HandshakeMessage.KeyOf(WebHosts.Secret)];

        Assert.NotNull(HandshakeMessage.Verify($"{new string('A', 32)} a%3A1 b%3A2 {flag} {mac}", keys, null));
        Assert.Equal(["a%3A1", "b%3A2", "1"], new HandshakeMessage(new("a:1"), new("b:2")).ToHeader(keys, null).Split(' ')[1..4]);
    }

    [Theory]
    [InlineData(Engines.Builtin)]
    [InlineData(Engines.DotNext)]
    [Slow]
    public async Task A_server_starts_with_the_marker_file_of_earlier_releases(string engine)
    {
        await using WebHosts hosts = new(engine: engine, usesDisk: true);
        await hosts.StartAllAsync();
        ClusterId cluster = hosts.ServerOf(0).Status.Cluster;
        await File.WriteAllBytesAsync(Path.Combine(hosts.DirectoryOf(0), "websocket-upgraded"), []);

        await hosts.RestartEachAsync(new());

        Assert.Equal(cluster, hosts.ServerOf(0).Status.Cluster);
    }

    [Fact]
    [Vetted]
    public async Task A_browser_is_refused_even_without_authentication()
    {
        await using WebHosts hosts = new();
        await hosts.StartAsync(0, new() { WebSockets = static options => options.AllowAnonymous = true });

        Assert.Equal(HttpStatusCode.SwitchingProtocols, (await hosts.UpgradeAsync(0, "X-Other", null)).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await hosts.UpgradeAsync(0, "Origin", "http://127.0.0.1")).Status);
    }

    [Fact]
    public async Task A_server_with_another_secret_learns_that_it_is_refused()
    {
        await using WebHosts hosts = new();
        await hosts.StartAsync(0);
        await hosts.StartAsync(1, With(NewSecret));

        await hosts.Log.LineWithAsync("does not accept this server's credentials");
    }

    [Theory]
    [InlineData(null, null, "Secrets: must have one, unless ClientCertificate or AllowAnonymous is")]
    [InlineData("short", null, "Secret: must have at least 16 characters, not 5")]
    [InlineData(WebHosts.Secret, "", "Secrets: each must have at least 16 characters, not 0")]
    [Vetted]
    public async Task A_program_without_authentication_does_not_start(string? secret, string? other, string problem)
    {
        await using WebHosts hosts = new();
        Action<RaftWebSocketOptions> configure = options => options.Secret = secret;

        Exception failure = await Assert.ThrowsAsync<OptionsValidationException>(
            () => hosts.StartAsync(0, new() { WebSockets = configure + (other is null ? null : With(other).WebSockets) }));

        Assert.Contains(problem, failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task What_a_joined_address_receives_opens_no_server_not_even_its_sender()
    {
        await using WebHosts hosts = new(servers: 2);
        await hosts.StartAllAsync();
        await using WebListener listener = await WebListener.StartAsync(hosts.PortOf(2));
        _ = hosts.ServerOf(0).RequestAsync(new JoinRequest([hosts.AddressOf(2)]));

        HeaderDictionary received = await listener.NextRequestAsync();

        Assert.Equal(
            [WebSocketHeaders.Hello, WebSocketHeaders.Version],
            received.Keys.Where(static name => name.StartsWith("X-", StringComparison.Ordinal)).Order(StringComparer.Ordinal));
        foreach (int server in (int[])[0, 1])
        {
            string hello = received[WebSocketHeaders.Hello]!;
            string readdressed = hello.Replace($"%3A{hosts.PortOf(2)}", $"%3A{hosts.PortOf(server)}", StringComparison.Ordinal);
            Assert.Equal(HttpStatusCode.MisdirectedRequest, (await UpgradeAsync(hello)).Status);
            Assert.Equal(HttpStatusCode.Forbidden, (await UpgradeAsync(readdressed)).Status);

            Task<(HttpStatusCode Status, string?)> UpgradeAsync(string value) =>
                hosts.UpgradeAsync(server, WebSocketHeaders.Hello, value);
        }
    }

    [Theory]
    [InlineData("none")]
    [InlineData("reflected")]
    [InlineData("relayed")]
    public async Task A_listener_without_its_own_challenge_gets_neither_a_proof_nor_a_message(string challenge)
    {
        await using WebHosts hosts = new(servers: 2);
        await hosts.StartAllAsync();
        TaskCompletionSource<Exception?> outcome = new();
        await using WebListener listener = await WebListener.StartAsync(hosts.PortOf(2), async context =>
        {
            string hello = context.Request.Headers[WebSocketHeaders.Hello]!;
            context.Response.Headers[WebSocketHeaders.Challenge] = challenge switch
            {
                "reflected" => hello,
                "relayed" => (await hosts.UpgradeAsync(1, WebSocketHeaders.Hello, hello)).Challenge ?? "missing",
                _ => null,
            };
            using WebSocket socket = await context.WebSockets.AcceptWebSocketAsync();
            Task receiving = socket.ReceiveAsync(new byte[1], CancellationToken.None);
            outcome.TrySetResult(await Record.ExceptionAsync(() => receiving));
        });

        _ = hosts.ServerOf(0).RequestAsync(new JoinRequest([hosts.AddressOf(2)]));

        Assert.NotNull(await outcome.Task.DefaultTimeout());
    }

    [Fact]
    [Vetted]
    public async Task A_recorded_connection_cannot_be_replayed()
    {
        await using WebHosts hosts = new(servers: 2);
        TcpProxy[] proxies = hosts.AddProxies();
        await hosts.StartAllAsync(WebHostSetup.BehindPlainProxy);
        using RawPeer eavesdropper = await RawPeer.ConnectAsync(new IPEndPoint(IPAddress.Loopback, hosts.PortOf(0)));

        await eavesdropper.SendAsync([.. proxies[0].Recorded.SelectMany(static bytes => bytes)]);

        await hosts.Log.LineWithAsync($"it has not proved {RefusedSecret}");
    }

    [Fact]
    public void No_key_can_be_derived_from_the_hash_that_release_0_4_0_disclosed()
    {
        string secret = new('x', 100);
        byte[] disclosed = SHA256.HashData(Encoding.UTF8.GetBytes(secret));
        string hello = new HandshakeMessage(new("a:1"), new("b:1")).ToHeader([disclosed], null);

        Assert.NotNull(HandshakeMessage.Verify(hello, [Encoding.UTF8.GetBytes(secret)], null));
        Assert.Null(HandshakeMessage.Verify(hello, [HandshakeMessage.KeyOf(secret)], null));
    }

    [Fact]
    public async Task A_server_joins_through_an_alias_of_a_member()
    {
        await using WebHosts hosts = new(servers: 1);
        await hosts.StartAllAsync();

        await hosts.StartAsync(1, new()
        {
            Server = options =>
            {
                options.Address = hosts.AddressOf(1);
                options.Join.Add(new($"localhost:{hosts.PortOf(0)}"));
            },
        });

        await TestBed.AddAsync(hosts.ServerOf(1), 1);
        Assert.Equal(hosts.ServerOf(0).Status.Cluster, hosts.ServerOf(1).Status.Cluster);
    }

    [Theory]
    [InlineData(Engines.Builtin)]
    [InlineData(Engines.DotNext)]
    [Slow]
    public async Task The_secret_rotates_by_two_rolling_restarts(string engine)
    {
        await using WebHosts hosts = new(engine: engine, usesDisk: true);
        await hosts.StartAllAsync();

        await hosts.RestartEachAsync(With(NewSecret, WebHosts.Secret));
        await hosts.RestartEachAsync(With(NewSecret));

        Assert.Null(hosts.Log.Find(RefusedSecret));
        await Assert.ThrowsAsync<WebSocketException>(() => ConnectAsync(hosts, WebHosts.Secret));
    }

    [Fact]
    public async Task A_reload_rotates_the_secret_and_closes_the_connections_of_the_old_one()
    {
        await using WebHosts hosts = new();
        ConfigurationManager settings = new();
        settings.AddInMemoryCollection([new("Secret", WebHosts.Secret)]);
        await hosts.StartAllAsync(new()
        {
            WebSockets = static _ => { },
            Server = static options => options.Tcp =
                static tcp => TestTransports.WithShortBackoff(tcp) with { WriteTimeout = RawPeer.WriteTimeout },
            Builder = builder => builder.Services.Configure<RaftWebSocketOptions>(settings),
        });
        using ClientWebSocket former = await ConnectAsync(hosts, WebHosts.Secret);

        Reload("Secrets:0", "short");
        await hosts.Log.LineWithAsync("Error: The previous RaftWebSocketOptions stay in use: Secrets: each must");
        Reload("Secrets:0", NewSecret);
        await hosts.Log.LineWithAsync("open connections continue");
        Reload("Secret", NewSecret);

        await WebHosts.AssertClosedAsync(former);
        await hosts.WriteThroughAllAsync();
        await Assert.ThrowsAsync<WebSocketException>(() => ConnectAsync(hosts, WebHosts.Secret));

        void Reload(string key, string value)
        {
            settings[key] = value;
            ((IConfigurationRoot)settings).Reload();
        }
    }

    [Fact]
    public async Task A_stop_check_names_the_voters_that_have_no_common_secret()
    {
        await using WebHosts hosts = new(usesDisk: true);
        WebHostSetup both = With(NewSecret, WebHosts.Secret);
        await hosts.StartAllAsync(both);
        int leader = await hosts.StabilizeAsync();

        await hosts.StartAsync((leader + 1) % 3, With(WebHosts.Secret));
        await hosts.StartAsync((leader + 2) % 3, With(NewSecret));
        await StopCommands.WaitForRefusalAsync(
            hosts.ServerOf(leader), $"s{leader}", "cannot open a new connection to", "does not accept this server's credentials");

        await hosts.StartAsync((leader + 1) % 3, both);
        await StopCommands.WaitUntilSafeAsync(hosts.ServerOf(leader), $"s{leader}");
    }

    private static WebHostSetup With(params string[] secrets) =>
        new() { WebSockets = options => Array.ForEach(secrets, options.Secrets.Add) };

    // Opens a connection that has delivered a frame. It sends no keepalives.
    private static async Task<ClientWebSocket> ConnectAsync(WebHosts hosts, string secret)
    {
        byte[] key = HandshakeMessage.KeyOf(secret);
        HandshakeMessage hello = new(new("127.0.0.1:1"), hosts.AddressOf(0));
        ClientWebSocket client = new() { Options = { CollectHttpResponseDetails = true, Proxy = null } };
        client.Options.SetRequestHeader(WebSocketHeaders.Hello, hello.ToHeader([key], null));
        await client.ConnectAsync(new($"ws://{hosts.AddressOf(0)}/raft"), CancellationToken.None);
        string challenge = client.HttpResponseHeaders![WebSocketHeaders.Challenge].Single();
        await SendAsync([.. HandshakeMessage.Verify(challenge, [key], hello)!.Value.Message.ProofOf(key, hello)]);
        await SendAsync([.. "RaftSim 2 bulk\n"u8]);
        await client.ReceiveAsync(new byte[64], CancellationToken.None).DefaultTimeout();
        await SendAsync(RawPeer.Frame([0]));
        return client;

        Task SendAsync(byte[] bytes) => client.SendAsync(bytes, WebSocketMessageType.Binary, true, CancellationToken.None);
    }
}
