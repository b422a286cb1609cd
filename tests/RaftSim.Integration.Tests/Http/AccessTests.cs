using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using RaftSim.Http;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Tests access control with tokens and policies. Source: Nomad's ACL documents.</summary>
[Vetted]
public sealed class AccessTests
{
    private const string Secret = "a-secret-of-more-than-16-characters";
    private const string Configuration = "/v1/operator/autopilot/configuration";

    // No endpoint can be forgotten. Every route refuses requests without a token, for any method, except those
    // that Nomad leaves open. A management token gives access to all of them.
    [Theory]
    [InlineData("GET")]
    [InlineData("PUT")]
    [InlineData("DELETE")]
    public async Task Every_route_asks_for_a_token(string method)
    {
        string[] open = method is "GET"
            ?
            [
                "/v1/status/leader", "/v1/status/peers", "/v1/agent/health", "/v1/regions", "/v1/metrics", "/v1/acl/token/self",
                "/v1/acl/policies", "/v1/openapi.json", "/v1/vars",
            ]
            : ["/v1/acl/bootstrap"];
        AccessToken manager = new() { Secret = Secret, IsManagement = true };
        await using ApiServer api = await StartAsync(options => options.Tokens.Add(manager));
        string[] routes = [.. api.Routes];
        Assert.True(routes.Length > 15, string.Join(' ', routes));
        foreach (string route in NonEmpty(routes.Except(open, StringComparer.Ordinal)))
        {
            string path = $"{route.Replace('*', 'x')}?id={FakeOperator.IdOf(0)}&node=s1";
            string? body = method is "PUT" ? "{}" : null;
            Reply allowed = await api.SendAsync(method, path, body, ("X-Nomad-Token", Secret));
            Reply refused = await api.SendAsync(method, path, body);
            bool isNothing = allowed.Status is 404 or 405 && refused.Status == allowed.Status;
            Assert.True(allowed.Status != 403, $"{method} {route} is closed to all");
            Assert.True(refused.Status == 403 || isNothing, $"{method} {route} is open: {refused.Status}");
        }
    }

    [Fact]
    public async Task Access_control_is_off_by_default()
    {
        await using ApiServer api = await ApiServer.StartAsync(new FakeOperator());
        Assert.Equal(200, (await api.SendAsync("GET", Configuration, null, ("X-Nomad-Token", "nonsense"))).Status);
    }

    [Theory]
    [InlineData(-1, 403)]
    [InlineData(86_400, 200)]
    public async Task Tokens_expire(int seconds, int status)
    {
        await using ApiServer api = await StartAsync(options => options.Tokens.Add(new()
        {
            Secret = Secret, IsManagement = true, ExpirationTime = TimeProvider.System.GetUtcNow().AddSeconds(seconds),
        }));
        Assert.Equal(status, (await api.SendAsync("GET", Configuration, null, ("X-Nomad-Token", Secret))).Status);
    }

    // A server that has just started learns the tokens of the cluster from its leader. Until then it answers that there is
    // no leader, and not that a token is invalid. Tokens of the settings are valid immediately, and requests that need no token
    // do not wait.
    [Fact]
    public async Task No_token_is_refused_before_the_tokens_are_known()
    {
        FakeOperator cluster = new() { HasLeader = false };
        await using ApiServer api = await ApiServer.StartAsync(cluster, options =>
        {
            options.Access.Enabled = true;
            options.Access.Tokens.Add(new() { Secret = Secret, IsManagement = true });
        });
        const string Stale = Configuration + "?stale";
        Reply later = await api.SendAsync("GET", Stale, null, ("X-Nomad-Token", "a token of the cluster"));
        Assert.Equal((500, "No cluster leader"), (later.Status, later.Text));
        Assert.Equal(200, (await api.SendAsync("GET", Stale, null, ("X-Nomad-Token", Secret))).Status);

        await api.SendAsync("GET", "/v1/status/peers");
        Assert.True(cluster.Requests.OfType<GetRecordsRequest>().Last().Stale);
    }

    // Two clients may both find that there is no token yet.
    [Fact]
    public async Task The_first_token_is_written_only_if_there_is_still_none()
    {
        FakeOperator cluster = new();
        await using ApiServer api = await ApiServer.StartAsync(cluster, static options => options.Access.Enabled = true);

        await api.SendAsync("PUT", "/v1/acl/bootstrap");

        Assert.Contains(
            Assert.Single(cluster.Requests.OfType<WriteRecordsRequest>()).Writes,
            static write => write is { Name: ClusterRecord.FirstToken, Cas: 0 });
    }

    [Fact]
    public async Task A_token_is_known_by_its_hash()
    {
        // The output of: printf a-secret-of-more-than-16-characters | sha256sum
        const string Hash = "54bade7890e6c0a0d445d266dcf775fbfff060a989b30dd63872e1be936f2e3b";
        AccessToken manager = new() { SecretSha256 = Hash, IsManagement = true };
        await using ApiServer api = await StartAsync(options => options.Tokens.Add(manager));
        Assert.Equal(200, (await api.SendAsync("GET", Configuration, null, ("Authorization", "bearer  " + Secret))).Status);
        Assert.Equal(403, (await api.SendAsync("GET", Configuration, null, ("X-Nomad-Token", Hash))).Status);
    }

