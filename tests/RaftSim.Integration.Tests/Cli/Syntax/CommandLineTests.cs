using System.Net;
using System.Net.Sockets;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests the reaction to invalid arguments: one clear line that names the value and the rule, and exit code 1.</summary>
[Deterministic]
public sealed class CommandLineTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("cluster", "--base-port PORT", "[default: 4646]")]
    [InlineData("cluster", "--server-stabilization-time DURATION", "[default: 10s]")]
    [InlineData("server", "--rpc IP:PORT", "[default: 127.0.0.1:4647]")]
    [InlineData("server", "--cleanup-dead-servers [true|false]", "[default: true]")]
    [InlineData("server", "--read-lease [true|false]", "[default: false]")]
    public async Task Help_shows_settings_and_their_defaults(string command, string setting, string byDefault)
    {
        (string help, _) = await InProcess.EndAsync(0, _directory.Path, null, command, "--help");

        Assert.Contains(setting, help, StringComparison.Ordinal);
        Assert.Contains(byDefault, help, StringComparison.Ordinal);
        Assert.Contains("Autopilot loop:", help, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("appsettings.json", "cluster --ephemeral --base-port 0")]
    [InlineData("appsettings.Production.json", "cluster --ephemeral --base-port 0")]
    [InlineData("acl.json", "cluster --ephemeral --base-port 0 --acl-file acl.json")]
    [InlineData("results.json", "simulate merge results.json")]
    [InlineData("ca.pem", "server members -address https://127.0.0.1:1 -ca-cert ca.pem")]
    public async Task A_huge_file_is_refused_by_name(string file, string command)
    {
        using TempDirectory directory = new();
        await File.WriteAllBytesAsync(Path.Combine(directory.Path, file), new byte[(16 << 20) + 1]);

        string line = await InProcess.FailAsync(directory.Path, null, command.Split(' '));

        Assert.Contains($"{file}: must be at most 16 MiB", line, StringComparison.Ordinal);
    }

    // A scenario may list every decision of a long run.
    [Theory]
    [InlineData("what-if outage.txt", 15, "nonsense")]
    [InlineData("what-if outage.txt", 16, "16 MiB")]
    [InlineData("simulate --scenario outage.txt", 15, "nonsense")]
    [InlineData("simulate --scenario outage.txt", 16, "16 MiB")]
    public async Task A_huge_scenario_is_read_to_its_end_or_refused(string command, int mebibytes, string cause)
    {
        using TempDirectory directory = new();
        string text = $"# {new string('-', mebibytes << 20)}\nnonsense\n";
        await File.WriteAllTextAsync(Path.Combine(directory.Path, "outage.txt"), text);

        (int exit, _, string error) = await InProcess.RunAsync(directory.Path, null, command.Split(' '));

        Assert.NotEqual(0, exit);
        Assert.Contains(cause, error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Without_arguments_it_shows_help()
    {
        (string help, _) = await InProcess.EndAsync(0, _directory.Path, null);

        Assert.Contains("cluster", help, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("clutser", "error: \"clutser\": no such command or option; did you mean \"cluster\"?")]
    [InlineData("cluster --sevrers 3", "error: \"--sevrers\": no such command or option; did you mean \"--servers\"?")]
    [InlineData("cluster --servers 10", "error: --servers \"10\": must be a number from 1 to 9")]
    [InlineData("cluster --servers x", "error: --servers \"x\": must be a number from 1 to 9")]
    [InlineData("server --bind=127.0.0.1:0", "error: \"--bind=127.0.0.1:0\": no such command or option; did you mean \"--rpc\"?")]
    [InlineData("cluster --base-port 65535", "error: --base-port \"65535\": must be a number from 0 to 65513")]
    [InlineData(
        "cluster --ephemeral --base-port 0 --election-timeout 5",
        "error: --election-timeout \"5\": must be a duration such as 200ms, 10s or 1m30s")]
    [InlineData(
        "cluster --ephemeral --base-port 0 --election-timeout 1s --heartbeat-interval 1s",
        "error: --heartbeat-interval \"1s\": must be at most half of the election timeout, 1s")]
    [InlineData(
        "cluster --ephemeral --base-port 0 --read-lease --clock-drift-ppm-max 200001",
        "error: --clock-drift-ppm-max \"200001\": must be a number from 0 to 200000")]
    [InlineData("cluster --ephemeral --base-port 0 --failure-timeout 0s", "error: --failure-timeout \"0s\": must be positive")]
    [InlineData(
        "cluster --ephemeral --base-port 0 --region a/b",
        "error: --region \"a/b\": must be letters, digits, '-', '_' and '.', not empty")]
    [InlineData(
        "cluster --ephemeral --base-port 0 --min-quorum -1",
        "error: --min-quorum \"-1\": must be a number from 0 to 18446744073709551615")]
    [InlineData(
        "cluster --ephemeral --base-port 0 --cleanup-dead-servers maybe",
        "error: --cleanup-dead-servers \"maybe\": must be true or false")]
    [InlineData(
        "cluster --ephemeral --base-port 0 --log-level loud",
        "error: --log-level \"loud\": must be trace, debug, information, warning, error, critical or none")]
    [InlineData(
        "cluster --ephemeral --base-port 0 --redundancy-zones a,,c",
        "error: --redundancy-zones \"a,,c\": \"\" must not be empty")]
    [InlineData(
        "cluster --ephemeral --base-port 0 --servers 3 --redundancy-zones a,b,c,d",
        "error: --redundancy-zones \"a,b,c,d\": must not list more values than there are servers (3)")]
    [InlineData(
        "cluster --ephemeral --base-port 0 --upgrade-versions 1.0,v2",
        "error: --upgrade-versions \"1.0,v2\": \"v2\" must be X, X.Y or X.Y.Z, such as 1.4.0")]
    [InlineData(
        "cluster --ephemeral --base-port 0 --servers 3 --non-voting-servers 3",
        "error: --non-voting-servers \"3\": must be a number from 0 to 2")]
    [InlineData(
        "server --ephemeral --http 127.0.0.1:0 --name a --leader-priority high",
        "error: --leader-priority \"high\": must be a whole number from -1000 to 1000")]
    [InlineData(
        "server --ephemeral --http 127.0.0.1:0 --name a --prune-delay 721h",
        "error: --prune-delay \"721h\": must be a duration from 0s to 720h")]
    [InlineData(
        "server --ephemeral --http 127.0.0.1:0 --name a --upgrade-version beta",
        "error: --upgrade-version \"beta\": must be X, X.Y or X.Y.Z, such as 1.4.0")]
    [InlineData("server", "error: --name: must be given")]
    [InlineData("server --name a", "error: --data-dir: must be given, unless --ephemeral keeps everything in memory")]
    [InlineData(
        "server --ephemeral --http 127.0.0.1:0 --name a=b --rpc 127.0.0.1:0",
        "error: --name \"a=b\": must be letters, digits, '-', '_' and '.', not empty")]
    [InlineData(
        "server --ephemeral --name a --http here",
        "error: --http \"here\": must be an IP address and port such as 127.0.0.1:4646")]
    [InlineData(
        "server --ephemeral --http 127.0.0.1:0 --name a --rpc 1.2.3.4",
        "error: --rpc \"1.2.3.4\": must be an IP address and port such as 127.0.0.1:4646")]
    [InlineData(
        "server --ephemeral --http 127.0.0.1:0 --name a --rpc 0.0.0.0:4647",
        "error: --rpc \"0.0.0.0:4647\": is not an address that other servers can reach: specify one in --peers or --advertise")]
    public async Task Invalid_input_is_reported_in_one_line(string command, string line)
    {
        Assert.Equal(line, await InProcess.FailAsync(_directory.Path, null, command.Split(' ')));
    }

    [Theory]
    [InlineData("s1=127.0.0.1:7001,s1=127.0.0.1:7002", "must not list s1=127.0.0.1:7002 twice")]
    [InlineData("s1=127.0.0.1:7001,127.0.0.1:7001", "must not list 127.0.0.1:7001 twice")]
    [InlineData(
        "s2=127.0.0.1:7002", "must include this server: s1=127.0.0.1:7001. To add it to a running cluster, also give --join")]
    [InlineData("s2=127.0.0.1:7001", "calls this server s2, but --name is s1")]
    [InlineData(
        "s1=127.0.0.1:7009", "says that s1 is at 127.0.0.1:7009, but --rpc is 127.0.0.1:7001; behind a proxy, add --advertise. "
            + "For a recovered copy, remove --peers instead")]
    [InlineData("s1=127.0.0.1", "\"s1=127.0.0.1\" must be NAME=IP:PORT or IP:PORT")]
    [InlineData("s1=127.0.0.1:7001,", "\"\" must be NAME=IP:PORT or IP:PORT")]
    [InlineData("=127.0.0.1:7001", "\"=127.0.0.1:7001\" must be NAME=IP:PORT or IP:PORT")]
    [InlineData("s1=127.0.0.1:0", "\"s1=127.0.0.1:0\" must be NAME=IP:PORT or IP:PORT")]
    public async Task A_wrong_list_of_peers_is_reported_in_one_line(string peers, string rule)
    {
        string line = await InProcess.FailAsync(_directory.Path, null,
            "server", "--name", "s1", "--ephemeral", "--http", "127.0.0.1:0", "--rpc", "127.0.0.1:7001", "--peers", peers);

        Assert.Equal($"error: --peers \"{peers}\": {rule}", line);
    }

    [Fact]
    public async Task The_command_line_overrides_the_environment_which_overrides_the_file()
    {
        Configure("""{ "RaftSim": { "ElectionTimeout": "file" } }""");
        Dictionary<string, string> environment = new(StringComparer.Ordinal) { ["RAFTSIM_ELECTION_TIMEOUT"] = "variable" };
        const string Rule = "must be a duration such as 200ms, 10s or 1m30s";

        Assert.Equal($"error: --election-timeout \"option\": {Rule}", await InProcess.FailAsync(
            _directory.Path, environment, "cluster", "--ephemeral", "--election-timeout", "option"));
        Assert.Equal($"error: RAFTSIM_ELECTION_TIMEOUT \"variable\": {Rule}", await InProcess.FailAsync(
            _directory.Path, environment, "cluster", "--ephemeral"));
        Assert.Equal($"error: appsettings.json: RaftSim:ElectionTimeout \"file\": {Rule}", await InProcess.FailAsync(
            _directory.Path, null, "cluster", "--ephemeral"));
    }

    [Fact]
    public async Task The_file_may_hold_the_peers_as_an_array()
    {
        Configure("""{ "RaftSim": { "Peers": ["s1=127.0.0.1:7001", "s1=127.0.0.1:7002"] } }""");

        string line = await InProcess.FailAsync(_directory.Path, null, "server", "--name", "s1", "--ephemeral");

        Assert.Equal("error: appsettings.json: RaftSim:Peers \"s1=127.0.0.1:7001,s1=127.0.0.1:7002\": "
            + "must not list s1=127.0.0.1:7002 twice", line);
    }

    // The same holds for every list.
    [Fact]
    public async Task The_file_may_hold_the_zones_as_an_array()
    {
        Configure("""{ "RaftSim": { "RedundancyZones": ["a", ""] } }""");

        string line = await InProcess.FailAsync(_directory.Path, null, "cluster", "--ephemeral", "--base-port", "0");

        Assert.Equal("error: appsettings.json: RaftSim:RedundancyZones \"a,\": \"\" must not be empty", line);
    }

    // A misspelt key is an error, because its setting would otherwise be ignored silently.
    [Theory]
    [InlineData("""{ "RaftSim": { "ElectonTimeout": "1s" } }""",
        "error: appsettings.json: RaftSim:ElectonTimeout is not a setting")]
    [InlineData(
        """{ "RaftSim": { "Region": { "a": "b" } } }""",
        "error: appsettings.json: RaftSim:Region: must be a single value")]
    [InlineData("""{ "RaftSim": "a" }""", "error: appsettings.json: RaftSim \"a\": must be an object with settings")]
    [InlineData("""{ "RaftSim": """, "error: appsettings.json cannot be read: Expected depth to be zero")]
    [InlineData("{\n  \"RaftSim\": {\n    \"Servers\": 3\n    \"BasePort\": 0\n  }\n}",
        "error: appsettings.json cannot be read: '\"' is invalid after a value. "
        + "Expected either ',', '}', or ']'. Line 4, column 5.")]
    [InlineData("""{ "RaftSim": { "Region": "a b" } }""", "error: appsettings.json: RaftSim:Region \"a b\": must be letters")]
    [InlineData("", "error: appsettings.json cannot be read: The input does not contain any JSON tokens.")]
    public async Task An_invalid_settings_file_is_reported_in_one_line(string content, string line)
    {
        Configure(content);

        Assert.StartsWith(
            line,
            await InProcess.FailAsync(_directory.Path, null, "cluster", "--ephemeral"),
            StringComparison.Ordinal);
    }

    // An unknown variable only causes a warning, because other programs may use the same prefix.
    [Fact]
    public async Task An_unknown_variable_causes_a_warning()
    {
        Dictionary<string, string> environment = new(StringComparer.Ordinal) { ["RAFTSIM_ELECTON_TIMEOUT"] = "1s" };
        await using InProcess run = InProcess.StartWith(_directory.Path, environment, "cluster", "--ephemeral", "--servers", "x");

        Assert.Equal(1, await run.EndAsync());
        Assert.StartsWith("warning: the environment variable RAFTSIM_ELECTON_TIMEOUT is not a setting and is ignored\n",
            run.Error.Text, StringComparison.Ordinal);
    }

    [Fact]
    [Extended]
    public async Task An_HTTP_port_in_use_is_reported_in_one_line()
    {
        using TcpListener other = new(IPAddress.Loopback, 0);
        other.Start();

        string line = await InProcess.FailAsync(_directory.Path, null,
            "server", "--name", "s1", "--ephemeral", "--http", $"{other.LocalEndpoint}", "--rpc", "127.0.0.1:0");

        Assert.Equal($"error: HTTP address {other.LocalEndpoint} of s1: is in use; choose another address, or stop "
            + "the process that uses it", line);
    }

    // The same holds for the Raft port.
    [Fact]
    [Extended]
    public async Task A_Raft_port_in_use_is_reported_in_one_line()
    {
        using TcpListener other = new(IPAddress.Loopback, 0);
        other.Start();

        string line = await InProcess.FailAsync(_directory.Path, null,
            "server", "--name", "s1", "--ephemeral", "--http", "127.0.0.1:0", "--rpc", $"{other.LocalEndpoint}");

        Assert.Equal($"error: Raft address of s1: cannot listen at {other.LocalEndpoint}: the port is in use", line);
    }

    [Fact]
    [Extended]
    public async Task A_data_directory_that_is_a_file_is_reported_in_one_line()
    {
        string file = Path.Combine(_directory.Path, "file");
        await File.WriteAllTextAsync(file, "not a directory");

        string line = await InProcess.FailAsync(_directory.Path, null,
            "server", "--name", "s1", "--data-dir", file, "--http", "127.0.0.1:0", "--rpc", "127.0.0.1:0");

        Assert.StartsWith("error: ", line, StringComparison.Ordinal);
        Assert.Contains(file, line, StringComparison.Ordinal);
    }

    private void Configure(string content) => File.WriteAllText(Path.Combine(_directory.Path, "appsettings.json"), content);
}
