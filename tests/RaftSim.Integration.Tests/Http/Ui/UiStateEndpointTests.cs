using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using RaftSim.Http;
using RaftSim.Http.Control;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http.Ui;

/// <summary>The state that the server sends to the page.</summary>
public sealed class UiStateEndpointTests
{
    private const string Secret = "a-secret-of-more-than-16-characters";

    [Fact]
    public async Task The_page_receives_the_current_state()
    {
        await using ApiServer api = await ApiServer.StartAsync(new FakeOperator { Servers = 3, HasMembers = true });
        JsonNode now = (await ReadAsync(api))["Now"]!;
        Assert.Equal(FakeOperator.IdOf(0), (string?)now["Leader"]);
        Assert.Equal(1, (int)now["FailureTolerance"]!);
        Assert.Equal("200ms", (string?)now["Settings"]!["LastContactThreshold"]);
        Assert.Null(now["NoLeaderSince"]);
        Assert.Equal(
            ("None", "Healthy: 3 servers, 3 voters"), ($"{now["Verdict"]!["Urgency"]}", $"{now["Verdict"]!["Summary"]}"));
    }

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    public async Task The_page_receives_the_engine(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(servers: 1, engine: engine);
        await using ApiServer api = await ApiServer.StartAsync(await cluster.WaitForLeaderAsync().DefaultTimeout());
        Assert.Equal(engine, (string?)(await ReadAsync(api))["Now"]!["Engine"]);
    }

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    public async Task The_page_receives_a_divergence(string engine)
    {
        DivergingMachine wrong = new(hasChecksum: true);
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: name => name is "s3" ? wrong : new DivergingMachine(hasChecksum: true), engine: engine);
        wrong.Drift();
        await TestBed.ReplyAsync<CommandReply>(cluster.Servers[0], new ProposeRequest(default));

