using RaftSim.Server;
using static RaftSim.Integration.Tests.Http.Access.GuardedApi;

namespace RaftSim.Integration.Tests.Http.Access;

/// <summary>Tests the endpoints for tokens and policies on one server. Source: the replies of Nomad 1.11.3.</summary>
public sealed class TokenApiTests
{
    private const string Configuration = "/v1/operator/autopilot/configuration";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_token_is_updated_and_not_duplicated(bool isInPath)
    {
        await using GuardedApi api = await SingleAsync();
        await api.PutPolicyAsync("ops");
        (string accessor, string secret) = await api.NewTokenAsync(ttl: "8h");
        Assert.Equal(200, (await api.GetAsync(Configuration, secret)).Status);

        // Nomad's command line sends back what it has read.
        Reply before = await api.GetAsync("token/" + accessor);
        Reply after = await api.PutAsync(
            isInPath ? "token/" + accessor : "token", before.Text.Replace("\"ops\"", "\"other\"", StringComparison.Ordinal));

        Assert.Equal((200, accessor), (after.Status, TextOf(after, "AccessorID")));
        Assert.Equal(TextOf(before, "ExpirationTime"), TextOf(after, "ExpirationTime"));
        Assert.Equal(403, (await api.GetAsync(Configuration, secret)).Status);
        Assert.Equal("management client", AllOf(await api.GetAsync("tokens"), "Type"));
    }

    // A change cannot extend a token's life or widen its reach, and nothing in a body is dropped silently.
    [Theory]
    [InlineData("\"ExpirationTTL\":\"9h\"", "token 0 invalid: cannot update expiration TTL")]
    [InlineData("\"ExpirationTTL\":null", "token 0 invalid: cannot update expiration TTL")]
    [InlineData("\"ExpirationTime\":\"2999-01-01T00:00:00Z\"", "token 0 invalid: cannot update expiration time")]
    [InlineData("\"Global\":true", "token 0 invalid: cannot toggle global mode")]
    [InlineData("\"Roles\":[{\"Name\":\"ops\"}]", "cannot find role ops")]
    [InlineData("\"AccessorID\":\"a\\nb\"", "cannot find token a\\nb")]
    [InlineData("\"Name\":1", "ACLToken.Name must be a string, not a number")]
    [InlineData("\"Policies\":[\"a\",[]]", "each element of ACLToken.Policies must be a string, not an array")]
    [InlineData("\"Roles\":[{\"ID\":true}]", "ACLToken.Roles[0].ID must be a string, not a boolean")]
    public async Task A_wrong_change_is_refused(string member, string text)
    {
        await using GuardedApi api = await SingleAsync();
        (string accessor, _) = await api.NewTokenAsync(ttl: "8h");
        string before = (await api.GetAsync("tokens")).Text;
        Reply reply = await api.PutAsync(
            "token", $$"""{"AccessorID":"{{accessor}}","Type":"client","Policies":["a"],"ExpirationTTL":"8h",{{member}}}""");
        Assert.Equal((400, text), (reply.Status, reply.Text));
        Assert.Equal(before, (await api.GetAsync("tokens")).Text);
    }

    [Fact]
    public async Task Each_caller_can_read_its_own_token_and_policies()
    {
        await using GuardedApi api = await SingleAsync();
        await api.PutPolicyAsync("ops");
        await api.PutPolicyAsync("other");
        await api.PutPolicyAsync("anonymous", "");
        (string accessor, string secret) = await api.NewTokenAsync();
        (string other, string expired) = await api.NewTokenAsync(ttl: "1ns");
        string[] paths =
        [
            "token/self", "token/" + accessor, "token/" + other, "tokens",
            "policies", "policy/self", "policy/ops", "policy/other",
        ];

        Assert.Equal("200 200 403 403 200 200 200 403", await StatusesAsync(secret));
        Assert.Equal("200 403 403 403 200 403 403 403", await StatusesAsync(""));
        Assert.Equal("403 403 403 403 403 403 403 403", await StatusesAsync(expired));
        Assert.Equal("403 403 403 403 403 403 403 403", await StatusesAsync("unknown"));
        Assert.Equal("ops", AllOf(await api.GetAsync("policies", secret)));
        Assert.Equal("anonymous", TextOf(await api.GetAsync("token/self", ""), "AccessorID"));
        Assert.Equal(200, (await api.GetAsync("policy/anonymous", secret)).Status);
        Assert.Equal(403, (await api.SendAsync("DELETE", "policy/ops", secret)).Status);
        Assert.Equal(403, (await api.SendAsync("DELETE", "token/" + accessor, secret)).Status);

        async Task<string> StatusesAsync(string token) =>
            string.Join(' ', (await Task.WhenAll(paths.Select(path => api.GetAsync(path, token)))).Select(reply => reply.Status));
    }

