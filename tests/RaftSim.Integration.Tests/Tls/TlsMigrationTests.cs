using System.Text.Json.Nodes;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using static RaftSim.Integration.Tests.Cli.ProcessCluster;

namespace RaftSim.Integration.Tests.Tls;

/// <summary>Tests how a running cluster of processes gets TLS between its servers, one server at a time.</summary>
[TestGroup(TestGroup.Bursty)]
[Slow]
public sealed class TlsMigrationTests
{
    // Each server is restarted twice, first with certificates in the upgrade mode and then without that mode. At every
    // step the cluster takes a write and keeps it. In the end a server without a certificate is not accepted.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_running_cluster_gets_tls_one_server_at_a_time(string engine)
    {
        using TestAuthority authority = new();
        await using ProcessCluster cluster = new(engine);
        TlsOptions tls = authority.Issue();
        string[] files =
        [
            "--tls-ca-file", tls.CaFile, "--tls-cert-file", tls.CertFile, "--tls-key-file", tls.KeyFile, "--tls-http=false",
        ];
        int written = 250;
        await cluster.StartAsync(All);
        await Task.WhenAll(All.Select(cluster.HealthyAsync));

        foreach (string[] options in (string[][])[[.. files, "--tls-rpc-upgrade-mode"], files])
        {
            foreach (int server in All)
            {
                await cluster[server].StopAsync();
                await WriteAsync((server + 1) % All.Length);
                await cluster.StartAsync([server], options);
                await Task.WhenAll(All.Select(cluster.HealthyAsync));
                await WriteAsync(server);
            }
        }

        await cluster[0].StopAsync();
        await cluster.StartAsync([0]);
        await cluster[0].Error.WaitForAsync("it accepts only connections with TLS");
        await WriteAsync(1);

        async Task WriteAsync(int through)
        {
            await cluster.ConfigureAsync(through, trailingLogs: ++written);
            Assert.Equal(written, (int)JsonNode.Parse(await cluster.ConfigurationAsync(through))!["MaxTrailingLogs"]!);
        }
    }
}
