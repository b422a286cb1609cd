using System.Text.Json;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tokens and policies that a real cluster replicates, made through the API as Nomad's clients make them.</summary>
public sealed class AccessClusterTests
{
    private const string Configuration = "/v1/operator/autopilot/configuration";

    [Theory]
    [ClassData(typeof(Engines))]
    [Vetted]
    public async Task Tokens_are_valid_on_every_server(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(configure: TestBed.KeepLeader, engine: engine);
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        await using ApiServer first = await ServeAsync(leader);
        await using ApiServer second = await ServeAsync(others[0]);
        Assert.Equal(403, (await second.SendAsync("GET", Configuration)).Status);

        // The secret comes from a file that ends with a line break.
        string secret = Guid.NewGuid().ToString();
        string bootstrap = $$"""{"BootstrapSecret":"{{secret}}\r\n"}""";
        await Wait.UntilAsync(() => second.SendAsync("POST", "/v1/acl/bootstrap", bootstrap), reply => reply.Status == 200);
        (string Name, string Value) manager = ("X-Nomad-Token", secret);
        Reply again = await first.SendAsync("POST", "/v1/acl/bootstrap");
        Assert.Equal((400, "ACL bootstrap already done"), (again.Status, again.Text));

        Reply policy = await first.SendAsync(
            "PUT", "/v1/acl/policy/ops", """{"Name":"ops","Rules":"operator { policy = \"read\" }"}""", manager);
        Assert.Equal("200 ", $"{policy.Status} {policy.Text}");
        Reply token = await first.SendAsync(
            "PUT", "/v1/acl/token", """{"Name":"board","Type":"client","Policies":["ops"],"ExpirationTTL":"8h"}""", manager);
        Assert.Equal(200, token.Status);
        (string Name, string Value) board = ("X-Nomad-Token", TextOf(token, "SecretID"));
        string accessor = TextOf(token, "AccessorID");
        foreach (ApiServer api in new[] { first, second })
        {
            await UntilAsync(api, board, 200);
            Assert.Equal(403, (await api.SendAsync("PUT", Configuration, "{}", board)).Status);
            Assert.Equal(403, (await api.SendAsync("GET", "/v1/acl/tokens", null, board)).Status);
            Assert.Equal(accessor, TextOf(await api.SendAsync("GET", "/v1/acl/token/self", null, board), "AccessorID"));
        }

        Reply mistyped = await first.SendAsync("DELETE", "/v1/acl/token/" + board.Value, null, manager);
        Assert.Equal((400, $"Cannot delete nonexistent tokens: {board.Value}"), (mistyped.Status, mistyped.Text));

        Reply all = await second.SendAsync("GET", "/v1/acl/tokens", null, manager);
        Assert.Contains("\"Name\":\"board\"", all.Text, StringComparison.Ordinal);
        Assert.DoesNotContain(board.Value, all.Text, StringComparison.Ordinal);

        Assert.Equal(200, (await second.SendAsync("DELETE", "/v1/acl/token/" + accessor, null, manager)).Status);
        await UntilAsync(first, board, 403);
        await UntilAsync(second, board, 403);
    }

    [Fact]
    public async Task Creating_a_token_deletes_the_expired_ones()
    {
        await using ServerHost host = await TestBed.StartSingleAsync(new SumMachine());
        await using ApiServer api = await ApiServer.StartAsync(host, options => options.Access.Enabled = true);
        (string Name, string Value) manager =
            ("X-Nomad-Token", TextOf(await api.SendAsync("POST", "/v1/acl/bootstrap"), "SecretID"));
        await api.SendAsync("PUT", "/v1/acl/token", """{"Name":"first","Type":"management","ExpirationTTL":"1us"}""", manager);
        string before = (await api.SendAsync("GET", "/v1/acl/tokens", null, manager)).Text;
        Assert.Contains("\"first\"", before, StringComparison.Ordinal);

        await api.SendAsync("PUT", "/v1/acl/token", """{"Name":"next","Type":"management"}""", manager);

        string all = (await api.SendAsync("GET", "/v1/acl/tokens", null, manager)).Text;
        Assert.Contains("\"next\"", all, StringComparison.Ordinal);
        Assert.DoesNotContain("\"first\"", all, StringComparison.Ordinal);
    }

    private static Task<ApiServer> ServeAsync(LocalServer server) =>
        ApiServer.StartAsync(server, options => options.Access.Enabled = true);

    // A follower learns of a change a little later.
    private static Task<Reply> UntilAsync(ApiServer api, (string Name, string Value) token, int status) =>
        Wait.UntilAsync(() => api.SendAsync("GET", Configuration, null, token), reply => reply.Status == status);

    private static string TextOf(Reply reply, string name)
    {
        using JsonDocument body = JsonDocument.Parse(reply.Bytes);
        return body.RootElement.GetProperty(name).GetString()!;
    }
}
