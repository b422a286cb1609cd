using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using RaftSim.Http;
using RaftSim.Http.Access;
using RaftSim.Integration.Tests.Transport;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Tests that a write with a name that its endpoint does not know is refused, and never reaches the server.</summary>
[Vetted]
public sealed class UnknownNameTests
{
    private const string Manager = "a-manager-with-more-than-16-characters";
    private const string Autopilot = "PUT /v1/operator/autopilot/configuration";
    private const string Items = "{'Items':{'k':'v'}}";

    private const string Misspelled = """
        namespace "default" {
          variables { path "*" { capabilities = ["read"] } }
          variable { path "secret/*" { capabilities = ["deny"] } }
        }
        """;

    private readonly List<ServerRequest> _writes = [];
    private readonly ListeningLogger _log = new();
    private IReadOnlyList<ClusterRecord> _records = [];

    [Theory]
    [InlineData(Autopilot, "{'CleanupDeadServer':false}", "CleanupDeadServer", "CleanupDeadServers")]
    [InlineData(Autopilot, "{'ModifyIndex':4,'min_quorum':3}", "min_quorum", "MinQuorum")]
    [InlineData(Autopilot, "{'MaxTrailLogs':null}", "MaxTrailLogs", "MaxTrailingLogs")]
    [InlineData(Autopilot + "?CAS=1", "{}", "CAS", "cas")]
    [InlineData("PUT /v1/acl/token", "{'Type':'management','TTL':'1h'}", "TTL", "ExpirationTTL")]
    [InlineData("POST /v1/acl/token/a", "{'AccessorID':'a','Policy':['p']}", "Policy", "Policies")]
    [InlineData("PUT /v1/acl/token", "{'Type':'client','Roles':[{'Nam':'r'}]}", "Nam", "Name")]
    [InlineData("PUT /v1/acl/bootstrap", "{'Secret':'s'}", "Secret", "BootstrapSecret")]
    [InlineData("PUT /v1/acl/policy/p", "{'Name':'p','Rule':'node {}'}", "Rule", "Rules")]
    [InlineData("PUT /v1/acl/policy/p", "{'Name':'p','JobACL':{'Job':'j'}}", "Job", "JobID")]
    [InlineData("PUT /v1/var/a", "{'Item':{'k':'v'}}", "Item", "Items")]
    [InlineData("PUT /v1/var/a?lock-acquire", "{'Lock':{'Delay':'1s'}}", "Delay", "LockDelay")]
    [InlineData("PUT /v1/var/a?CAS=1", Items, "CAS", "cas")]
    [InlineData("POST /v1/var/a?check-index=1", Items, "check-index", "cas")]
    [InlineData("PUT /v1/var/a?index=1", Items, "index", "cas")]
    [InlineData("PUT /v1/var/a?lock_acquire", Items, "lock_acquire", "lock-acquire")]
    [InlineData("DELETE /v1/var/a?Cas=1", null, "Cas", "cas")]
    [InlineData("DELETE /v1/operator/raft/peer?ID=a", null, "ID", "id")]
    [InlineData("PUT /v1/agent/force-leave?node=a&prun=1", null, "prun", "prune")]
    public async Task The_error_has_the_name_and_the_nearest_known_one(string request, string? body, string name, string nearest)
    {
        string error = await RefusalAsync(request, body);

        Assert.Matches($"unknown \\w+ \"{name}\".*nearest known one is \"{nearest}\"", error);
    }

