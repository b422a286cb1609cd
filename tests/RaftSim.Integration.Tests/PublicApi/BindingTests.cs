using System.Net;
using System.Reflection;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using RaftSim.Autopilot;
using RaftSim.Client;
using RaftSim.DotNext;
using RaftSim.Http;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Transport;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.PublicApi;

/// <summary>Tests that each setting arrives through .NET's options and binder, or is named in a warning.</summary>
public sealed class BindingTests
{
    private static readonly Dictionary<Type, string> _texts = new()
    {
        [typeof(string)] = "text", [typeof(int)] = "77", [typeof(long)] = "77", [typeof(ulong)] = "77", [typeof(Duration)] = "7s",
        [typeof(TimeSpan)] = "00:00:07", [typeof(ServerId)] = "id", [typeof(ServerAddress)] = "host:7",
        [typeof(IPEndPoint)] = "127.0.0.1:7", [typeof(DateTimeOffset?)] = "01/07/2030 00:00:00 +00:00",
    };

    private static readonly Dictionary<string, Action<IServiceCollection>> _ignored = new(StringComparer.Ordinal)
    {
        ["Engine \"dotnext\""] = services => services.Configure<RaftServerOptions>(SectionOf("Engine=dotnext")),
        ["Engine \"other\""] = services => services.PostConfigure<RaftServerOptions>(SectionOf("Engine=other").Bind),
        [nameof(ITransport)] = services => services.AddSingleton<ITransport>(_ => throw new NotSupportedException()),
        [nameof(IRaftEngine)] = services => services.AddSingleton<IRaftEngine, DotNextEngine>(),
        [nameof(AutopilotConfig)] = services => services.Configure<AutopilotConfig>(SectionOf("MinQuorum=3")),
        [nameof(TlsOptions)] = services => services.PostConfigure<TlsOptions>(tls => (tls.CaFile, tls.Rpc) = ("ca.pem", false)),
        [nameof(TcpTransportOptions)] = services => services.Configure<TcpTransportOptions>(SectionOf("IncomingMax=3")),
    };

    private readonly ListeningLogger _log = new();

    public static TheoryData<string> Ignored => [.. _ignored.Keys];

    private IEnumerable<string> Warnings => _log.Lines.Where(line => line.Contains("is ignored", StringComparison.Ordinal));

    [Fact]
    public void The_binder_sets_each_setting_that_text_can_express()
    {
        IEnumerable<PropertyInfo> settings = PublicTypes
            .Reachable(PublicTypes.All.Where(type => type.Name.EndsWith("Options", StringComparison.Ordinal)))
            .Where(type => type.Namespace is "RaftSim.Runtime" or "RaftSim.Http" or "RaftSim.Client" or "RaftSim.Autopilot")
            .Where(type => type.GetConstructor([]) is not null)
            .SelectMany(PublicTypes.SettersOf);

        AssertEach(settings.Where(one => one.PropertyType.IsValueType || _texts.ContainsKey(one.PropertyType)), setting =>
        {
            object options = Activator.CreateInstance(setting.ReflectedType!)!;
            string text = _texts.GetValueOrDefault(setting.PropertyType) ?? $"{setting.GetValue(options) is not true}";

            SectionOf($"{setting.Name}={text}").Bind(options);

            Assert.Equal((setting, text), (setting, FormattableString.Invariant($"{setting.GetValue(options)}")));
        });
    }

    [Theory]
    [MemberData(nameof(Ignored))]
    public async Task What_a_server_ignores_is_named_in_a_warning(string name)
    {
        RaftServerOptions options = await RunServerAsync(_ignored[name]);

        Assert.Contains($"{name} is ignored", Assert.Single(Warnings), StringComparison.Ordinal);
        Assert.Null(options.Engine);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_bound_engine_that_the_code_also_sets_gets_no_warning(string engine)
    {
        RaftServerOptions options = await RunServerAsync(services => services
            .Configure<RaftServerOptions>(first => first.Engine = Engines.Of(engine))
            .Configure<RaftServerOptions>(SectionOf($"Engine={engine.ToUpperInvariant()}")));

        Assert.Equal(engine, options.EngineName);
        Assert.Empty(Warnings);
    }

    [Fact]
    public async Task Access_options_outside_those_of_the_API_get_a_warning()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders().AddProvider(_log.AsProvider());
        builder.Services.Configure<AccessOptions>(access => access.Enabled = true);
        await using WebApplication app = builder.Build();

        app.MapOperatorApi(new StubOperator((_, _) => throw new NotSupportedException()));

        Assert.Matches("AccessOptions.* is ignored.*OperatorApiOptions.Access", Assert.Single(Warnings));
    }

    [Fact]
    public void A_cluster_client_gets_its_options_in_the_usual_order()
    {
        using ServiceProvider services = new ServiceCollection()
            .PostConfigure<ClusterClientOptions>(last => last.Region += " post")
            .Configure<ClusterClientOptions>(SectionOf("Address=http://127.0.0.1:7", "Region=bound"))
            .AddClusterClient(own => own.Region += " own")
            .BuildServiceProvider();

        ClusterClientOptions options = services.GetRequiredService<ClusterClient>().Servers.Options;

        Assert.Equal(("http://127.0.0.1:7", "bound own post"), (options.Address, options.Region));
    }

    [Fact]
    public async Task The_injected_session_gets_its_options()
    {
        List<ServerRequest> sent = [];
        StubOperator server = new((request, _) =>
        {
            sent.Add(request);
            return Task.FromResult<ServerReply>(new ErrorReply(ServerErrorKind.Refused, "no"));
        });
        await using ServiceProvider services = new ServiceCollection().AddRaftServer(options => options.Name = "s1")
            .AddSingleton<IOperator>(server).Configure<ClientSessionOptions>(SectionOf("Lifetime=7s", "RepeatFor=0s"))
            .BuildServiceProvider();

        await services.GetRequiredService<ClientSession>().ProposeAsync(new byte[1]).DefaultTimeout();

        Assert.Equal(new OpenSessionRequest(Duration.Seconds(7)), sent[0]);
    }

    private static IConfiguration SectionOf(params string[] pairs) => new ConfigurationBuilder().AddCommandLine(pairs).Build();

    private async Task<RaftServerOptions> RunServerAsync(Action<IServiceCollection> register)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddProvider(_log.AsProvider());
        register(builder.Services.AddRaftServer(options => (options.Name, options.Ephemeral) = ("s1", true)));
        using IHost host = builder.Build();
        await TestBed.StartHostAsync(host);
        await host.StopAsync().DefaultTimeout();
        await _log.LineWithAsync("s1 has stopped");
        return host.Services.GetRequiredService<IOptions<RaftServerOptions>>().Value;
    }
}