    // A request without a token has no rights, even if the settings have the hash of an empty text. That is what
    // printf "$TOKEN" | sha256sum prints if the variable is not set.
    [Fact]
    public async Task The_hash_of_an_empty_string_grants_no_access()
    {
        const string Hash = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";
        AccessToken manager = new() { SecretSha256 = Hash, IsManagement = true };
        await using ApiServer api = await StartAsync(options => options.Tokens.Add(manager));
        Assert.Equal(403, (await api.SendAsync("GET", Configuration)).Status);
    }

    [Fact]
    public async Task A_denial_overrides_what_other_policies_allow()
    {
        await using ApiServer api = await StartAsync(options =>
        {
            options.Policies["read"] = "operator { policy = \"read\" }";
            options.Policies["write"] = "operator { policy = \"write\" }\nnode { policy = \"read\" }";
            options.Policies["no"] = "operator { policy = \"deny\" }";
            options.Policies["anonymous"] = "agent { policy = \"read\" }";
            Add(options, "both of them are allowed", "read", "write");
            Add(options, "one of them is denied", "write", "no");
        });
        (string, string) both = ("X-Nomad-Token", "both of them are allowed");
        (string, string) denied = ("X-Nomad-Token", "one of them is denied");
        Assert.Equal(200, (await api.SendAsync("PUT", Configuration, "{}", both)).Status);
        Assert.Equal(403, (await api.SendAsync("GET", Configuration, null, denied)).Status);
        Assert.Equal(200, (await api.SendAsync("GET", "/v1/agent/members", null, denied)).Status);
        Assert.Equal(200, (await api.SendAsync("GET", "/v1/agent/self")).Status);
        Assert.Equal(403, (await api.SendAsync("GET", "/v1/agent/members")).Status);
    }

    // The policies of real clusters are accepted unchanged, as HCL or JSON, including their rules for jobs.
    [Theory]
    [InlineData("""operator { policy = "read" }""", 200)]
    [InlineData("""{"operator": {"policy": "write"}, "namespace": {"default": {"capabilities": ["submit-job"]}}}""", 200)]
    [InlineData(
        """
        # Of a guide.
        namespace "*" {
          policy = "write"
          variables { path "a/*" { capabilities = ["read", "write"] } }  // inner blocks
        }
        /* no { operator } */ node { policy = "write" }
        """,
        403)]
    [InlineData("operator {\r\n  policy = \"read\"\r\n}\r\n", 200)]
    public async Task Policies_are_read_as_they_are_written(string rules, int status)
    {
        await using ApiServer api = await StartAsync(options =>
        {
            options.Policies["one"] = rules;
            Add(options, Secret, "one");
        });
        Assert.Equal(status, (await api.SendAsync("GET", Configuration, null, ("X-Nomad-Token", Secret))).Status);
    }

    [Theory]
    [InlineData("operator { policy = \"reed\" }", "operator: policy \"reed\" must be read, write or deny")]
    [InlineData("node { policy = \"read\" } node { policy = \"deny\" }", "node must occur only once")]
    [InlineData("node {}", "node: policy \"\" must be read, write or deny")]
    [InlineData("operator {\n policy \"read\" }", "line 2: expected '{', found '}'")]
    [InlineData("operator { policy = \"read\"", "line 1: expected a name, found the end")]
    [InlineData("operator { capabilities = [\"save\"] }", "operator: capability \"save\" must be one of deny, "
        + "snapshot-save, license-read, keyring-read, keyring-rotate, keyring-delete")]
    public void A_wrong_policy_is_reported(string rules, string rule)
    {
        OperatorApiOptions options = new();
        options.Access.Policies["ops"] = rules;
        Assert.Equal([$"Access: policy \"ops\": {rule}"], options.Problems());
    }

    // The same holds for tokens.
    [Fact]
    public void A_wrong_token_is_reported()
    {
        OperatorApiOptions options = new();
        options.Access.Tokens.Add(new() { Name = "short", Secret = "1234", IsManagement = true });
        options.Access.Tokens.Add(new() { IsManagement = true });
        options.Access.Tokens.Add(new() { Name = "odd", SecretSha256 = "abc", IsManagement = true });
        options.Access.Tokens.Add(new() { Name = "idle", Secret = Secret });
        Add(options.Access, Secret, "missing");
        Assert.Equal(
            [
                "Access: token \"short\": Secret must have at least 16 characters, such as a UUID",
                "Access: token 2: must have either Secret or SecretSha256",
                "Access: token \"odd\": SecretSha256 must be 64 hexadecimal digits",
                "Access: token \"idle\": must have either Policies or IsManagement",
                "Access: token 5: there is no policy \"missing\"",
            ],
            options.Problems());
        Assert.Throws<OptionsValidationException>(() => OperatorWebHost.Create(
            new FakeOperator(), "127.0.0.1:0", builder => builder.Services.AddSingleton(Options.Create(options))));
    }

    private static void Add(AccessOptions options, string secret, params string[] policies)
    {
        AccessToken token = new() { Secret = secret };
        Array.ForEach(policies, token.Policies.Add);
        options.Tokens.Add(token);
    }

    private static Task<ApiServer> StartAsync(Action<AccessOptions> configure) =>
        ApiServer.StartAsync(new FakeOperator(), options =>
        {
            options.Access.Enabled = true;
            configure(options.Access);
        });
}
