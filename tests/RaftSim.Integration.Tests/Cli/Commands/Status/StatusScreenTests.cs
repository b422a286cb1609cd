using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using RaftSim.Cli;
using RaftSim.Cli.Api;
using RaftSim.Cli.Commands.Status;
using RaftSim.Client;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests what <c>raftsim status</c> makes of responses like Nomad's.</summary>
[Deterministic]
[TestGroup(TestGroup.CpuBound)]
public sealed class StatusScreenTests
{
    [Fact]
    public void Versions_are_ordered_by_their_numbers() => Assert.Contains(
        "the versions differ: 1 on 0.9.0, 1 on 0.10.0",
        Screen(ResponsesOf([new FakeServer("n1") { Build = "0.10.0" }, new FakeServer("n2") { Build = "0.9.0" }])),
        StringComparison.Ordinal);

    [Fact]
    public void Failing_servers_come_first()
    {
        FakeServer[] servers = [.. Enumerable.Range(1, 25).Select(static i => new FakeServer($"n{i}"))];
        servers[19] = servers[19] with { Status = "failed", IsHealthy = false };
        servers[8] = servers[8] with { Status = "failed", IsHealthy = false };
        servers[4] = servers[4] with { LastContact = "1.5s", IsHealthy = false };
        servers[24] = servers[24] with { IsVoter = false, Build = "1.12.0" };
        Assert.Equal(
            """
            Degraded: 3 of 25 servers not healthy (2 failed, 1 no-contact)
            Leader     n1 at id-n1:1
            Voters     21 of 24 healthy, 13 needed: failure tolerance 8
            Upgrade    the versions differ: 24 on 1.11.3, 1 on 1.12.0
            Autopilot  will remove n9, n20, if enough voters remain
                       n25 may be promoted after 10s of health

            Server                              Role       Version  Health      Lag  Contact
            n9                                  voter      1.11.3   failed      10   -
            n20                                 voter      1.11.3   failed      10   -
            n5                                  voter      1.11.3   no-contact  10   1.5s
            n1                                  leader     1.11.3   healthy     0    39ms
            n2, n3, n4, n6, n7, n8 and 14 more  voter      1.11.3   healthy     0    39ms
            n25                                 non-voter  1.12.0   healthy     0    39ms

            Next       Start or reconnect n9, n20. To remove a server permanently:
                       raftsim server force-leave n9
                       Check the process, network and disk of n5.

            """,
            Screen(ResponsesOf(servers)));
    }

    [Fact]
    public void Any_cluster_fits_on_one_screen()
    {
        Random random = new(1);
        for (int run = 0; run < 40; run++)
        {
            string prefix = new('n', random.Next(1, 90));
            FakeServer[] servers =
            [
                .. Enumerable.Range(1, random.Next(1, 60)).Select(i => new FakeServer($"{prefix}{i}")
                {
                    Status = random.GetItems(["alive", "alive", "failed", "left", null], 1)[0],
                    IsHealthy = random.Next(3) > 0,
                    IsVoter = random.Next(3) > 0,
                    IsInRaft = i == 1 || random.Next(9) > 0,
                    LastTerm = random.Next(3),
                    Build = $"1.{random.Next(9)}.0-a-very-long-name-of-a-build+ent",
                }),
            ];
            ClusterResponses responses = ResponsesOf(servers);
            string[] lines =
                Screen(run % 4 > 0 ? responses : responses with { Leader = "", Health = null }).TrimEnd().Split('\n');
            Assert.InRange(lines.Length, 4, 23);
            AssertEach(lines, static line => Assert.True(line.Length <= 80, line));
        }
    }