    // Go's parser drops a pair with a semicolon, which would leave the write unconditional.
    [Theory]
    [InlineData("PUT /v1/var/a?cas=", Items, "cas is empty")]
    [InlineData("PUT /v1/var/a?cas", Items, "cas is empty")]
    [InlineData("DELETE /v1/var/a?cas=", null, "cas is empty")]
    [InlineData("PUT /v1/var/a?lock-acquire&cas=", "{}", "CAS can't be used with lock operations")]
    [InlineData("PUT /v1/var/a?lock-acquire&lock-cas=", "{}", "lock-cas is empty")]
    [InlineData("PUT /v1/var/a?lock-cas=1", Items, "lock-cas needs lock-acquire")]
    [InlineData("PUT /v1/var/a?keep-items", Items, "keep-items needs lock-acquire")]
    [InlineData("PUT /v1/var/a?cas=1;pretty", Items, "parameter \"cas\" is malformed")]
    [InlineData(Autopilot + "?cas=1;", "{}", "parameter \"cas\" is malformed")]
    [InlineData(Autopilot + "?CAS=1", "{}", "unknown parameter \"CAS\"")]
    [InlineData("DELETE /v1/operator/raft/peer?ID=x", null, "unknown parameter \"ID\"")]
    [InlineData("PUT /v1/operator/raft/transfer-leadership?ID=x", null, "unknown parameter \"ID\"")]
    [InlineData("DELETE /v1/var/a", "{'cas':1}", "unknown field \"cas\"")]
    [InlineData("DELETE /v1/var/a", "cas=1", "takes no body")]
    [InlineData("DELETE /v1/var/a", "{cas:1}", "takes no body")]
    [InlineData("PUT /v1/agent/leave", "{'node':'s2'}", "unknown field \"node\"")]
    public async Task A_condition_or_target_is_never_dropped(string request, string? body, string cause) =>
        Assert.Contains(cause, await RefusalAsync(request, body), StringComparison.Ordinal);

    [Fact]
    public async Task Every_described_write_refuses_an_unknown_parameter_and_an_unknown_field()
    {
        await using ApiServer api = await StartAsync();
        JsonObject paths = JsonNode.Parse((await api.SendAsync("GET", "/v1/openapi.json")).Bytes)!["paths"]!.AsObject();
        IEnumerable<string> writes = paths.SelectMany(static path => path.Value!.AsObject()
            .Where(static method => method.Key is "put" or "post" or "delete")
            .Select(method => $"{method.Key.ToUpperInvariant()} {path.Key.Replace('{', 'x').TrimEnd('}')}"));

        foreach (string write in NonEmpty(writes))
        {
            Assert.Contains("unknown parameter \"nope\"", await RefusalAsync(write + "?nope", null), StringComparison.Ordinal);
            if (!write.EndsWith("/snapshot", StringComparison.Ordinal))
            {
                Assert.Contains("unknown field \"Nope\"", await RefusalAsync(write, "{'Nope':1}"), StringComparison.Ordinal);
            }
        }
    }

    // The names are those of Nomad 2.1's Go client and web UI, and of python-nomad. The keys of items are data.
    [Theory]
    [InlineData(Autopilot + "?region=global&namespace=default&idempotency_token=a&wait=5000ms&pretty&cas=4", "{'minquorum':3}")]
    [InlineData("DELETE /v1/operator/raft/peer?address=127.0.0.1:4647&stale=False", null)]
    [InlineData("PUT /v1/agent/leave", "{}")]
    [InlineData("PUT /v1/agent/leave", "\n")]
    [InlineData("PUT /v1/acl/token", """
        {'AccessorID':'','SecretID':'','Name':'n','Type':'management','Policies':null,'Roles':[],'Global':false,'Hash':null,
        'CreateTime':'0001-01-01T00:00:00Z','ExpirationTime':null,'ExpirationTimeVerbatim':null,'ExpirationTTL':'',
        'CreateIndex':0,'ModifyIndex':0}
        """)]
    [InlineData("PUT /v1/acl/policy/p", """
        {'ID':'p','name':'p','Description':'','Rules':'','RulesJSON':{'Agent':null},'Hash':'','CreateIndex':0,'ModifyIndex':0,
        'JobACL':{'Namespace':'','JobID':'','Group':'','Task':''}}
        """)]
    [InlineData("PUT /v1/var/a?lock-acquire&keep-items=false&lock-cas=0&namespace=default", """
        {'ID':'a','Namespace':'default','Path':'a','CreateIndex':0,'ModifyIndex':0,'CreateTime':0,'ModifyTime':0,
        'items':{'Nope':'v'},'Lock':{'ID':'','ttl':'15s','LockDelay':''}}
        """)]
    public async Task What_the_clients_of_Nomad_send_reaches_the_server(string request, string? body)
    {
        Reply reply = await SendAsync(request, body);

        Assert.True(_writes.Count == 1, reply.Text);
    }

