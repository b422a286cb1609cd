using System.Buffers;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using RaftSim.Grpc;
using RaftSim.Http;
using RaftSim.Integration.Tests.Grpc;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Tls;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http.Access;

/// <summary>Tests the access control of the web servers that the library creates beside an application.</summary>
public sealed class SecondPortTests
{
    private const string Manager = "a-manager-with-more-than-16-characters";

    [Theory]
    [InlineData("0.0.0.0:4646", false)]
    [InlineData("[::]:4646", false)]
    [InlineData("192.0.2.1:4646", false)]
    [InlineData("0.0.0.0:4650", true)]
    [Vetted]
    public async Task A_port_beyond_loopback_does_not_start_unprotected(string listen, bool isGrpc)
    {
        await using WebApplication port = isGrpc
            ? StateMachineWebHost.Create(new FakeOperator(), listen, builder => builder.WebHost.UseTestServer())
            : Create(new FakeOperator(), listen);

        ServerFailedException refusal = await Assert.ThrowsAsync<ServerFailedException>(() => port.StartAsync());

        Assert.StartsWith($"any machine that reaches {listen} ", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("127.0.0.2:4646", false)]
    [InlineData("[::1]:4646", false)]
    [InlineData("0.0.0.0:4646", true)]
    public async Task A_port_serves_without_tokens_on_loopback_or_if_it_says_so(string listen, bool allowsAnonymous)
    {
        await using ServerHost server = await TestBed.StartSingleAsync();
        await using WebApplication port = Create(server, listen, access => access.AllowAnonymous = allowsAnonymous);

        await port.StartAsync();

        Assert.Equal(200, await StatusOfAsync(port));
    }

    // A listener that the program adds asks for no certificate.
    [Fact]
    [Vetted]
    public void A_port_that_verifies_certificates_admits_no_client_without_one()
    {
        using TestAuthority authority = new();
        TlsOptions files = authority.Issue();
        files.VerifyHttpsClient = true;
        using TlsCertificates certificates = TlsCertificates.Open(files);
        OwnPort port = new(IPEndPoint.Parse("192.0.2.1:4646"), new() { Certificates = certificates }, new FakeOperator());

        Assert.Equal((true, false), (port.VerifiesCertificates, port.Admits(new DefaultHttpContext().Connection)));
    }

    [Fact]
    [Vetted]
    public async Task A_listener_that_the_program_adds_to_a_loopback_port_stays_closed()
    {
        await using ServerHost server = TestBed.Single(new SumMachine());
        await using WebApplication port = Create(server, "127.0.0.1:4646");
        await port.StartAsync();

        HttpContext done = await port.GetTestServer().SendAsync(context =>
        {
            context.Request.Path = "/v1/operator/raft/configuration";
            context.Connection.LocalIpAddress = IPAddress.Parse("192.0.2.1");
        });

        Assert.Equal(403, done.Response.StatusCode);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Vetted]
    public async Task A_port_inherits_the_tokens_of_the_application_unless_it_has_its_own_choice(bool isInServices)
    {
        await using ServerHost alone = TestBed.Single(new SumMachine());
        await using WebApplication app = BuildApplication(isInServices ? new SumMachine() : null);
        ServerHost server = isInServices ? app.Services.GetRequiredService<ServerHost>() : alone;
        app.MapOperatorApi(isInServices ? null : alone);
        await (isInServices ? TestBed.StartHostAsync(app) : alone.StartAsync());
        await TestBed.ReplyAsync<CommandReply>(server, SumMachine.Add(1));
        await using WebApplication inheriting = Create(server, "0.0.0.0:4646");
        await using WebApplication anonymous = Create(server, "127.0.0.1:4646", access => access.AllowAnonymous = true);
        await using WebApplication separate = Create(server, "0.0.0.0:4646", access => access.Enabled = true);
        await Task.WhenAll(inheriting.StartAsync(), anonymous.StartAsync(), separate.StartAsync());
        await using GrpcPort grpc = await GrpcPort.StartAsync(server);

        Assert.Equal((403, 200), (await StatusOfAsync(inheriting), await StatusOfAsync(inheriting, GrpcPort.Reader)));
        Assert.Equal((200, 403), (await StatusOfAsync(anonymous), await StatusOfAsync(separate, GrpcPort.Reader)));
        Assert.Equal(200, await StatusOfAsync(separate, Manager));
        Assert.Equal((false, true), (await MayQueryAsync(grpc, ""), await MayQueryAsync(grpc, GrpcPort.Reader)));
    }

    [Fact]
    public async Task A_port_inherits_the_tokens_for_a_server_of_any_class()
    {
        await using ServerHost host = await TestBed.StartSingleAsync();
        WatchedServer server = new(host, static (_, reply) => reply);
        await using WebApplication app = BuildApplication(null);
        app.MapOperatorApi(server);
        await using WebApplication port = Create(server, "127.0.0.1:4646");

        await port.StartAsync();

        Assert.Equal((403, 200), (await StatusOfAsync(port), await StatusOfAsync(port, Manager)));
    }

    [Theory]
    [InlineData("application")]
    [InlineData("operator port")]
    [InlineData("property")]
    [Vetted]
    public async Task Rules_for_paths_leave_gRPC_to_management_tokens(string source)
    {
        await using WebApplication app = BuildApplication(source is "property" ? new WithOwnRules() : new SumMachine());
        IOperator server = app.Services.GetRequiredService<IOperator>();
        await using GrpcPort grpc = await GrpcPort.StartAsync(server);
        await using WebApplication operators = Create(server, "127.0.0.1:4646");
        (string, Func<ApiCall, Task<IResult>>)[] notes = [("/notes/", _ => throw new FormatException())];
        _ = source switch
        {
            "application" => app.MapApiPaths(notes),
            "operator port" => operators.MapApiPaths(notes, server),
            _ => null,
        };
        await TestBed.StartHostAsync(app);
        await TestBed.ReplyAsync<CommandReply>(server, SumMachine.Add(1));

        Assert.False(await MayQueryAsync(grpc, GrpcPort.Reader));
        Assert.False(await MayQueryAsync(grpc, GrpcPort.Writer));
        Assert.True(await MayQueryAsync(grpc, Manager));
    }

    [Fact]
    public async Task An_application_without_tokens_hides_neither_the_tokens_nor_the_rules_of_another()
    {
        await using WebApplication app = BuildApplication(new SumMachine());
        IOperator server = app.Services.GetRequiredService<IOperator>();
        app.MapApiPaths([("/notes/", _ => throw new FormatException())]);
        await using WebApplication open = WebApplication.CreateSlimBuilder().Build();
        open.MapOperatorApi(server).AllowAnonymous();
        await TestBed.StartHostAsync(app);
        await TestBed.ReplyAsync<CommandReply>(server, SumMachine.Add(1));
        await using GrpcPort grpc = await GrpcPort.StartAsync(server);

        Assert.False(await MayQueryAsync(grpc, ""));
        Assert.False(await MayQueryAsync(grpc, GrpcPort.Reader));
        Assert.True(await MayQueryAsync(grpc, Manager));
    }

    private static WebApplication BuildApplication(IStateMachine? machine)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseTestServer();
        builder.Logging.ClearProviders();
        builder.Services.Configure<OperatorApiOptions>(api =>
        {
            GrpcPort.RequireTokens(api);
            api.Access.Tokens.Add(new() { Secret = Manager, IsManagement = true });
        });
        if (machine is not null)
        {
            builder.Services.AddSingleton(machine).AddRaftServer(raft =>
            {
                raft.Name = "s1";
                raft.Ephemeral = true;
                TestBed.Configure(raft);
            });
        }

        return builder.Build();
    }

