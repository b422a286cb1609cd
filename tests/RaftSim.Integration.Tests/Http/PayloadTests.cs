using System.Text;
using FsCheck;
using FsCheck.Fluent;
using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Tests how the body of a PUT is decoded. Source: Nomad api/operator_autopilot.go, Go encoding/json.</summary>
public sealed class PayloadTests
{
    private const string Incomplete = "the body is not a complete JSON object";
    private const string Count = "must be a whole number from 0 to 18446744073709551615, written with digits only";
    private const string Path = "/v1/operator/autopilot/configuration";
    private const string Prefix = "Error parsing autopilot config: ";

    private static readonly AutopilotConfig Defaults = new()
    {
        CleanupDeadServers = true,
        LastContactThreshold = Duration.Milliseconds(200),
        MaxTrailingLogs = 250,
        ServerStabilizationTime = Duration.Seconds(10),
    };

    [Theory]
    [InlineData(" \r\n\t")]
    [InlineData("{")]
    [InlineData("{\"MinQuorum\":1")]
    [InlineData("{\"MinQuorum")]
    [InlineData("{\"MinQuorum\":1,")]
    [InlineData("{\"a\":\"\\u00")]
    [InlineData("[[[")]
    [InlineData("tru")]
    [InlineData("12")]
    public Task An_incomplete_body_is_refused(string body) => Refuses(body, Incomplete);

    // The error quotes only one byte, because the rest of a body may be secret.
    [Theory]
    [InlineData("<html>", "line 1, column 1: unexpected '<'")]
    [InlineData("\0", "line 1, column 1: unexpected byte 0x00")]
    [InlineData("\ufeff{}", "line 1, column 1: unexpected byte 0xEF")]
    [InlineData("{'a':1}", "line 1, column 2: unexpected '''")]
    [InlineData("{\"a\":1,}", "line 1, column 8: unexpected '}'")]
    [InlineData("{\"a\":01}", "line 1, column 7: unexpected '1'")]
    [InlineData("{/**/}", "line 1, column 2: unexpected '/'")]
    [InlineData("{\"a\":\"x\ny\"}", "line 1, column 8: unexpected byte 0x0A")]
    [InlineData("{\"a\":\"\\x\"}", "line 1, column 8: unexpected 'x'")]
    [InlineData("{\r\n\"a\":\"\\n\",\n \"b\":trux,\n\"c\":\"secret\"}", "line 3, column 9: unexpected 'x'")]
    public Task Invalid_JSON_is_refused_with_its_position(string body, string reason) =>
        Refuses(body, "invalid JSON at " + reason);

    [Theory]
    [InlineData("{\"LastContactThreshold\":5}", "LastContactThreshold must be a string, not a number")]
    [InlineData("{\"serverstabilizationtime\":true}", "serverstabilizationtime must be a string, not a boolean")]
    [InlineData("{\"LastContactThreshold\":[\"1s\"]}", "LastContactThreshold must be a string, not an array")]
    [InlineData("{\"CleanupDeadServers\":\"true\"}", "CleanupDeadServers must be a boolean, not a string")]
    [InlineData("{\"EnableRedundancyZones\":[]}", "EnableRedundancyZones must be a boolean, not an array")]
    [InlineData("{\"DisableUpgradeMigration\":0}", "DisableUpgradeMigration must be a boolean, not a number")]
    [InlineData("{\"EnableCustomUpgrades\":{\"a\":[1]}}", "EnableCustomUpgrades must be a boolean, not an object")]
    [InlineData("{\"MaxTrailingLogs\":-1}", "MaxTrailingLogs " + Count)]
    [InlineData("{\"MaxTrailingLogs\":-0}", "MaxTrailingLogs " + Count)]
    [InlineData("{\"MaxTrailingLogs\":1.0}", "MaxTrailingLogs " + Count)]
    [InlineData("{\"MaxTrailingLogs\":1e3}", "MaxTrailingLogs " + Count)]
    [InlineData("{\"MaxTrailingLogs\":99999999999999999999}", "MaxTrailingLogs " + Count)]
    [InlineData("{\"MaxTrailingLogs\":\"7\"}", "MaxTrailingLogs must be a number, not a string")]
    [InlineData("{\"CreateIndex\":\"4\"}", "CreateIndex must be a number, not a string")]
    [InlineData("{\"ModifyIndex\":-4}", "ModifyIndex " + Count)]
    [InlineData("{\"MinQuorum\":true,\"MaxTrailingLogs\":true}", "MinQuorum must be a number, not a boolean")]
    [InlineData("{\"MinQuorum\":false,\"MinQuorum\":1}", "MinQuorum must be a number, not a boolean")]
    [InlineData("{\"LastContactThreshold\":\"x\",\"MinQuorum\":true}", "MinQuorum must be a number, not a boolean")]
    public Task A_wrong_type_is_refused_with_the_name_of_its_field(string body, string reason) => Refuses(body, reason);

