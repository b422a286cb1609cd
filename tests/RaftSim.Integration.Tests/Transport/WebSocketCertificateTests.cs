using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Tls;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>Tests the WebSocket transport with HTTPS and client certificates.</summary>
public sealed class WebSocketCertificateTests : IDisposable
{
    private const string Untrusted = "not signed by a CA";
    private const string User = "cli.global.nomad";

    private readonly TestAuthority _authority = new();
    private readonly TestAuthority _other = new("other authority");

    public void Dispose()
    {
        _authority.Dispose();
        _other.Dispose();
    }

    [Fact]
    [Vetted]
    public async Task A_client_certificate_from_another_authority_is_refused()
    {
        await using WebHosts hosts = new();
        await hosts.StartAsync(0, MutualTls(_authority, _authority));
        await hosts.StartAsync(1, MutualTls(_other, _authority) with { Listen = Https(_authority).Listen });

        await hosts.Log.LineWithAsync($"its certificate is {Untrusted} in CertificateAuthority");
    }

    [Theory]
    [InlineData(Engines.Builtin)]
    [InlineData(Engines.DotNext)]
    public async Task A_client_certificate_that_names_no_server_is_refused(string engine)
    {
        await using WebHosts hosts = new(engine: engine);
        await hosts.StartAsync(0, MutualTls(_authority, _authority));
        await hosts.StartAsync(1, WithName(User, static server => server.Tls.VerifyServerHostname = false));

        await hosts.Log.LineWithAsync($"its certificate is for {User}, localhost, not for server.global.nomad");
    }

    [Fact]
    public async Task A_server_whose_own_certificate_lacks_the_name_of_its_region_does_not_start()
    {
        await using WebHosts hosts = new(usesDisk: true);

        ServerFailedException refusal = await Assert.ThrowsAsync<ServerFailedException>(
            () => hosts.StartAsync(0, WithName("server.global.nomad", static server => server.Region = "west")));

        Assert.Contains("must be a certificate for server.west.nomad", refusal.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(hosts.DirectoryOf(0)));
    }

    [Fact]
    public async Task Certificates_get_the_name_of_a_server_by_two_rolling_restarts()
    {
        await using WebHosts hosts = new(usesDisk: true);
        await hosts.StartAllAsync(WithName(User, static server => server.Tls.VerifyServerHostname = false));

        await hosts.RestartEachAsync(WithName("server.global.nomad", static server => server.Tls.VerifyServerHostname = false));
        await hosts.RestartEachAsync(MutualTls(_authority, _authority));

        Assert.Null(hosts.Log.Find("not for server.global.nomad"));
    }

    [Theory]
    [InlineData(null, "its HTTPS certificate is not trusted (PartialChain); for a private CA, set CertificateAuthority")]
    [InlineData(false, "if it serves HTTPS, set UseTls to true")]
    public async Task A_failure_to_connect_by_HTTPS_names_the_setting(bool? usesTls, string advice)
    {
        await using WebHosts hosts = new();
        WebHostSetup setup = Https(_authority) with
        {
            WebSockets = options =>
            {
                options.Secrets.Add(WebHosts.Secret);
                options.UseTls = usesTls;
            },
        };
        await hosts.StartAsync(0, setup);
        await hosts.StartAsync(1, setup);

        await hosts.Log.LineWithAsync(advice);
    }

    [Fact]
    public async Task A_client_certificate_from_an_intermediate_is_accepted_by_a_server_that_knows_only_the_root()
    {
        using TestAuthority intermediate = new("intermediate", _authority);
        await using WebHosts hosts = new(servers: 2);
        WebHostSetup setup = MutualTls(intermediate, _authority);
        await hosts.StartAsync(0, MutualTls(_authority, _authority));
        await hosts.StartAsync(1, setup with
        {
            Listen = Https(_authority).Listen,
            WebSockets = setup.WebSockets + (options => options.IntermediateCertificates.Add(CertificateOf(intermediate))),
        });

        await hosts.WriteThroughAllAsync();
    }

