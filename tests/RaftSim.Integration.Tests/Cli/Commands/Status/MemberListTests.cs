using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using RaftSim.Cli.Commands.Restart;
using RaftSim.Client;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests what the commands that list servers show of each one's build and address.</summary>
public sealed class MemberListTests
{
    [Theory]
    [ClassData(typeof(DefaultEngine))]
    public async Task Every_server_shows_the_code_version_of_each(string engine)
    {
        await using LocalCluster cluster =
            await TestBed.StartAsync(stateMachine: name => new VersionedMachine(name[1] - '1'), engine: engine);
        await cluster.StabilizeAsync();

        foreach (LocalServer server in cluster.Servers)
        {
            await using WebApplication api = await TestWeb.ServeAsync(server);
            await AwaitOutputAsync(api, "server members", @"Region +CodeVersion\ns1\..* 0\ns2\..* 1\ns3\..* 2\n");
            await AwaitOutputAsync(api, "status", @"Contact +CodeVersion\n(s1 .* 0\n|s2 .* 1\n|s3 .* 2\n){3}");
            await AwaitOutputAsync(api, "status -json", "\"Name\":\"s3\"[^}]*\"CodeVersion\":2,");
            JsonFields self = JsonFields.Parse(await TestWeb.RequireAsync("GET", $"{api.Urls.Single()}/v1/agent/self"));
            Assert.Equal((ulong)(server.Name[1] - '1'), AgentInfo.Read(self).CodeVersion);
        }
    }

    // Followers do not hear from each other.
    [Fact]
    public async Task A_code_version_that_the_roster_lacks_is_unknown()
    {
        LoopbackHub hub = new();
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: _ => new VersionedMachine(7), configure: options => TestBed.Connect(options, hub, WithoutVersions));
        (_, LocalServer[] followers) = await cluster.StabilizeAsync();
        await using WebApplication api = await TestWeb.ServeAsync(followers[0]);

        await AwaitOutputAsync(api, "server members", $@"\n{followers[1].Name}\..* unknown\n");
        await AwaitOutputAsync(api, "status", $@"\n{followers[1].Name} .* unknown\n");
        await AwaitOutputAsync(api, "status -json", $"\"Name\":\"{followers[1].Name}\"[^}}]*\"CodeVersion\":null,");

        static ServerMessage WithoutVersions(ServerMessage message) => message.Body is StatsRequest { Roster: { } roster } sent
            ? ServerMessage.Of(sent with
            {
                Roster = roster with { Members = [.. roster.Members.Select(static one => one with { CodeVersion = null })] },
            })
            : message;
    }

    [Theory]
    [InlineData("", "")]
    [InlineData("pipe:/run/", "")]
    [InlineData("bus://", ":80")]
    [InlineData("", ":0")]
    public async Task The_leader_is_shown_with_any_address(string prefix, string suffix)
    {
        LoopbackHub hub = new();
        await using LocalCluster cluster = await TestBed.StartAsync(configure: options =>
        {
            options.Address = new(prefix + options.Name + suffix);
            options.Transport = received => hub.Connect(options.Address, received);
        });
        (LocalServer leader, LocalServer[] followers) = await cluster.StabilizeAsync();
        await using WebApplication api = await TestWeb.ServeAsync(followers[0]);
        string address = prefix + leader.Name + suffix;

        await AwaitOutputAsync(api, "server members", $@"\n{leader.Name}\.global +{address} +0 +alive +true ");
        await AwaitOutputAsync(api, "status", $@"Leader +{leader.Name}( at {address})?\n");
        await AwaitOutputAsync(api, "operator raft list-peers", $" {address} +leader ");
    }

    private static Task<string> AwaitOutputAsync(WebApplication api, string command, string pattern) => Wait.UntilAsync(
        async () => (await InProcess.RunAsync(".", null, [.. command.Split(' '), "-address", api.Urls.Single()])).Out,
        output => Regex.IsMatch(output, pattern, RegexOptions.None, Regex.InfiniteMatchTimeout));
}