    // The syntax of the whole value is checked first, then the types, and finally the durations in the order of
    // their fields.
    [Theory]
    [InlineData("", "Request body is empty")]
    [InlineData("[]", "the body must be an object, not an array")]
    [InlineData("true", "the body must be an object, not a boolean")]
    [InlineData("\"{}\"", "the body must be an object, not a string")]
    [InlineData("12\n", "the body must be an object, not a number")]
    [InlineData("{\"MinQuorum\":true", Incomplete)]
    [InlineData("{\"LastContactThreshold\":\"10\"}", "time: missing unit in duration \"10\"")]
    [InlineData("{\"LastContactThreshold\":\"1d\"}", "time: unknown unit \"d\" in duration \"1d\"")]
    [InlineData("{\"LastContactThreshold\":\" 1s\"}", "time: invalid duration \" 1s\"")]
    [InlineData("{\"ServerStabilizationTime\":\"y\",\"LastContactThreshold\":\"x\"}", "time: invalid duration \"x\"")]
    public Task Other_invalid_bodies_are_refused(string body, string reason) => Refuses(body, reason);

    // Apart from unknown fields, everything that Go's decoder tolerates is accepted.
    [Theory]
    [InlineData("{}")]
    [InlineData("null")]
    [InlineData("null,")]
    [InlineData("{}}")]
    [InlineData("\n{ } trailing \0 bytes")]
    [InlineData("{\"MinQuorum\":null,\"CleanupDeadServers\":null,\"LastContactThreshold\":null,\"CreateIndex\":null}")]
    [InlineData("{\"LastContactThreshold\":\"\",\"ServerStabilizationTime\":\"\"}")]
    [InlineData("{\"CreateIndex\":99999,\"ModifyIndex\":18446744073709551615}")]
    [InlineData("{\"MinQuorum\":5,\"MinQuorum\":0}")]
    [InlineData("{\"CleanupDeadServers\":false,\"cleanupdeadservers\":true}")]
    public Task Omitted_fields_take_their_defaults(string body) => Accepts(body, Defaults);

    [Fact]
    public Task An_explicit_zero_or_false_stays() => Accepts(
        """{"cleanupDeadServers":false,"LastContactThreshold":"0s","MaxTrailingLogs":0,"ServerStabilizationTime":"0"}""",
        new()
        {
            CleanupDeadServers = false, LastContactThreshold = default, MaxTrailingLogs = 0, ServerStabilizationTime = default,
        });

    [Theory]
    [InlineData("{\"MAXTRAILINGLOGS\":7}")]
    [InlineData("{\"\\u004daxTrailingLogs\":7}")]
    [InlineData("{\"MaxTrailingLog\u017f\":7}")]
    [InlineData("{\"MaxTrailingLogs\":1,\"maxTrailingLogs\":7}")]
    [InlineData("{\"MaxTrailingLogs\":7,\"MaxTrailingLogs\":null}")]
    [InlineData(" {\t\"MaxTrailingLogs\"\r\n:\n7 } ")]
    public Task Names_match_whatever_their_case(string body) => Accepts(body, Defaults with { MaxTrailingLogs = 7 });

    // Values are stored unchanged, however unusual, because Nomad does not check them.
    [Fact]
    public Task All_fields_are_decoded() => Accepts(
        """
        {"CleanupDeadServers":true,"LastContactThreshold":"-1.5\u00b5s","MaxTrailingLogs":18446744073709551615,
         "MinQuorum":3,"ServerStabilizationTime":"1h1m1.5s","EnableRedundancyZones":true,
         "DisableUpgradeMigration":true,"EnableCustomUpgrades":true,"CreateIndex":4,"ModifyIndex":4}
        """,
        new AutopilotConfig
        {
            CleanupDeadServers = true,
            LastContactThreshold = new(-1_500),
            MaxTrailingLogs = ulong.MaxValue,
            MinQuorum = 3,
            ServerStabilizationTime = new(3_661_500_000_000),
            EnableRedundancyZones = true,
            DisableUpgradeMigration = true,
            EnableCustomUpgrades = true,
        });