        JsonNode now = await WaitForReasonAsync(cluster.Servers[0], "differs from that of the majority");
        Assert.Equal(DataRemedies.ForDivergence, (string?)now["Verdict"]!["Next"]![0]);
        Assert.Equal(["s3"], NamesWith(now, "diverged"));
    }

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    public async Task The_page_receives_a_pending_skip(string engine)
    {
        using TempDirectory directory = new();
        await using LocalCluster cluster = await TestBed.StartAsync(
            3, directory.Path, null, _ => new SumMachine(failsAt: 13) { HasNoSnapshots = true }, TestBed.KeepDeadServers, engine);
        await cluster.Servers[0].RequestAsync(SumMachine.Add(13)).DefaultTimeout();
        Exception failure = await Assert.ThrowsAsync<ServerFailedException>(() => cluster.Completion.DefaultTimeout());
        await Task.WhenAll(cluster.Servers.Select(static server => server.StopAsync())).DefaultTimeout();
        string skip = failure.Message.Split("SkipCommands=")[1];
        foreach (LocalServer server in cluster.Servers.Take(2))
        {
            server.SkipCommands = skip;
            await server.StartAsync().DefaultTimeout();
        }

        JsonNode now = await WaitForReasonAsync(cluster.Servers[0], " wait to skip");
        Assert.Equal(DataRemedies.ForPendingSkip($"SkipCommands={skip}"), (string?)now["Verdict"]!["Next"]![0]);
        Assert.Equal(["s1", "s2"], NamesWith(now, "awaits-skip"));
    }

    [Fact]
    public async Task A_follower_has_the_verdict_of_status_on_a_removed_server_that_runs()
    {
        await using LocalCluster cluster = await TestBed.StartAsync();
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        await using ApiServer api = await ApiServer.StartAsync(others[0], _ => { }, RunningTime.Clock);
        await using PageStream page = await PageStream.OpenAsync(api);

        await TestBed.RemoveAsync(leader, new RemoveServerRequest(others[1].Status.Id.Value, null));

        JsonNode now = await page.UntilAsync(
            static now => (string?)now["Verdict"]!["Summary"] is "Degraded: 1 removed server still running");
        Assert.Contains(others[1].Name, $"{now["Verdict"]!["Reasons"]}", StringComparison.Ordinal);
    }

    // The member list needs node:read, and the page only operator:read.
    [Fact]
    public async Task The_page_names_no_member_that_was_never_in_the_configuration()
    {
        FakeOperator cluster = new() { Servers = 2, HasMembers = true };
        AgentReply agent = (AgentReply)await cluster.RequestAsync(new GetAgentRequest());
        AgentMember other =
            new(new("hidden"), "hidden.global", new("hidden:1"), Autopilot.NodeStatus.Failed) { Region = "global" };
        cluster.Script = request => request is GetAgentRequest ? agent with { Members = [.. agent.Members, other] } : null;
        await using ApiServer api = await ApiServer.StartAsync(cluster);
        string state = $"{await ReadAsync(api)}";
        Assert.Contains("To survive a failure", state, StringComparison.Ordinal);
        Assert.DoesNotContain("hidden", state, StringComparison.Ordinal);
    }

    // The clock stands still, so no poll is due.
    [Fact]
    public async Task A_server_that_the_page_has_halted_is_down_at_once()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(configure: TestBed.KeepDeadServers);
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        ClusterControl control = new(cluster, _ => "", _ => Task.CompletedTask, (_, _) => { });
        await using ApiServer api =
            await ApiServer.StartAsync(leader, _ => { }, new PageClock(), services => services.AddSingleton(control));
        await ReadAsync(api);

        foreach (LocalServer server in NonEmpty(others))
        {
            Assert.Null(await control.ExecuteAsync(ControlAction.Kill, server, CancellationToken.None));
        }

        JsonNode now = (await ReadAsync(api))["Now"]!;
        Assert.Equal(("", "Now"), ($"{now["Leader"]}", $"{now["Verdict"]!["Urgency"]}"));
        Assert.Equal(others.Select(static server => server.Name).Order(StringComparer.Ordinal), NamesWith(now, "unreachable"));
    }

    [Theory]
    [InlineData(10, "Healthy: 3 servers, 3 voters")]
    [InlineData(11, "Unknown: the leader did not report the health of the servers")]
    public async Task A_report_counts_for_ten_seconds(int seconds, string summary)
    {
        PageClock clock = new();
        FakeOperator cluster = new() { Servers = 3, HasMembers = true };
        await using ApiServer api = await ApiServer.StartAsync(cluster, _ => { }, clock);
        await ReadAsync(api);
        cluster.Script = static request => request.IsStale ? null : new ErrorReply(ServerErrorKind.Refused, "no reply");
        clock.Advance(TimeSpan.FromSeconds(seconds));
        Assert.Equal(summary, (string?)(await ReadAsync(api))["Now"]!["Verdict"]!["Summary"]);
    }

    [Fact]
    public async Task A_lost_leader_is_reported_with_its_time()
    {
        PageClock clock = new();
        SwitchedOperator cluster = new();
        await using ApiServer api = await ApiServer.StartAsync(cluster, _ => { }, clock);
        long known = (long)(await ReadAsync(api))["Now"]!["KnownAt"]!;
        cluster.Asked = new FakeOperator { Servers = 3, HasLeader = false };
        clock.Advance(TimeSpan.FromSeconds(10));
        JsonNode first = (await ReadAsync(api))["Now"]!;
        clock.Advance(TimeSpan.FromSeconds(10));
        JsonNode second = (await ReadAsync(api))["Now"]!;

        Assert.Equal("", (string?)second["Leader"]);
        Assert.Equal(known, (long)second["KnownAt"]!);
        Assert.Equal(known, (long)second["NoLeaderSince"]!);
        Assert.Equal((long)first["NoLeaderSince"]!, (long)second["NoLeaderSince"]!);
        Assert.Equal(known + 20_000, (long)second["Time"]!);
    }

    [Fact]
    public async Task The_history_is_available_when_the_page_is_opened()
    {
        PageClock clock = new();
        SwitchedOperator cluster = new();
        await using ApiServer api = await ApiServer.StartAsync(cluster, _ => { }, clock);
        await clock.PassAsync(5);
        await clock.PassAsync(5);
        cluster.Asked = new FakeOperator { Servers = 3, HasLeader = false, HasMembers = true };
        await clock.PassAsync(5);
        await clock.PassAsync(5);
        cluster.Asked = new FakeOperator { Servers = 2, HasMembers = true };
        await clock.PassAsync(5);

        JsonNode past = (await ReadAsync(api))["Past"]!;
        Assert.Equal(["led", "leaderless", "led"], past["States"]!.AsArray().Select(state => (string)state!["State"]!));
        string[] events = [.. past["Events"]!.AsArray().Select(happened => (string)happened!["Text"]!)];
        Assert.Contains("s1.global has no contact with a leader", events);
        Assert.Contains("s3 is no longer in the cluster", events);
    }

    [Fact]
    public async Task An_open_page_is_updated_every_second()
    {
        PageClock clock = new();
        await using ApiServer api = await ApiServer.StartAsync(new FakeOperator(), _ => { }, clock);
        await using (PageStream page = await PageStream.OpenAsync(api))
        {
            JsonNode first = await page.NextAsync("Now");
            await clock.PassAsync(1);

            // Opening the page may cause two polls, which have the same time.
            await page.UntilAsync(now => (long)now["Time"]! > (long)first["Time"]!);
        }

        await Wait.UntilAsync(() => clock.PassAsync(1, 5), static interval => interval == TimeSpan.FromSeconds(5));
    }

    [Fact]
    public async Task The_page_receives_the_permissions_of_its_token()
    {
        AccessToken token = new() { Secret = Secret, Policies = { "read" } };
        FakeOperator cluster = new();
        await using ApiServer api = await ApiServer.StartAsync(cluster, options =>
        {
            options.Access.Enabled = true;
            options.Access.Policies["read"] = "operator { policy = \"read\" }";
            options.Access.Tokens.Add(token);
        });
        Assert.Equal(403, (await api.SendAsync("GET", "/ui/state")).Status);
        await using PageStream page = await PageStream.OpenAsync(api, ("X-Nomad-Token", Secret));
        JsonNode access = await page.NextAsync("Access");
        Assert.Equal((true, false, false), (
            (bool)access["NeedsToken"]!, (bool)access["MayConfigure"]!, (bool)access["MayManage"]!));
    }

    [Fact]
    public async Task A_deleted_token_closes_its_page()
    {
        await using ServerHost server = TestBed.Single();
        await server.StartAsync().DefaultTimeout();
        await using ApiServer api = await ApiServer.StartAsync(
            server, options => options.Access.Enabled = true, RunningTime.Clock);
        JsonNode manager = await SendAsync("POST", "/v1/acl/bootstrap");
        JsonNode token = await SendAsync("PUT", "/v1/acl/token", """{"Type":"management"}""", (string)manager["SecretID"]!);
        await using PageStream page = await PageStream.OpenAsync(api, ("X-Nomad-Token", (string)token["SecretID"]!));
        await page.NextAsync("Now");
        await api.SendAsync(
            "DELETE", $"/v1/acl/token/{token["AccessorID"]}", null, ("X-Nomad-Token", (string)manager["SecretID"]!));
        await page.EndAsync();

        async Task<JsonNode> SendAsync(string method, string path, string? body = null, string secret = "")
        {
            Reply reply = await api.SendAsync(method, path, body, ("X-Nomad-Token", secret));
            Assert.True(reply.Status == 200, reply.Text);
            return JsonNode.Parse(reply.Text)!;
        }
    }

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    public async Task The_other_servers_report_a_killed_leader(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(hub: new LoopbackHub(), engine: engine);
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        await using ApiServer atOther = await ApiServer.StartAsync(others[0], _ => { }, RunningTime.Clock);
        await using ApiServer atLeader = await ApiServer.StartAsync(leader, _ => { }, RunningTime.Clock);
        await using PageStream page = await PageStream.OpenAsync(atOther);
        string led = leader.Status.Id.ToString();
        await page.UntilAsync(now =>
            (string?)now["Leader"] == cluster.Leader?.Status.Id.Value && now["Servers"]!.AsArray().Count == 3);

        await leader.KillAsync().DefaultTimeout();
        await page.UntilAsync(now => (string?)now["Leader"] is { Length: > 0 } next && next != led);
        await page.UntilAsync(now => now["Servers"]!.AsArray().Count == 2 || now["Servers"]!.AsArray()
            .Any(server => (string?)server!["Id"] == led && (bool)server["IsFailing"]!));
        JsonNode silent = (await ReadAsync(atLeader))["Now"]!;
        Assert.NotEmpty($"{silent["Silence"]}");
        Assert.Null(silent["Verdict"]);
    }

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    public async Task Every_page_shows_the_commits_of_the_leader(string engine)
    {
        const int Writes = 20;
        await using LocalCluster cluster = await TestBed.StartAsync(engine: engine);
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        foreach (LocalServer asked in new[] { others[0], leader })
        {
            await using ApiServer api = await ApiServer.StartAsync(asked, _ => { }, RunningTime.Clock);

            JsonNode commits = await Wait.ForAsync(async () =>
            {
                await Task.WhenAll(Enumerable.Range(0, Writes).Select(
                    _ => asked.RequestAsync(new SetAutopilotConfigRequest(new(), Cas: 0))));
                JsonNode? shown = (await ReadAsync(api))["Now"]!["Commits"];
                return (long?)shown?["Count"] >= Writes ? shown : null;
            });

            Assert.InRange((ulong)commits["Count"]!, 0ul, cluster.Servers.Max(server => server.Status.LastIndex.Value));
            Assert.InRange((double)commits["Span"]!, 1_000, 10_000);
            Assert.InRange((double)commits["Mean"]!, double.Epsilon, (double)commits["Longest"]!);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Commits_are_shown_only_while_the_leader_reports_them(bool hasLeader)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(1);
        PageClock clock = new();
        SwitchedOperator asked = new() { Asked = cluster.Servers[0] };
        await using ApiServer api = await ApiServer.StartAsync(asked, _ => { }, clock);
        await Wait.ForAsync(LookAsync);
        asked.Asked = new FakeOperator { Servers = 3, HasLeader = hasLeader };
        Assert.Null(await LookAsync());

        async Task<JsonNode?> LookAsync()
        {
            await clock.PassAsync(5);
            return (await ReadAsync(api))["Now"]!["Commits"];
        }
    }

    private static async Task<JsonNode> ReadAsync(ApiServer api)
    {
        Reply reply = await api.SendAsync("GET", "/ui/state");
        Assert.Equal((200, "application/json"), (reply.Status, reply.ContentType));
        return JsonNode.Parse(reply.Text)!;
    }

    private static async Task<JsonNode> WaitForReasonAsync(LocalServer server, string text)
    {
        await using ApiServer api = await ApiServer.StartAsync(server, _ => { }, RunningTime.Clock);
        await using PageStream page = await PageStream.OpenAsync(api);
        return await page.UntilAsync(now => (bool)now["IsReported"]! && now["Verdict"]!["Reasons"]!.AsArray() is [{ } reason]
            && ((string)reason!).Contains(text, StringComparison.Ordinal));
    }

    private static IEnumerable<string?> NamesWith(JsonNode now, string health) => now["Servers"]!.AsArray()
        .Where(one => (string?)one!["Health"] == health).Select(static one => (string?)one!["Name"])
        .Order(StringComparer.Ordinal);

    private sealed class SwitchedOperator : IOperator
    {
        public IOperator Asked { get; set; } = new FakeOperator { Servers = 3, HasMembers = true };

        public string Name => "s1";

        public string Region => "global";

        public Task<ServerReply> RequestAsync(ServerRequest request, CancellationToken cancellationToken = default) =>
            Asked.RequestAsync(request, cancellationToken);
    }
}
