using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests that an application's server never bootstraps a cluster because a setting has missed its section.</summary>
[Deterministic]
public sealed class IgnoredConfigurationTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("{ 'RaftSim': { 'Peers': [ 's2=b:4647' ] } }", "", "RaftSim:Peers:0 in appsettings.json is ignored")]
    [InlineData("{ 'Rafts': { 'Peers': [ { 'Name': 's2', 'Address': 'b:4647' } ] } }", "", "Rafts:Peers:0:Address in")]
    [InlineData("{ 'Logging': { 'Raft': { 'WaitToJoin': true } } }", "", "Logging:Raft:WaitToJoin in appsettings.json")]
    [InlineData("{}", "--Peers=a:4647,b:4647", "Peers in the command line is ignored")]
    [InlineData("{}", "--Raft_Join=b:4647", "Raft_Join in")]
    [InlineData("{}", "--Raft.DataFolder=data", "Raft.DataFolder in")]
    [InlineData("{}", "--Raft:Peers=", "Raft:Peers in the command line is empty")]
    [InlineData("{ 'Raft': { 'Join': 'b:4647' } }", "--Raft:Join=", "Raft:Join in the command line is empty")]
    public void A_setting_that_misses_the_section_prevents_the_bootstrap(string json, string arguments, string expected) =>
        Assert.StartsWith(expected, FindRefusal(json, arguments), StringComparison.Ordinal);

    [Theory]
    [InlineData("{ 'Raft': { 'Peers': [] } }", "--Raft:Join=")]
    [InlineData("{ 'Peers': 5, 'DataFolder': 'd', 'Cache': { 'Peers': 'b:4647' }, 'Draft': { 'Join': 'yes' } }", "")]
    [InlineData("{ 'Raft2': { 'Name': 's2', 'Join': [ 'a:4647' ] } }", "")]
    [InlineData("{}", "--RAFT_PEERS_PORT=tcp://b:4647 --RAFT_SERVICE_HOST=b --RaftSim:Address=b:4646")]
    [InlineData("{}", "--RAFTSIM_ENV_Raft:Peers=a:4647,b:4647 --RAFTSIM_HOST=localhost:4646")]
    [InlineData("{ 'Peers': 'b:4647' }", "--Raft:Peers=s1=a:4647")]
    [InlineData("{ 'Peers': 'b:4647' }", "--Raft:Join=b:4647")]
    [InlineData("{}", "--Raft_DataFolder=data --Raft:Ephemeral=true")]
    public void Unrelated_and_overridden_keys_do_not_prevent_the_start(string json, string arguments) =>
        Assert.Null(FindRefusal(json, arguments));

    [Fact]
    public void Code_may_remove_the_peers_of_the_section() =>
        Assert.Null(FindRefusal("{ 'Raft': { 'Peers': 'a:4647,b:4647' } }", "", static options => options.Peers.Clear()));

    [Theory]
    [InlineData("--Raft:Peers:0=")]
    [InlineData("--Raft:Join:0=")]
    public void An_empty_item_is_invalid(string argument) =>
        Assert.Throws<OptionsValidationException>(() => FindRefusal("{}", argument));

    [FactOn(Systems.Linux)]
    public void A_file_name_in_another_letter_case_matters_if_the_file_has_peers()
    {
        Write("appsettings.production.json", "{ 'Raft': { 'Region': 'eu' } }");
        Assert.Null(FindRefusal("{}", ""));

        Write("appsettings.production.json", "{ 'Raft': { 'Peers': 'a:4647,b:4647' } }");
        Assert.StartsWith("appsettings.production.json is not read", FindRefusal("{}", ""), StringComparison.Ordinal);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    [Extended]
    public async Task A_refused_server_writes_nothing(string engine)
    {
        using IHost host = Build("{}", "--Raft_Join=b:4647", options =>
        {
            options.DataFolder = Path.Combine(_directory.Path, "data");
            options.Engine = Engines.Of(engine);
        });

        ServerFailedException failure = await Assert.ThrowsAsync<ServerFailedException>(() => host.StartAsync());

        Assert.Equal(
            "Raft_Join in the command line is ignored: settings must be in the section Raft. Refusing to bootstrap a new "
            + "cluster: correct that, or for a one-server cluster list only this server in Raft:Peers",
            failure.Message);
        Assert.Empty(Directory.GetDirectories(_directory.Path));
    }

    private string? FindRefusal(string json, string arguments, Action<RaftServerOptions>? configure = null)
    {
        using IHost host = Build(json, arguments, configure);
        RaftServerOptions options = host.Services.GetRequiredService<IOptions<RaftServerOptions>>().Value;
        Assert.NotNull(options.BootstrapGuard);
        return options.BootstrapGuard.FindRefusal(options);
    }

    private IHost Build(string json, string arguments, Action<RaftServerOptions>? configure)
    {
        Write("appsettings.json", json);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ContentRootPath = _directory.Path });
        builder.Configuration.AddJsonFile("appsettings.json").AddCommandLine(["--Raft:Name=s1", .. arguments.Split(' ')]);
        builder.Services.AddRaftServer(builder.Configuration.GetSection("Raft"), configure, exitOnUncaughtFailure: false);
        return builder.Build();
    }

    private void Write(string file, string json) =>
        File.WriteAllText(Path.Combine(_directory.Path, file), json.Replace('\'', '"'));
}
