using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests that <c>raftsim server</c> never bootstraps a cluster because it has ignored a setting.</summary>
public sealed class IgnoredSettingBootstrapTests : IDisposable
{
    private const string Base = "appsettings.json";
    private const string Production = "appsettings.Production.json";
    private const string MissingComma = "{ 'RaftSim': { 'Region': 'eu' 'Peers': '$ALL' } }";

    private readonly TempDirectory _directory = new();
    private readonly Dictionary<string, string> _environment = new(StringComparer.Ordinal);
    private readonly int[] _ports = ChildServer.FreePorts(2);

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(Production, MissingComma)]
    [InlineData(Production, "")]
    [InlineData(Production, "{ 'RaftSim': '$ALL' }")]
    [InlineData(Production, "{ 'RaftSim': [ { 'Peers': '$ALL' } ] }")]
    [InlineData(Production, "{ 'RaftSim': { 'Pers': '$ALL' } }")]
    [InlineData(Production, "{ 'RaftSim': { 'Nodes': [ '$OTHER' ] } }")]
    [InlineData(Production, "{ 'RaftSim': { 'Jion': '$OTHER' } }")]
    [InlineData(Production, "{ 'RaftSim': { 'Machines': [ '$SELF', '$OTHER' ] } }")]
    [InlineData(Production, "{ 'RaftSim': { 'BootstrapExpect': 3 } }")]
    [InlineData(Production, "{ 'RaftSim': { 'Server': { 'Join': 'none' } } }")]
    [InlineData(Production, "{ 'RaftSim': { 'Peers': [ { 'Name': 's2', 'Address': '$OTHER' } ] } }")]
    [InlineData(Base, "{ 'Peers': [ '$SELF', '$OTHER' ] }")]
    [InlineData(Base, "{ 'RaftSim': { 'Peers': null } }")]
    [InlineData(Base, "{ 'RaftSim': { 'Peers': {} } }")]
    [InlineData(Base, "{ 'Join': 'none' }")]
    [InlineData(Base, "{ 'Raft': { 'Peers': '$ALL' } }")]
    [InlineData(Base, "{ 'RatfSim': { 'Join': [ '$OTHER' ] } }")]
    [InlineData(Base, "{ 'Logging': { 'RaftSim': { 'Peers': '$ALL' } } }")]
    [InlineData(Base, "{ 'RaftSim': { 'Servers': '$ALL' } }")]
    public async Task A_mistake_in_a_file_prevents_the_bootstrap(string file, string content)
    {
        Write(file, content);

        await AssertRefusedAsync(file, "--data-dir=data");
        await AssertRefusedAsync(file, "--data-dir=data --engine=dotnext");
        await AssertRefusedAsync(file, "--ephemeral");
    }

    [Theory]
    [InlineData("RAFTSIM_PEER=$ALL")]
    [InlineData("RAFTSIM_JION=none")]
    [InlineData("RAFTSIM_JION=$OTHER")]
    [InlineData("RAFTSIM_HOIN=$OTHER")]
    [InlineData("RAFTSIM_JION_ADDR=$OTHER")]
    [InlineData("RAFTSIM_JOIN_ADDR=$OTHER")]
    [InlineData("RAFTSIM_MACHINES=$ALL")]
    [InlineData("RAFTSIM_HOSTS=$SELF,$OTHER")]
    [InlineData("RAFTSIM_OPTS=--join=$OTHER")]
    [InlineData("RAFTSIM_SEEDS=$OTHER")]
    [InlineData("RAFTSIM_BOOTSTRAP_EXPECT=3")]
    [InlineData("RAFTSIM_SERVERS=3")]
    [InlineData("RAFTSIMPEERS=$ALL")]
    [InlineData("RaftSim.Peers=$ALL")]
    [InlineData("RAFT_SIM_JOIN=$OTHER")]
    [InlineData("Raft__Peers__0=$OTHER")]
    [InlineData("DOTNET_RaftSim__Peers=$ALL")]
    [InlineData("RaftSim__Peers__1=$SELF RaftSim__Peers__2=$OTHER")]
    [InlineData("RaftSim__Peers__1= RaftSim__Peers__0=$SELF")]
    [InlineData("RaftSim__Peers=$ALL RAFTSIM_PEERS=$SELF")]
    [InlineData("RaftSim__Join=$OTHER RAFTSIM_JOIN= RAFTSIM_COLOUR=red")]
    public async Task A_mistake_in_a_variable_prevents_the_bootstrap(string variables)
    {
        Set(variables);

        await AssertRefusedAsync(variables.Split('=')[0], "--data-dir=data");
    }

    [Theory]
    [InlineData("'Join': '$OTHER'", "RAFTSIM_JOIN=")]
    [InlineData("'Peers': '$ALL'", "RaftSim__Peers__0=$SELF")]
    [InlineData("'Peers': '$SELF'", "RAFTSIM_PERS=$ALL")]
    [InlineData("", "RAFTSIM_DATA_FOLDER=other")]
    public async Task A_failed_override_prevents_the_bootstrap(string key, string variable)
    {
        Write(Base, $"{{ 'RaftSim': {{ 'DataDir': 'data', {key} }} }}");
        Set(variable);

        await AssertRefusedAsync(variable.Split('=')[0], "");
    }

    [Fact]
    public async Task An_empty_data_directory_is_refused_by_its_source()
    {
        Set("RAFTSIM_DATA_DIR=");

        string line = await InProcess.FailAsync(_directory.Path, _environment, Arguments(""));

        Assert.Equal("error: RAFTSIM_DATA_DIR \"\": must name a directory", line);
    }

    [FactOn(Systems.Linux)]
    public async Task A_file_name_in_another_letter_case_prevents_the_bootstrap()
    {
        Write("appsettings.production.json", "{ 'RaftSim': { 'Peers': '$ALL' } }");
        await AssertRefusedAsync("appsettings.production.json", "--data-dir=data");

        Write(Production, "{}");
        await AssertRefusedAsync("appsettings.production.json", "--data-dir=data");
    }

    [Fact]
    public async Task A_directory_in_place_of_the_file_prevents_the_bootstrap()
    {
        Directory.CreateDirectory(Path.Combine(_directory.Path, Base));

        await AssertRefusedAsync(Base, "--data-dir=data");
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_data_directory_counts_once_it_belongs_to_a_cluster(string engine)
    {
        string options = $"--data-dir=data --engine={engine}";
        Write(Production, MissingComma);
        Directory.CreateDirectory(Path.Combine(_directory.Path, "data", "lost+found"));
        await AssertRefusedAsync(Production, options);

        await RunAsync(options + " --peers=$ALL");
        await AssertRefusedAsync(Production, options);

        await RunAsync(options + " --peers=$SELF", until: "leads in term");
        Assert.StartsWith("warning: a file is ignored", await RunAsync(options), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(MissingComma, "RAFTSIM_JOIN=$OTHER")]
    [InlineData(MissingComma, "RAFTSIM_JOIN=none")]
    [InlineData(MissingComma, "RAFTSIM_PEERS=$SELF")]
    [InlineData(MissingComma, "RAFTSIM_NON_VOTING_SERVER=true")]
    [InlineData("{ 'RaftSim': { 'Peers': '$ALL' } }", "RAFTSIM_PERS=$ALL")]
    [InlineData("{ 'RaftSim': { 'Host': 'localhost:4646', 'Cache': { 'Endpoint': '$OTHER' } } }", "COLOUR=red")]
    [InlineData("{ 'RaftSim': { 'Colour': 'red', 'Join': [] } }", "RAFTSIM_REGION= RAFTSIM_JOIN=")]
    [InlineData("{ 'Name': 'shop', 'DataDir': 'd', 'Servers': [ '$OTHER' ], 'Cache': { 'Peers': '$ALL' } }", "PEERS=$ALL")]
    [InlineData("{}", "RAFTSIM_SERVICE_HOST=127.0.0.1 RAFTSIM_PORT=tcp://$OTHER RAFTSIM_PORT_4647_TCP_PORT=4647")]
    [InlineData("{}", "RAFTSIM_PEERS_SERVICE_PORT_RAFT=4647 RAFTSIM_PEERS_PORT=tcp://$OTHER RAFTSIM_PEERS_PORT_1_TCP_PROTO=tcp")]
    [InlineData("{}", "RAFTSIM_VERSION=0.5.0 RAFTSIM_HTTP_ADDR=$OTHER RAFTSIM_BOOTSTRAP_EXPECT=1 RAFTSIM_DATA_FOLDER=other")]
    public async Task An_ignored_setting_that_causes_no_bootstrap_is_a_warning(string content, string variables)
    {
        Write(Production, content);
        Set(variables);

        Assert.Contains("is ignored", await RunAsync("--data-dir=data"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("RAFTSIM_HOST", "localhost:4646")]
    [InlineData("RAFTSIM_SERVER", "localhost:4646")]
    [InlineData("RAFTSIM_ENDPOINT", "localhost:4646")]
    [InlineData("RAFTSIM_DB", "db:5432")]
    [InlineData("RAFTSIM_OPTS", "--http 127.0.0.1:4646")]
    [InlineData("RAFTSIM_OPTS", "--http=127.0.0.1:4646 --rpc=127.0.0.1:4647")]
    [InlineData("RAFTSIM_PUBLISH", "4646:4646,4647:4647")]
    [InlineData("RAFTSIM_NO_PROXY", "localhost:4646,localhost:4656")]
    [InlineData("RAFTSIM_JOIN_TIMEOUT", "30s")]
    [InlineData("RAFTSIM_EXPECTED_VERSION", "0.6.0")]
    [InlineData("RAFTSIM_DATADOG_SITE", "eu")]
    [InlineData("RAFTSIM_ENV_RAFTSIM_PEERS", "$ALL")]
    public async Task A_variable_of_another_program_does_not_prevent_the_bootstrap(string name, string value)
    {
        Write(Base, "{ 'RaftSim': { 'DataDir': 'data' } }");
        _environment[name] = Expand(value);

        Assert.Contains($"{name} is not a setting and is ignored", await RunAsync(""), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_local_cluster_starts_beside_an_ignored_file()
    {
        Write(Production, MissingComma);

        await using InProcess cluster = InProcess.Start(_directory.Path, "cluster", "--servers=1", "--base-port=0");

        await cluster.Out.WaitForAsync("Engine: ");
        await cluster.Error.WaitForAsync("warning: a file is ignored");
    }

    private async Task AssertRefusedAsync(string source, string options)
    {
        string[] before = Entries();

        string line = await InProcess.FailAsync(_directory.Path, _environment, Arguments(options));

        Assert.Contains(source, line, StringComparison.Ordinal);
        Assert.Contains("Refusing to bootstrap", line, StringComparison.Ordinal);
        Assert.Equal(before, Entries());

        string[] Entries() =>
            [.. Directory.GetFileSystemEntries(_directory.Path, "*", SearchOption.AllDirectories).Order(StringComparer.Ordinal)];
    }

    // Starts and stops a server, and returns its warnings.
    private async Task<string> RunAsync(string options, string until = "Engine: ")
    {
        await using InProcess server = InProcess.StartWith(_directory.Path, _environment, Arguments(options));
        await server.Out.WaitForAsync(until);
        Assert.Equal(0, await server.InterruptAsync());
        return server.Error.Text;
    }

    private string[] Arguments(string options) =>
        Expand($"server --name=s1 --http=127.0.0.1:0 --rpc=$SELF --formation-delay=0s {options}").Trim().Split(' ');

    private void Set(string variables)
    {
        foreach (string[] parts in Expand(variables).Split(' ').Select(static variable => variable.Split('=', 2)))
        {
            _environment[parts[0]] = parts[1];
        }
    }

    private void Write(string file, string content) =>
        File.WriteAllText(Path.Combine(_directory.Path, file), Expand(content).Replace('\'', '"'));

    private string Expand(string text) => text
        .Replace("$ALL", "s1=$SELF,s2=$OTHER", StringComparison.Ordinal)
        .Replace("$SELF", $"127.0.0.1:{_ports[0]}", StringComparison.Ordinal)
        .Replace("$OTHER", $"127.0.0.1:{_ports[1]}", StringComparison.Ordinal);
}