    [Theory]
    [InlineData("\\ud83d\\ude00", "time: invalid duration \"\\xf0\\x9f\\x98\\x80\"")]
    [InlineData("\\\\u0041 $1 (", "time: invalid duration \"\\\\u0041 $1 (\"")]
    [InlineData("\\ud83d", "time: invalid duration \"\\xef\\xbf\\xbd\"")]
    [InlineData("\\\"\\\\\\/\\b\\f\\n\\r\\t", "time: invalid duration \"\\\"\\\\/\\x08\\x0c\\x0a\\x0d\\x09\"")]
    public Task Text_is_unescaped(string text, string reason) =>
        Refuses($"{{\"LastContactThreshold\":\"{text}\"}}", reason);

    // The depth of nesting has the same limit as in Go, and does not use the call stack.
    [Theory]
    [InlineData(9_999, "MinQuorum must be a number, not an array")]
    [InlineData(10_000, "invalid JSON at line 1, column 10013: more than 10000 levels")]
    public Task Nesting_is_bounded(int depth, string reason) =>
        Refuses("{\"MinQuorum\":" + new string('[', depth) + new string(']', depth) + "}", reason);

    [Fact]
    public async Task Huge_body_is_refused()
    {
        FakeOperator cluster = new();
        await using ApiServer api = await ApiServer.StartAsync(cluster);
        Reply reply = await api.SendAsync("PUT", Path, "{\"a\":\"" + new string('x', 2 << 20) + "\"}");
        Assert.Equal((413, Prefix + "Request body is larger than 1048576 bytes"), (reply.Status, reply.Text));
        reply = await api.SendAsync("PUT", Path, new string(' ', 2 << 20));
        Assert.Equal(413, reply.Status);
        Assert.Empty(cluster.Requests);
        reply = await api.SendAsync("PUT", Path, "{}" + new string('x', 2 << 20));
        Assert.Equal((200, "true"), (reply.Status, reply.Text));
    }

    [Fact]
    public async Task Random_bytes_are_refused_or_accepted_but_never_crash_the_parser()
    {
        await using ApiServer api = await ApiServer.StartAsync(new FakeOperator());
        Gen<byte> any = Gen.Choose(0, 255).Select(value => (byte)value);
        Gen<byte> likely = Gen.Elements(Encoding.UTF8.GetBytes("{}[]\",:\\unltrfase0123456789.-+eE \n\u00e9\u2028"));
        Prop.ForAll(Gen.OneOf(any, likely).ArrayOf().ToArbitrary(), body =>
        {
            Reply reply = Put(api, body);
            Assert.True(
                reply is { Status: 200, Text: "true" }
                || (reply.Status == 400 && reply.Text.StartsWith(Prefix, StringComparison.Ordinal)),
                $"{reply.Status} {reply.Text}");
        }).Check(Config.QuickThrowOnFailure.WithQuietOnSuccess(true).WithMaxTest(600).WithReplay(2_027, 11));
    }

    private static Reply Put(ApiServer api, byte[] body)
    {
        using HttpRequestMessage request = new(HttpMethod.Put, Path) { Content = new ByteArrayContent(body) };
        return api.SendAsync(request).GetAwaiter().GetResult();
    }

    private static async Task Refuses(string body, string reason)
    {
        FakeOperator cluster = new();
        await using ApiServer api = await ApiServer.StartAsync(cluster);
        Reply reply = await api.SendAsync("PUT", Path, body);
        Assert.Equal((400, Prefix + reason), (reply.Status, reply.Text));
        Assert.Equal("text/plain; charset=utf-8", reply.ContentType);
        Assert.Empty(cluster.Requests);
    }

    private static async Task Accepts(string body, AutopilotConfig config)
    {
        FakeOperator cluster = new();
        await using ApiServer api = await ApiServer.StartAsync(cluster);
        Reply reply = await api.SendAsync("PUT", Path, body);
        Assert.Equal((200, "true"), (reply.Status, reply.Text));
        Assert.Equal(new SetAutopilotConfigRequest(config, null), Assert.Single(cluster.Requests));
    }
}