    [Fact]
    public void The_long_forms_list_every_server()
    {
        FakeServer[] servers = [.. Enumerable.Range(1, 30).Select(static i => new FakeServer($"n{i}"))];
        string whole = Screen(ResponsesOf(servers), isWhole: true);
        AssertEach(servers, server => Assert.Contains($"  {server.Id}\n", whole, StringComparison.Ordinal));
        JsonNode json = JsonNode.Parse(StatusJson.Of(new(StatusFacts.Of(ResponsesOf(servers)))))!;
        Assert.Equal(
            ("healthy", 14, 30), ($"{json["Verdict"]}", (int)json["FailureTolerance"]!, json["Servers"]!.AsArray().Count));
    }

    [Fact]
    public void The_health_report_is_enough()
    {
        ClusterResponses responses = ResponsesOf(new("n1"), new("n2"), new("n3") { Status = "failed", IsHealthy = false });
        Assert.Equal(Screen(responses), Screen(responses with { Raft = null, Members = null }));
    }

    // The advice names a replaced server by its address, because its name also means its successor.
    [Fact]
    public void A_replaced_server_is_named_by_its_address() => Assert.Contains(
        "raftsim server force-leave old:1\n",
        Screen(ResponsesOf(new("n1"), new("n2"), new("n2") { Id = "old", Status = "failed", IsHealthy = false })),
        StringComparison.Ordinal);

    [Fact]
    public void A_removed_server_is_not_forgotten()
    {
        string screen = Screen(ResponsesOf(new("n1"), new("n2"), new("n3") { IsInRaft = false, Status = "left" }));
        Assert.StartsWith("Healthy: 2 servers, 2 voters, but no voter may fail\n", screen, StringComparison.Ordinal);
        Assert.Contains("To survive a failure, start n3 again", screen, StringComparison.Ordinal);
    }

    [Fact]
    public void A_server_that_a_recovery_may_have_removed_is_not_started_again()
    {
        FakeServer leader = new("n1") { LastTerm = (int)Raft.RecoveryTerms.Gap + 2 };
        string screen = Screen(ResponsesOf(leader, new("n3") { IsInRaft = false, Status = "left" }));
        Assert.DoesNotContain("start n3", screen, StringComparison.Ordinal);
        Assert.Contains("an empty data directory", screen, StringComparison.Ordinal);
    }