    [Fact]
    public async Task A_client_without_permission_is_told_only_that()
    {
        await using ApiServer api = await StartAsync();

        Assert.Equal(403, (await api.SendAsync("PUT", "/v1/agent/leave?nope", "{\"Nope\":1}")).Status);
        Assert.Equal(403, (await api.SendAsync("PUT", "/v1/var/a?nope", "{\"Nope\":1}")).Status);
    }

    [Theory]
    [InlineData(Misspelled, "variable", "variables")]
    [InlineData("operator { polcy = 'deny' }", "polcy", "policy")]
    [InlineData("operater { policy = 'deny' }", "operater", "operator")]
    [InlineData("agent { policy = 'write' capabilities = ['deny'] }", "capabilities", "policy")]
    [InlineData("node_pool a { capability = ['deny'] }", "capability", "capabilities")]
    [InlineData("namespace a { variables { path a {} paths b {} } }", "paths", "path")]
    [InlineData("namespace a { variables path a { policy = 'deny' } }", "policy", "capabilities")]
    [InlineData("{'namespace':{'a':{'variable':{'path':{'b':{'capabilities':['deny']}}}}}}", "variable", "variables")]
    [InlineData("{'namespace':{'a':{'policy':'read','variables':[{'path':{'b':{'caps':['deny']}}}]}}}", "caps", "capabilities")]
    public async Task A_policy_with_an_unknown_name_is_refused_by_the_API_and_the_settings(
        string rules, string name, string nearest)
    {
        string text = rules.Replace('\'', '"');
        string expected = $"unknown name \"{name}\".*nearest known one is \"{nearest}\"";
        JsonObject policy = new() { ["Name"] = "p", ["Rules"] = text };

        Assert.Matches(expected, await RefusalAsync("PUT /v1/acl/policy/p", policy.ToJsonString()));
        Assert.Matches(expected, Assert.Single(new AccessOptions { Policies = { ["p"] = text } }.Problems()));
    }

    [Fact]
    public async Task A_stored_policy_with_an_unknown_name_keeps_its_meaning_and_is_logged_once()
    {
        byte[] stored = AclRecordCodec.Serialize(new StoredPolicy("", "", Misspelled + " operator { policy = \"read\" }"));
        _records = [new(AclRecordCodec.PolicyPrefix + "anonymous", stored, new(1), new(1))];
        await using ApiServer api = await StartAsync();

        Reply settings = await api.SendAsync("GET", "/v1/operator/autopilot/configuration");
        Reply policy = await api.SendAsync("GET", "/v1/acl/policy/anonymous");
        Reply variable = await api.SendAsync("PUT", "/v1/var/a", "{}");
        Reply again = await api.SendAsync("PUT", "/v1/acl/policy/anonymous", policy.Text, ("X-Nomad-Token", Manager));

        Assert.Equal((200, 200, 403, 400), (settings.Status, policy.Status, variable.Status, again.Status));
        string line = Assert.Single(_log.Lines, static line => line.Contains("unknown name", StringComparison.Ordinal));
        Assert.Matches("^Warning: .*policy \"anonymous\".*\"variable\".*\"variables\"", line);
    }

    private async Task<string> RefusalAsync(string request, string? body)
    {
        Reply reply = await SendAsync(request, body);
        Assert.Equal((request, 400, 0), (request, reply.Status, _writes.Count));
        return reply.Text;
    }

    private async Task<Reply> SendAsync(string request, string? body)
    {
        await using ApiServer api = await StartAsync();
        string[] words = request.Split(' ');
        return await api.SendAsync(words[0], words[1], body?.Replace('\'', '"'), ("X-Nomad-Token", Manager));
    }

    private Task<ApiServer> StartAsync()
    {
        FakeOperator cluster = new() { Script = Answer };
        return ApiServer.StartAsync(
            cluster,
            static api =>
            {
                api.Access.Enabled = true;
                api.Access.Tokens.Add(new() { Secret = Manager, IsManagement = true });
            },
            add: services => services.AddSingleton(_log.AsProvider()));
    }

    private ServerReply? Answer(ServerRequest request)
    {
        switch (request)
        {
            case GetRecordsRequest:
                return new RecordsReply(new(1), _records);
            case GetAgentRequest or GetRaftConfigurationRequest or GetAutopilotConfigRequest:
                return null;
            default:
                _writes.Add(request);
                return new ErrorReply(ServerErrorKind.Refused, "recorded");
        }
    }
}
