using System.Net;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Tls;

/// <summary>Tests that a port that is not on loopback authenticates its callers, or the server does not start.</summary>
public sealed class OpenPortTests : IDisposable
{
    private const string OpenRaft = "--http 127.0.0.1:0 --rpc 0.0.0.0:0 --advertise localhost:1";
    private const string OpenHttp = "--http 0.0.0.0:0 --rpc 127.0.0.1:0";
    private const string OpenBoth = "--http 0.0.0.0:0 --rpc 0.0.0.0:0 --advertise localhost:1";
    private const string Certificates = "CERTIFICATES";

    private readonly TempDirectory _directory = new();
    private readonly TestAuthority _authority = new();

    public void Dispose()
    {
        _directory.Dispose();
        _authority.Dispose();
    }

    [Theory]
    [InlineData("s1=10.0.0.1:4647", null, false)]
    [InlineData("s1=a.example:4647", null, true)]
    [InlineData("s1=localhost:4647", "0.0.0.0:0", true)]
    [InlineData("s1=localhost:4647", "[::]:0", false)]
    [InlineData("s1=localhost:4647", "[::ffff:10.0.0.1]:0", false)]
    [Vetted]
    public async Task The_library_refuses_an_open_Raft_port_before_it_writes(string peer, string? bind, bool isDotNext)
    {
        RaftServerOptions options = new() { Name = "s1", DataFolder = Path.Combine(_directory.Path, "s1") };
        options.Peers.Add(new("s1", new(peer["s1=".Length..])));
        options.Bind = bind is null ? options.Bind : IPEndPoint.Parse(bind);
        options.Engine = isDotNext ? new DotNextEngine() : null;
        await using ServerHost server = new(options);

        await AssertRefusedAsync(() => server.StartAsync());
    }

    [Fact]
    public async Task A_local_cluster_refuses_one_open_Raft_port_before_any_server_writes()
    {
        await using LocalCluster cluster = new(new()
        {
            DataFolder = _directory.Path,
            Bind = static server => new(server == 2 ? IPAddress.Any : IPAddress.Loopback, 0),
        });

        await AssertRefusedAsync(() => cluster.StartAsync());
    }

    [Fact]
    [Vetted]
    public async Task An_open_address_in_the_settings_of_TCP_is_refused()
    {
        await using ServerHost server =
            new(new() { Name = "s1", Ephemeral = true, Tcp = static tcp => tcp with { Listen = new(IPAddress.Any, 0) } });

        await AssertRefusedAsync(() => server.StartAsync());
    }

    [Fact]
    public async Task The_library_starts_with_certificate_files()
    {
        TlsOptions files = _authority.Issue();
        await using ServerHost server = new(new()
        {
            Name = "s1",
            Ephemeral = true,
            Bind = new(IPAddress.Any, 0),
            Tls = { CaFile = files.CaFile, CertFile = files.CertFile, KeyFile = files.KeyFile },
        });

        await server.StartAsync().DefaultTimeout();

        Assert.False(server.Completion.IsCompleted);
    }

    [Theory]
    [InlineData(OpenBoth, "the Raft address 0.0.0.0:0 or the HTTP address 0.0.0.0:0", "--tls-rpc=false --acl=false")]
    [InlineData($"{OpenBoth} --acl --tls-rpc", "the Raft address 0.0.0.0:0", "--tls-rpc=false")]
    [InlineData($"{OpenBoth} --acl=false", "the Raft address 0.0.0.0:0", "--tls-rpc=false")]
    [InlineData($"{OpenBoth} --tls-rpc=false", "the HTTP address 0.0.0.0:0", "--acl=false")]
    [InlineData($"{OpenBoth} {Certificates}", "the HTTP address 0.0.0.0:0", "--acl=false")]
    [InlineData("--http [::]:0 --engine dotnext", "the HTTP address [::]:0", "--acl=false")]
    [Vetted]
    public async Task The_command_names_every_open_port_and_only_their_ways_out(string flags, string ports, string waysOut)
    {
        string error = await InProcess.FailAsync(_directory.Path, null, Server(flags));

        Assert.StartsWith($"error: anyone who reaches {ports} could read and change all data.", error, StringComparison.Ordinal);
        Assert.EndsWith($", add {waysOut}", error, StringComparison.Ordinal);
        Assert.Empty(Directory.EnumerateFileSystemEntries(_directory.Path));
    }

