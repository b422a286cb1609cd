using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>The server that formed a cluster returns with an empty disk and its first options.</summary>
public sealed class SecondClusterTests
{
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_founder_that_listens_first_joins_its_cluster_again(string engine)
    {
        await using ManualCluster servers = new(engine);
        await LoseFounderAsync(servers);
        ServerHost back = await servers.StartAsync("s1", "s1:1", options => options.FormationDelay = Duration.Seconds(600));
        await servers.EventTextAsync(back, "asks to join");
        await servers.VotersAsync(back, 3);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_second_cluster_is_reported_and_gives_out_no_token(string engine)
    {
        await using ManualCluster servers = new(engine);
        ServerHost member = await LoseFounderAsync(servers);
        ServerHost back = await servers.StartAsync("s1", "s1:1");
        Assert.Contains("--join", await servers.EventTextAsync(back, "second cluster"), StringComparison.Ordinal);
        Assert.Contains("--join", await servers.EventTextAsync(host => host != back, "second cluster"), StringComparison.Ordinal);

        await using ApiServer api = await ApiServer.StartAsync(back, options => options.Access.Enabled = true);
        Reply refused = await api.SendAsync("POST", "/v1/acl/bootstrap");
        Assert.NotEqual(200, refused.Status);
        Assert.Contains("second cluster", refused.Text, StringComparison.Ordinal);

        // The first cluster removes its server, so the address is free.
        await member.RequestAsync(new RemoveServerRequest(null, "s1:1"));
        await servers.UntilAsync(async () => (await api.SendAsync("POST", "/v1/acl/bootstrap")).Status == 200);
    }

    // A cluster that cannot admit the new server at its member's address delays that server's bootstrap only while it still
    // sends messages to the address.
    [Fact]
    public async Task A_server_forms_its_cluster_when_the_other_one_has_stopped_writing()
    {
        await using ManualCluster servers = new(Engines.Builtin);
        ServerHost member = await LoseFounderAsync(servers);
        ServerHost other = await servers.StartAsync("e1", "s1:1", options =>
        {
            options.Region = "eu";
            options.FormationDelay = Duration.Seconds(2);
        });
        await servers.EventTextAsync(other, "is in region");
        await member.RequestAsync(new RemoveServerRequest(null, "s1:1"));
        await servers.VotersAsync(other, 1);
    }

    // Returns one of the two that remain, once a leader knows of the loss.
    private static async Task<ServerHost> LoseFounderAsync(ManualCluster servers)
    {
        ServerHost founder = await servers.StartAsync("s1", "s1:1", TestBed.KeepDeadServers);
        ServerHost[] others =
        [
            await servers.StartAsync("s2", "s2:1", options => options.Join.Add(new("s1:1"))),
            await servers.StartAsync("s3", "s3:1", options => options.Join.Add(new("s1:1"))),
        ];
        await Task.WhenAll(others.Select(other => servers.VotersAsync(other, 3)));
        await servers.UntilAsync(() => Task.FromResult(Array.TrueForAll(
            others, other => other.Status.Configuration.VoterCount == 3 && other.Status.Commit >= founder.Status.LastIndex)));
        await founder.DisposeAsync();
        await servers.EventTextAsync(host => host != founder, "s1 has not responded");
        return others[0];
    }
}