    [Theory]
    [InlineData(Engines.Builtin)]
    [InlineData(Engines.DotNext)]
    [Slow]
    public async Task The_CA_and_all_certificates_rotate_by_three_rolling_restarts(string engine)
    {
        await using WebHosts hosts = new(engine: engine, usesDisk: true);
        await hosts.StartAllAsync(MutualTls(_authority, _authority));

        await hosts.RestartEachAsync(MutualTls(_authority, _authority, _other));
        await hosts.RestartEachAsync(MutualTls(_other, _authority, _other));
        await hosts.RestartEachAsync(MutualTls(_other, _other));

        Assert.Null(hosts.Log.Find(Untrusted));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    [Slow]
    public async Task No_stop_is_safe_while_open_connections_hide_an_untrusted_HTTPS_certificate(string engine)
    {
        using X509Certificate2 trusted = TestAuthority.Load(_authority.Issue());
        using X509Certificate2 untrusted = TestAuthority.Load(_other.Issue());
        X509Certificate2[] served = [trusted, trusted, trusted];
        await using WebHosts hosts = new(engine: engine);
        await Task.WhenAll(Enumerable.Range(0, 3).Select(server => hosts.StartAsync(server, MutualTls(_authority, _authority) with
        {
            Listen = listen => listen.UseHttps(new HttpsConnectionAdapterOptions
            {
                ServerCertificateSelector = (_, _) => Volatile.Read(ref served[server]),
                ClientCertificateMode = ClientCertificateMode.AllowCertificate,
                ClientCertificateValidation = static (_, _, _) => true,
            }),
        })));
        await hosts.StabilizeAsync();
        await StopCommands.WaitUntilSafeAsync(hosts.ServerOf(0), "s0");

        Volatile.Write(ref served[2], untrusted);
        await StopCommands.WaitForRefusalAsync(
            hosts.ServerOf(0), "s0", $"s1.global cannot open a new connection to s2.global: its certificate is {Untrusted}");
        await StopCommands.WaitForNoteAsync(hosts.ServerOf(1), Untrusted);

        Volatile.Write(ref served[2], trusted);
        await StopCommands.WaitForNoNoteAsync(hosts.ServerOf(1));
        await StopCommands.WaitUntilSafeAsync(hosts.ServerOf(0), "s0");
        Assert.DoesNotContain(hosts.WebServerLog.Lines, static line => line.StartsWith("Error", StringComparison.Ordinal));
    }

    private WebHostSetup WithName(string name, Action<RaftServerOptions> configure)
    {
        WebHostSetup setup = MutualTls(_authority, _authority);
        return setup with
        {
            WebSockets = setup.WebSockets + (options => options.ClientCertificate = TestAuthority.Load(_authority.Issue(name))),
            Builder = builder => builder.Services.Configure(configure),
        };
    }

    private static X509Certificate2 CertificateOf(TestAuthority authority) =>
        X509CertificateLoader.LoadCertificateFromFile(authority.CaFile);

    private static WebHostSetup Https(TestAuthority issuer) => new()
    {
        Listen = listen => listen.UseHttps(new HttpsConnectionAdapterOptions
        {
            ServerCertificate = TestAuthority.Load(issuer.Issue()),
            ClientCertificateMode = ClientCertificateMode.AllowCertificate,
            ClientCertificateValidation = static (_, _, _) => true,
        }),
    };

    private static WebHostSetup MutualTls(TestAuthority issuer, params TestAuthority[] trusted) => Https(issuer) with
    {
        WebSockets = options =>
        {
            options.ClientCertificate = TestAuthority.Load(issuer.Issue());
            options.CertificateAuthority = CertificateOf(trusted[0]);
            options.AdditionalCertificateAuthorities.AddRange(trusted[1..].Select(CertificateOf).ToArray());
        },
    };
}