    [Theory]
    [InlineData($"{OpenBoth} --tls-rpc=false --acl=false", "")]
    [InlineData(OpenBoth, "RAFTSIM_TLS_RPC RAFTSIM_ACL")]
    [InlineData($"{OpenHttp} --acl", "")]
    [InlineData($"{OpenRaft} {Certificates}", "")]
    [InlineData($"{OpenBoth} {Certificates} --tls-verify-https-client", "")]
    public async Task The_command_starts_with_a_protection_or_a_way_out(string flags, string falseVariables)
    {
        Dictionary<string, string> environment = falseVariables.Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .ToDictionary(static name => name, static _ => "false", StringComparer.Ordinal);

        await using InProcess server = InProcess.StartWith(_directory.Path, environment, Server(flags));

        await server.Out.WaitForAsync("Engine: builtin");
    }

    [Theory]
    [InlineData(OpenHttp, "RAFTSIM_ACL", "", "RAFTSIM_ACL \"\": must be true or false")]
    [InlineData(OpenHttp, "RAFTSIM_ACL_FILE", "", "RAFTSIM_ACL_FILE \"\": must name a file")]
    [InlineData(OpenHttp, "RAFTSIM_ACL_ENABLED", "true", "RAFTSIM_ACL_ENABLED is not a setting")]
    [InlineData(OpenHttp, "RAFTSIM_TLS_VERIFY_HTTPS_CLIENT", "true", "must be false when TLS for the HTTP API is off")]
    [InlineData(OpenRaft, "RAFTSIM_TLS_RPC", "", "RAFTSIM_TLS_RPC \"\": must be true or false")]
    [InlineData(OpenRaft, "RAFTSIM_TLS_CERT_FILE", "", "anyone who reaches the Raft address")]
    [InlineData(OpenRaft, "RAFTSIM_TLS_CA_FILE", "ca.pem", "must be given with the other files")]
    public async Task A_mistaken_variable_is_no_way_out(string flags, string variable, string value, string hint)
    {
        Dictionary<string, string> environment = new(StringComparer.Ordinal) { [variable] = value };

        (int exit, _, string error) =
            await InProcess.RunAsync(_directory.Path, terminal => terminal with { Environment = environment }, Server(flags));

        Assert.NotEqual(0, exit);
        Assert.Contains(hint, error, StringComparison.Ordinal);
        Assert.Empty(Directory.EnumerateFileSystemEntries(_directory.Path));
    }

    [Theory]
    [InlineData("--tls=false", "--tls-rpc=false --acl=false")]
    [InlineData("--tls", "--acl=false")]
    [Vetted]
    public async Task The_command_cluster_refuses_open_addresses_in_its_layout(string tls, string waysOut)
    {
        string layout = Path.Combine(_directory.Path, "cluster.json");
        await File.WriteAllTextAsync(layout, """{"Http":["0.0.0.0:0"],"Raft":["0.0.0.0:0"]}""");

        string error = await InProcess.FailAsync(_directory.Path, null, "cluster", "--data-dir", ".", tls);

        Assert.EndsWith($", add {waysOut}", error, StringComparison.Ordinal);
        Assert.Equal([layout], Directory.EnumerateFileSystemEntries(_directory.Path));
    }

    private async Task AssertRefusedAsync(Func<Task> start)
    {
        ServerFailedException refusal = await Assert.ThrowsAsync<ServerFailedException>(start);
        Assert.EndsWith("set Tls:Rpc to false", refusal.Message, StringComparison.Ordinal);
        Assert.Empty(Directory.EnumerateFileSystemEntries(_directory.Path));
    }

    private string[] Server(string flags)
    {
        TlsOptions files = _authority.Issue();
        string[] tls = ["--tls-ca-file", files.CaFile, "--tls-cert-file", files.CertFile, "--tls-key-file", files.KeyFile];
        return
        [
            "server", "--name", "s1", "--data-dir", "s1",
            .. flags.Split(' ').SelectMany(flag => flag is Certificates ? tls : [flag]),
        ];
    }
}
