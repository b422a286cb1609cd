using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using RaftSim.Http;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Tls;

/// <summary>Tests the stop check after Raft's certificates have expired, while the open connections live on.</summary>
public sealed class ExpiredCertificateTests : IDisposable
{
    private readonly TestAuthority _authority = new();
    private readonly Calendar _calendar = new();

    public void Dispose() => _authority.Dispose();

    [Theory]
    [ClassData(typeof(Engines))]
    [Slow]
    public async Task No_stop_is_safe_until_the_certificates_are_renewed(string engine)
    {
        TlsOptions files = _authority.Issue(to: TimeSpan.FromDays(1));
        using TlsCertificates certificates = TlsCertificates.Open(files, time: _calendar);
        await using LocalCluster cluster = await TestBed.StartAsync(configure: options =>
        {
            TestBed.KeepDeadServers(options);
            options.Certificates = certificates;
        }, engine: engine);
        (LocalServer leader, _) = await cluster.StabilizeAsync();
        await using WebApplication api = await TestWeb.ServeAsync(leader);
        await CheckAsync(api, 0, $"-wait 80s {leader.Name}");

        _calendar.DaysAhead = 2;
        Assert.Matches("^Not safe.*certificate expired at.*without a restart", await CheckAsync(api, 1, leader.Name));
        Assert.Matches("^Warning.*certificate expired at", await CheckAsync(api, 0, $"-pre-stop -wait 80s {leader.Name}"));

        _authority.Write(files, to: TimeSpan.FromDays(100));
        Assert.True(certificates.Reload());
        Assert.StartsWith("Safe", await CheckAsync(api, 0, $"-wait 80s {leader.Name}"), StringComparison.Ordinal);

        _calendar.DaysAhead = 200;
        LocalServer[] others = [.. cluster.Servers.Except([leader])];
        await others[0].KillAsync();
        Assert.Matches(
            "^Warning.*the quorum is 2.*certificate expired at",
            await CheckAsync(api, 0, $"-pre-stop -wait 80s {others[1].Name}"));
    }

    [Fact]
    public void An_expired_authority_counts_on_both_transports()
    {
        using TestAuthority expired = new("expired", _authority, isExpired: true);
        TlsOptions files = expired.Issue();
        files.CaFile = expired.CaFile;
        using TlsCertificates tcp = TlsCertificates.Open(files);
        using X509Certificate2 client = TestAuthority.Load(files);
        using X509Certificate2 authority = X509CertificateLoader.LoadCertificateFromFile(expired.CaFile);
        WebSocketCredentials webSockets = new(new() { ClientCertificate = client, CertificateAuthority = authority }, null);

        AssertEach(
            [tcp.ValidityError, webSockets.ClientChain!.ValidityError(_calendar.GetUtcNow())],
            error => Assert.StartsWith("its CA CN=expired expired at", error, StringComparison.Ordinal));
    }

    private static async Task<string> CheckAsync(WebApplication api, int exit, string arguments)
    {
        (string output, string error) = await InProcess.EndAsync(
            exit, ".", null, ["operator", "safe-to-stop", "-address", api.Urls.Single(), .. arguments.Split(' ')]);
        return output + error;
    }

    private sealed class Calendar : TimeProvider
    {
        public int DaysAhead { get; set; }

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddDays(DaysAhead);
    }
}
