using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Tls;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Follows the advice that <c>cluster</c> and <c>server</c> print.</summary>
[TestGroup(TestGroup.Bursty)]
[Slow]
public sealed partial class AdviceTests : IDisposable
{
    private static readonly string[] _cluster = ["cluster", "--servers", "1", .. ClusterCommandTests.Timings];

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(Engines.Builtin, Engines.DotNext)]
    [InlineData(Engines.DotNext, Engines.Builtin)]
    public async Task Both_ways_out_of_a_directory_of_the_other_engine_work(string owner, string other)
    {
        await RunAsync(owner, [.. _cluster, "--engine", owner]);

        string line = await InProcess.FailAsync(_directory.Path, null, [.. _cluster, "--engine", other]);

        // The later sentences are for a server that must rejoin a running cluster.
        string advice = line.Split(". A server of a running cluster")[0];
        string[][] ways = [.. Option().Matches(advice).Select(static found => found.Groups["option"].Value.Split(' '))];
        Assert.Equal(2, ways.Length);
        await RunAsync(owner, [.. _cluster, .. ways[0]], until: "leads in term");
        await RunAsync(other, [.. _cluster, "--engine", other, .. ways[1], "new"]);
    }

    [Theory]
    [InlineData("Http")]
    [InlineData("Raft")]
    public async Task A_stored_cluster_whose_port_is_in_use_is_not_told_to_move(string kind)
    {
        using TcpListener other = new(IPAddress.Loopback, 0);
        other.Start();
        string data = Directory.CreateDirectory(Path.Combine(_directory.Path, "raftsim-data")).FullName;
        await File.WriteAllTextAsync(
            Path.Combine(data, "cluster.json"),
            $$"""{"{{kind}}":["{{other.LocalEndpoint}}"],"{{(kind is "Http" ? "Raft" : "Http")}}":["127.0.0.1:0"]}""");

        Assert.EndsWith(
            "in use; stop the process that uses it, or start a new cluster with another --data-dir and another --base-port",
            await InProcess.FailAsync(_directory.Path, null, _cluster),
            StringComparison.Ordinal);
    }

    [TheoryOn(Systems.Unix)]
    [InlineData("--tls")]
    [InlineData("--acl")]
    public async Task The_suggested_request_can_be_pasted(string option)
    {
        await using InProcess run = InProcess.Start(_directory.Path, [.. _cluster, option, "--data-dir", "it's $my data"]);
        string line = await run.Out.WaitForAsync("Try: ");
        await run.Out.WaitForAsync("autopilot configuration written");

        // The health has an error status until autopilot has computed it.
        await using ChildServer curl = ChildServer.Run(
            "/", "sh", "-c", $"{line["Try: ".Length..]} --fail --silent --retry 60 --retry-delay 1");

        Assert.Equal(0, await curl.EndAsync());
    }

    [FactOn(Systems.Unix)]
    public async Task The_suggested_command_changes_a_stored_setting_of_a_server_that_verifies_clients()
    {
        using TestAuthority authority = new();
        TlsOptions tls = authority.Issue();
        string[] server =
        [
            "server", "--name", "s1", "--data-dir", "s1", "--http", "127.0.0.1:0", "--rpc", "127.0.0.1:0",
            "--tls-ca-file", tls.CaFile, "--tls-cert-file", tls.CertFile, "--tls-key-file", tls.KeyFile,
            "--tls-verify-https-client", "--election-timeout", "300ms",
        ];
        ServerHost.InitCluster(Path.Combine(_directory.Path, "s1"));
        await RunAsync(Engines.Builtin, server);
        await using InProcess run = InProcess.Start(_directory.Path, [.. server, "--cleanup-dead-servers=false"]);
        string line = await run.Error.WaitForAsync("the cluster has stored True");
        string arguments = line[line.IndexOf("operator autopilot", StringComparison.Ordinal)..];

        await using ChildServer pasted = ChildServer.Run("/", "sh", "-c", $"{ChildServer.CommandInShell} {arguments}");

        Assert.Equal(0, await pasted.EndAsync());
        Assert.Contains("--cleanup-dead-servers=false ", arguments, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_variables_for_clients_are_quoted_and_broken_only_by_the_terminal()
    {
        await using FakeScreen screen = new();
        await using InProcess run =
            InProcess.StartWith(_directory.Path, screen.Connect, [.. _cluster, "--tls", "--data-dir", "my data"]);

        string text = await screen.WaitForAsync(static text => text.Contains("stop all", StringComparison.Ordinal));

        string first = Assert.Single(text.Split('\n'), static row => row.StartsWith("Clients: ", StringComparison.Ordinal));
        Assert.Contains(" NOMAD_CACERT=\"", first, StringComparison.Ordinal);
    }

    [GeneratedRegex(@"\((?<option>--[^)]+)\)")]
    private static partial Regex Option();

    private async Task RunAsync(string engine, string[] command, string until = "autopilot configuration written")
    {
        await using InProcess run = InProcess.Start(_directory.Path, command);
        Assert.Equal($"Engine: {engine}", await run.Out.WaitForAsync("Engine: "));
        await run.Out.WaitForAsync(until);
    }
}