    // A pruned server reaches a majority of its outdated configuration, so an election seems possible.
    [Theory]
    [InlineData("alive", "If this lasts, start the stopped voters")]
    [InlineData("failed", "Start whichever is stopped")]
    public void Without_a_leader_recovery_is_the_last_step(string statusOfSecond, string start)
    {
        ClusterResponses responses =
            ResponsesOf(new("n1"), new("n2") { Status = statusOfSecond }, new("n3") { Status = "failed" });
        Assert.Matches(
            $"(?s){start}.*its log says why.*isolated or removed.*raftsim help lost-quorum\n$",
            Screen(responses with { Leader = "", Health = null }));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_server_that_cannot_check_the_token_refers_to_missing_data_and_the_ACL_file(bool isUnchecked)
    {
        ClusterResponses responses = ResponsesOf(new("n1"), new("n2"), new("n3"));
        string screen = Screen(responses with { Leader = "", Health = null, Members = null, IsTokenUnchecked = isUnchecked });
        Assert.Equal(isUnchecked, screen.Contains("missing-data", StringComparison.Ordinal));
        Assert.Equal(isUnchecked, screen.Contains("--acl-file", StringComparison.Ordinal));
        Assert.EndsWith("raftsim help lost-quorum\n", screen, StringComparison.Ordinal);
    }

    // A remedy of a server may be longer than the screen. Without a leader, other advice comes before and after it.
    [Theory]
    [InlineData(true, 0)]
    [InlineData(true, 40)]
    [InlineData(false, 0)]
    [InlineData(false, 40)]
    public void The_first_remedy_is_never_cut(bool hasLeader, int extraSteps)
    {
        string host = string.Join('.', Enumerable.Repeat("raftsim-peers-of-production", 8));
        string remedy = string.Concat(Enumerable.Repeat("An older server has a further step here. ", extraSteps))
            + DataRemedies.ForTwoClusters(new($"a.{host}:4647"), new($"b.{host}:4647"));
        FakeServer[] servers = [new("n1"), new("n2"), new("n3") { Status = "failed", IsHealthy = false }];
        JsonNode replies = JsonNode.Parse(JsonOf(servers))!;
        replies["Reasons"] = new JsonArray(new JsonObject { ["Kind"] = "stranger", ["Message"] = host, ["Remedy"] = remedy });
        ClusterResponses responses = Read(servers, replies.ToJsonString());

        string screen = Screen(hasLeader ? responses : responses with { Leader = "", Health = null });

        Assert.Contains(WithoutSpaces(remedy), WithoutSpaces(screen), StringComparison.Ordinal);
        Assert.Contains(" raftsim help two-clusters\n", screen, StringComparison.Ordinal);

        static string WithoutSpaces(string text) => string.Concat(text.Split(' ', '\n'));
    }

    [Fact]
    public void Equal_plans_share_a_line()
    {
        ClusterResponses responses = ResponsesOf(new("n1"), new("n2"), new("n3")) with
        {
            Explanation = JsonFields.Parse("""
                {"Problem":"","Servers":[
                  {"ID":"id-n2","Name":"n2.global","Outlook":"will promote n2.global in the next round: healthy for 11s"},
                  {"ID":"id-n3","Name":"n3.global","Outlook":"will promote n3.global in the next round: healthy for 12s"}]}
                """),
        };
        JsonFields upgrade = JsonFields.Parse("""{"Upgrade":{"Status":"await-new-servers","TargetVersion":"2.0.0"}}""");
        responses = responses with { Health = responses.Health! with { Json = upgrade } };
        Assert.Contains(
            "Upgrade    to 2.0.0: autopilot waits for more new servers\n"
                + "Autopilot  will promote n2, n3 in the next round: healthy for 11s\n",
            Screen(responses), StringComparison.Ordinal);
    }

    // Without node:read, only the health report has the zones and the read replicas.
    [Fact]
    public void The_step_for_a_migration_needs_only_the_health_report()
    {
        ClusterResponses responses = ResponsesOf(new("n1"), new("n2") { IsVoter = false }, new("n3") { IsVoter = false });
        JsonFields report = JsonFields.Parse("""
            {"ReadReplicas":["id-n3"],"RedundancyZones":{"a":{"Servers":["id-n1"]},"b":{"Servers":["id-n2"]}},
             "Upgrade":{"Status":"await-new-servers","TargetVersion":"2.0.0","TargetVersionVoters":["id-n1"],
              "OtherVersionNonVoters":["id-n2"],"OtherVersionReadReplicas":["id-n3"],"OtherVersionVoters":null}}
            """);
        responses = responses with
        {
            Members = null, Settings = new() { EnableRedundancyZones = true }, Health = responses.Health! with { Json = report },
        };
        Assert.Contains(
            "start 1 server in zone b and 1 read replica with that version", StatusJson.Of(new(StatusFacts.Of(responses))),
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, 4)]
    [InlineData(false, 4)]
    [InlineData(true, 40)]
    public void Zones_are_shown_while_they_are_on_and_the_reasons_fit_on_the_screen(bool isOn, int count)
    {
        FakeServer[] servers = [.. Enumerable.Range(1, count).Select(static i => new FakeServer($"n{i}") { IsVoter = i < 4 })];
        string replies = JsonOf(servers).Replace("\"port\":", "\"ap_zone\":\"east\",\"port\":", StringComparison.Ordinal);
        IEnumerable<string> explained = servers[3..].Select(
            static one => $$"""{"ID":"{{one.Id}}","Outlook":"nothing to do","NonVoterReason":"reason of {{one.Name}}"}""");
        ClusterResponses responses = Read(servers, replies) with
        {
            Settings = new() { EnableRedundancyZones = isOn },
            Explanation = JsonFields.Parse($$"""{"Notes":["a note"],"Servers":[{{string.Join(',', explained)}}]}"""),
        };

        string screen = Screen(responses);

        Assert.Contains("Note       a note\nNo vote    n4: reason of n4\n", screen, StringComparison.Ordinal);
        Assert.Matches(isOn ? "Contact  Zone\nn1 .* east\n" : "Contact\nn1 .*ms\n", screen);
        Assert.InRange(screen.Count(static letter => letter == '\n'), 4, 23);
    }

    [Fact]
    public void Malformed_responses_do_no_harm()
    {
        FakeServer[] servers = [new("n1"), new("n2") { Status = "failed", IsHealthy = false }];
        new Fuzz(BytesPerByte: 1_000, FixedBytes: 2 << 20) { Count = 300 }.Json([JsonOf(servers)], text =>
        {
            ClusterResponses responses = Read(servers, Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text)));
            _ = Screen(responses);
            return responses.Raft is null ? "no configuration" : null;
        });
    }

    private static string Screen(ClusterResponses responses, bool isWhole = false)
    {
        using StringWriter text = new(CultureInfo.InvariantCulture) { NewLine = "\n" };
        new StatusScreen(new Terminal { Out = text, Error = text, CurrentDirectory = "." }, isWhole)
            .Print(new(StatusFacts.Of(responses)));
        return text.ToString();
    }

    // The first server leads.
    private static ClusterResponses ResponsesOf(params FakeServer[] servers) => Read(servers, JsonOf(servers));

    private static ClusterResponses Read(FakeServer[] servers, string replies)
    {
        ApiResponse all = new(200, "", replies);
        return new()
        {
            Leader = $"{servers[0].Id}:1",
            Peers = [.. servers.Where(static server => server.IsInRaft).Select(static server => $"{server.Id}:1")],
            Raft = ResponseForms.Matches(HttpMethod.Get, RaftConfiguration.Path, all)
                ? RaftConfiguration.Read(all.Json["Raft"])
                : null,
            Health = all.TryRead(ClusterHealth.Read),
            Members = all.TryRead(AgentMembers.Read),
            Settings = all.TryRead(AutopilotConfiguration.Read),
        };
    }

    private static string JsonOf(FakeServer[] servers)
    {
        FakeServer[] peers = [.. servers.Where(static server => server.IsInRaft)];
        return new JsonObject
        {
            ["Raft"] = new JsonObject { ["Servers"] = new JsonArray([.. peers.Select(Peer)]) },
            ["Servers"] = new JsonArray([.. peers.Select(Peer)]),
            ["ServerName"] = servers[0].Name,
            ["Members"] = new JsonArray([.. servers.Where(static server => server.Status is not null).Select(Member)]),
            ["LastContactThreshold"] = "200ms", ["ServerStabilizationTime"] = "10s", ["CleanupDeadServers"] = true,
        }.ToJsonString();

        JsonObject Peer(FakeServer server) => new()
        {
            ["ID"] = server.Id,
            ["Name"] = $"{server.Name}.global",
            ["Address"] = $"{server.Id}:1",
            ["Leader"] = server == servers[0],
            ["Voter"] = server.IsVoter,
            ["Version"] = server.Build,
            ["SerfStatus"] = server.Status ?? "left",
            ["Healthy"] = server.IsHealthy,
            ["LastTerm"] = server.LastTerm,
            ["LastIndex"] = server.IsHealthy ? 100 : 90,
            ["LastContact"] = server.LastContact,
        };

        static JsonObject Member(FakeServer server) => new()
        {
            ["Name"] = $"{server.Name}.global",
            ["Addr"] = server.Id,
            ["Status"] = server.Status,
            ["Tags"] = new JsonObject { ["id"] = server.Id, ["port"] = "1", ["build"] = server.Build, ["region"] = "global" },
        };
    }
}
