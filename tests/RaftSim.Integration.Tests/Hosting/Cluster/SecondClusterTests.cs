using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>The ephemeral server that formed a cluster returns empty, with its first options.</summary>
public sealed class SecondClusterTests
{
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_founder_that_listens_first_joins_its_cluster_again(string engine)
    {
        await using ManualCluster servers = new() { Engine = engine };
        ServerHost[] members = await LoseFounderAsync(servers);
        ServerHost back = await servers.StartAsync("s1", "s1:1", options => options.FormationDelay = Duration.Seconds(600));
        await Wait.ForEventAsync(static one =>
            one is { Server: "s1", Event.Code: { Action: EventAction.JoinCluster, Reason: ReasonCode.SameAddress } });
        await members.Append(back).StabilizeAsync(voters: 3);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_second_cluster_is_reported_and_gives_out_no_token(string engine)
    {
        await using ManualCluster servers = new() { Engine = engine };
        ServerHost[] members = await LoseFounderAsync(servers);
        ServerHost back = await servers.StartAsync("s1", "s1:1");
        Assert.Contains("help two-clusters", await WarningAsync(static name => name is "s1"), StringComparison.Ordinal);
        Assert.Contains("help two-clusters", await WarningAsync(static name => name is not "s1"), StringComparison.Ordinal);
        await Wait.UntilAsync(
            () => TestBed.CheckHealthAsync(back, timeout: null), static health => health.Status == HealthStatus.Degraded);

        await using ApiServer api = await ApiServer.StartAsync(back, options => options.Access.Enabled = true);
        Reply refused = await api.SendAsync("POST", "/v1/acl/bootstrap");
        Assert.NotEqual(200, refused.Status);
        Assert.Contains("second cluster", refused.Text, StringComparison.Ordinal);

        // The first cluster removes its server, so the address is free.
        await RemoveFounderAsync(members[0]);
        await Wait.UntilAsync(() => api.SendAsync("POST", "/v1/acl/bootstrap"), static reply => reply.Status == 200);

        static async Task<string> WarningAsync(Func<string, bool> isSource) => (await Wait.ForEventAsync(
            one => isSource(one.Server) && one.Event.Text.Contains("second cluster", StringComparison.Ordinal))).Event.Text;
    }

    // A cluster that cannot admit the new server at its member's address delays that server's bootstrap only while it still
    // sends messages to the address.
    [Fact]
    public async Task A_server_forms_its_cluster_when_the_other_one_has_stopped_writing()
    {
        await using ManualCluster servers = new();
        ServerHost[] members = await LoseFounderAsync(servers);
        ServerHost other = await servers.StartAsync("e1", "s1:1", options =>
        {
            options.Region = "eu";
            options.FormationDelay = Duration.Seconds(2);
        });
        await Wait.ForEventAsync(static one => one is { Server: "e1", Event.Code.Reason: ReasonCode.OtherRegion });
        await RemoveFounderAsync(members[0]);
        await new[] { other }.StabilizeAsync(voters: 1);
    }

    private static Task RemoveFounderAsync(ServerHost through) => TestBed.RemoveAsync(through, new(null, "s1:1"));

    // Returns the two that remain, once a leader knows of the loss.
    private static async Task<ServerHost[]> LoseFounderAsync(ManualCluster servers)
    {
        ServerHost founder = await servers.StartAsync("s1", "s1:1", TestBed.KeepDeadServers);
        ServerHost[] others =
        [
            await servers.StartAsync("s2", "s2:1", options => options.Join.Add(new("s1:1"))),
            await servers.StartAsync("s3", "s3:1", options => options.Join.Add(new("s1:1"))),
        ];
        await others.Append(founder).StabilizeAsync();
        await founder.DisposeAsync();
        await Wait.ForEventAsync(one => one.Event.Code.Reason == ReasonCode.Silent && one.Event.Subject == founder.Status.Id);
        return others;
    }
}
