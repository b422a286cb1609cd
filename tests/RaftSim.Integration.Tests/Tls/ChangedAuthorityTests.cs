using System.Net;
using Microsoft.AspNetCore.Builder;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Tls;

/// <summary>Tests the stop check after the CA has got a new key, while the open connections live on.</summary>
public sealed class ChangedAuthorityTests : IDisposable
{
    private const string Untrusted = "its certificate is not signed by a CA";

    private readonly TestAuthority _old = new();
    private readonly TestAuthority _new = new();
    private readonly Dictionary<string, TlsCertificates> _certificates = new(StringComparer.Ordinal);

    public void Dispose()
    {
        foreach (TlsCertificates certificates in _certificates.Values)
        {
            certificates.Dispose();
        }

        _old.Dispose();
        _new.Dispose();
    }

    [Theory]
    [ClassData(typeof(Engines))]
    [Slow]
    public async Task A_stop_is_refused_until_the_remaining_voters_trust_each_other(string engine)
    {
        await using LocalCluster cluster = await StartAsync(3, engine);
        (LocalServer stopping, _) = await cluster.StabilizeAsync();
        LocalServer[] others = [.. cluster.Servers.Except([stopping])];
        await StopCommands.WaitUntilSafeAsync(stopping, stopping.Name);

        Install(others[0], _new, _new);

        string failure = $"{others[0].Name}.global cannot open a new connection to {others[1].Name}.global: {Untrusted}";

        // The renewed server may lack the connection on which it would forward requests to the leader.
        foreach (LocalServer asked in cluster.Servers.Except([others[0]]))
        {
            await StopCommands.WaitForRefusalAsync(asked, stopping.Name, failure, "both the old and the new one");
            await StopCommands.WaitForNoteAsync(asked, Untrusted);
        }

        await using WebApplication api = await TestWeb.ServeAsync(stopping);
        (HttpStatusCode status, _) = await Wait.UntilAsync(
            () => TestWeb.SendAsync("GET", $"{api.Urls.Single()}/v1/operator/safe-to-stop?server={stopping.Name}"),
            response => response.Text.Contains(failure, StringComparison.Ordinal));
        Assert.Equal(HttpStatusCode.TooManyRequests, status);
        await StopCommands.WaitUntilSafeAsync(stopping, others[0].Name);

        Install(others[0], _new, _old, _new);
        Install(others[1], _old, _old, _new);
        Install(stopping, _old, _old, _new);

        await StopCommands.WaitForNoNoteAsync(others[1]);
        await StopCommands.WaitUntilSafeAsync(stopping, stopping.Name);
        await stopping.KillAsync();
        await TestBed.AddAsync(others[0], 1);
    }

    // The renewed server trusts both CAs, so its own side of the TLS handshake succeeds.
    [Theory]
    [ClassData(typeof(Engines))]
    [Slow]
    public async Task A_rejection_by_the_accepting_side_refuses_a_stop_and_warns_a_hook(string engine)
    {
        await using LocalCluster cluster = await StartAsync(3, engine);
        (LocalServer leader, _) = await cluster.StabilizeAsync();
        LocalServer[] others = [.. cluster.Servers.Except([leader])];
        await StopCommands.WaitUntilSafeAsync(leader, leader.Name);

        Install(others[0], _new, _old, _new);

        string failure = $"{others[0].Name}.global cannot open a new connection to {leader.Name}.global";
        await StopCommands.WaitForRefusalAsync(leader, others[1].Name, failure);
        Assert.Matches(
            $"^Warning.*{failure}", await StopCommands.CheckAsync(others[1], $"-pre-stop -wait 80s {others[1].Name}"));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Five_voters_may_lose_one_while_three_others_trust_each_other(string engine)
    {
        await using LocalCluster cluster = await StartAsync(5, engine);
        (LocalServer leader, _) = await cluster.StabilizeAsync();
        LocalServer[] others = [.. cluster.Servers.Except([leader])];

        Install(others[0], _new, _new);

        await StopCommands.WaitUntilSafeAsync(leader, leader.Name);
        await others[1].KillAsync();
        await StopCommands.WaitForRefusalAsync(leader, others[2].Name, $"new connection to {others[0].Name}.global");
    }

    [Fact]
    public async Task Every_step_of_a_rotation_is_safe()
    {
        await using LocalCluster cluster = await StartAsync(3, Engines.Builtin);
        (LocalServer leader, _) = await cluster.StabilizeAsync();
        (TestAuthority Issuer, TestAuthority[] Trusted)[] steps = [(_old, [_old, _new]), (_new, [_old, _new]), (_new, [_new])];

        foreach ((TestAuthority issuer, TestAuthority[] trusted) in steps)
        {
            foreach (LocalServer server in cluster.Servers)
            {
                Install(server, issuer, trusted);
                await StopCommands.WaitUntilSafeAsync(server, leader.Name);
            }
        }
    }

    private Task<LocalCluster> StartAsync(int servers, string engine) => TestBed.StartAsync(servers, configure: options =>
    {
        TestBed.KeepDeadServers(options);
        if (!_certificates.TryGetValue(options.Name, out TlsCertificates? certificates))
        {
            TlsOptions files = _old.Issue();
            files.CaFile = _old.PathOf($"{options.Name}-ca.pem");
            File.Copy(_old.CaFile, files.CaFile);
            _certificates[options.Name] = certificates = TlsCertificates.Open(files);
        }

        options.Certificates = certificates;
    }, engine: engine);

    private void Install(LocalServer server, TestAuthority issuer, params TestAuthority[] trusted)
    {
        TlsCertificates certificates = _certificates[server.Name];
        issuer.Write(certificates.Options);
        File.WriteAllText(certificates.Options.CaFile, string.Concat(trusted.Select(static one => File.ReadAllText(one.CaFile))));
        Assert.True(certificates.Reload());
    }
}