    // The test server opens no socket, so the address is never listened on.
    private static WebApplication Create(IOperator server, string listen, Action<AccessOptions>? configure = null) =>
        OperatorWebHost.Create(server, listen, builder =>
        {
            builder.WebHost.UseTestServer();
            ApiServer.StopClock(builder);
            builder.Services.Configure<OperatorApiOptions>(api => configure?.Invoke(api.Access));
        });

    private static async Task<int> StatusOfAsync(WebApplication port, string secret = "")
    {
        using HttpClient client = port.GetTestClient();
        client.DefaultRequestHeaders.Add("X-Nomad-Token", secret);
        using HttpResponseMessage response = await client.GetAsync("/v1/operator/autopilot/configuration").DefaultTimeout();
        return (int)response.StatusCode;
    }

    private static async Task<bool> MayQueryAsync(GrpcPort port, string secret)
    {
        await using RemoteServer remote = new(port.Url) { Token = secret };
        ServerReply reply = await remote.RequestAsync(new QueryRequest(new byte[] { 1 })).DefaultTimeout();
        Assert.True(reply is QueryReply or ErrorReply { Reason: ReasonCode.NotPermitted }, $"{reply}");
        return reply is QueryReply;
    }

    private sealed class WithOwnRules : SimpleStateMachine
    {
        public bool HasOwnAccessRules { get; } = true;

        public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result) { }

        public override void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) { }

        protected override void Save(IBufferWriter<byte> state) { }

        protected override void Load(ReadOnlyMemory<byte> state) { }
    }
}