    [Fact]
    public async Task Lists_are_selected_and_paged()
    {
        await using GuardedApi api = await SingleAsync();
        string accessor = "";
        foreach (string name in (string[])["b1", "a1", "b2"])
        {
            await api.PutPolicyAsync(name);
            (accessor, _) = await api.NewTokenAsync(name: name);
        }

        Assert.Equal("b1 b2", AllOf(await api.GetAsync("policies?prefix=b")));
        Assert.Equal("b2", AllOf(await api.GetAsync("tokens?prefix=" + accessor[..8])));
        Assert.Equal("Bootstrap Token b1 a1|b2", await PagesAsync("tokens?per_page=3"));
        Assert.Equal("b2 a1|b1 Bootstrap Token", await PagesAsync("tokens?per_page=2&reverse=true"));
        Assert.Equal(400, (await api.GetAsync("tokens?filter=x")).Status);

        async Task<string> PagesAsync(string path, string next = "")
        {
            Reply page = await api.GetAsync($"{path}&next_token={next}");
            return AllOf(page) + (page.Header("X-Nomad-NextToken") is { } more ? "|" + await PagesAsync(path, more) : "");
        }
    }

    // A list with an index is answered at its next change, be it a deletion, and not at a change of the other list. This
    // holds for a server that reports its changes, and for one that must be asked.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_list_waits_for_its_next_change(bool isWrapped)
    {
        await using GuardedApi api = await SingleAsync(
            isWrapped ? server => new WatchedServer(server, (_, reply) => reply) : null);
        string index = (await api.PutPolicyAsync("ops")).Header("X-Nomad-Index")!;
        Task<Reply> policies = api.GetAsync($"policies?index={index}");
        await api.NewTokenAsync();
        Assert.Equal(index, (await api.GetAsync($"policies?index={index}&wait=200ms")).Header("X-Nomad-Index"));
        Assert.False(policies.IsCompleted);

        Reply deleted = await api.SendAsync("DELETE", "policy/ops");

        Assert.Equal(("[]", deleted.Header("X-Nomad-Index")), ((await policies).Text, (await policies).Header("X-Nomad-Index")));
    }

    [Fact]
    public async Task Waiting_ends_with_the_token_or_the_server()
    {
        await using GuardedApi api = await SingleAsync();
        (string accessor, string secret) = await api.NewTokenAsync();
        Task<Reply> revoked = api.GetAsync("policies?index=1000", secret);
        Task<Reply> stopped = api.GetAsync("tokens?index=1000");
        await api.GetAsync("tokens?index=1000&wait=200ms");
        await api.SendAsync("DELETE", "token/" + accessor);
        Assert.Equal(403, (await revoked).Status);
        api.BeginToStop();
        Assert.Equal(200, (await stopped).Status);
    }

    [Fact]
    public async Task The_cost_of_a_token_lookup_does_not_grow()
    {
        int records = 0;
        await using GuardedApi api = await SingleAsync(server => new WatchedServer(server, (_, reply) =>
        {
            Interlocked.Add(ref records, (reply as RecordsReply)?.Records?.Count ?? 0);
            return reply;
        }));
        await api.GetAsync("token/self");
        for (int i = 0; i < 50; i++)
        {
            records = 0;
            (_, string secret) = await api.NewTokenAsync(ttl: "1h");
            Assert.Equal(200, (await api.GetAsync("token/self", secret)).Status);
            Assert.Equal(1, records);
        }
    }

    [Fact]
    public async Task A_full_store_refuses_in_one_line()
    {
        await using GuardedApi api = await SingleAsync();
        string rules = GuardedApi.Reads.PadRight(1_000_000);
        for (int i = 0; i < 8; i++)
        {
            Assert.Equal(200, (await api.PutPolicyAsync($"p{i}", rules)).Status);
        }

        Reply full = await api.PutPolicyAsync("last", rules);
        Assert.Equal(
            (413, "not written: all tokens and policies together would take more than 8388608 bytes"), (full.Status, full.Text));
        await api.SendAsync("DELETE", "policy/p0");
        Assert.Equal(200, (await api.PutPolicyAsync("last", rules)).Status);
    }
}
