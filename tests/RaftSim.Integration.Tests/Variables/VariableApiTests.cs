using System.Text.Json.Nodes;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;
using RaftSim.Variables;
using static RaftSim.Integration.Tests.Http.Access.GuardedApi;

namespace RaftSim.Integration.Tests.Variables;

/// <summary>The paths of variables, on real servers without access control.</summary>
public sealed class VariableApiTests
{
    private const string Blue = """{"Items":{"sky":"<blue>\n","Sky":"é"}}""";
    private const string Index = "X-Nomad-Index";

    [Theory]
    [InlineData(Engines.Builtin)]
    [InlineData(Engines.DotNext)]
    [Vetted]
    public async Task Variables_work_through_followers_and_outlive_the_leader(string engine)
    {
        const string Mine = """{"Lock":{"ID":"mine","TTL":"1h"}}""";
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: _ => new VariableStore(), configure: TestBed.KeepDeadServers, engine: engine);
        (LocalServer leader, LocalServer[] followers) = await cluster.StabilizeAsync();
        WaitingServer waiting = new(followers[1]);
        await using ApiServer one = await ApiServer.StartAsync(followers[0]);
        await using ApiServer other = await ApiServer.StartAsync(waiting);

        // A write whose outcome is unknown is repeated, and may then find that it has happened.
        Task<Reply> watch = ServedAsync(other, "GET", "app/db?index=1");
        await waiting.NextWaitAsync();
        Assert.True((await ServedAsync(one, "PUT", "app/db?cas=0", Blue)).Status is 200 or 409);
        Reply written = await ServedAsync(one, "GET", "app/db");
        Assert.Contains("""
            "Items":{"Sky":"é","sky":"<blue>\n"}
            """, written.Text, StringComparison.Ordinal);
        Reply woken = await watch;
        Assert.Equal((written.Text, TextOf(written, "ModifyIndex")), (woken.Text, woken.Header(Index)));
        Reply locked = await ServedAsync(one, "PUT", "boss?lock-acquire", Mine);
        await cluster.StabilizeAsync();

        await leader.KillAsync().DefaultTimeout();
        await cluster.StabilizeAsync();
        Assert.Equal(written.Text, (await ServedAsync(other, "GET", "app%2Fdb")).Text);
        Assert.Equal(409, (await ServedAsync(other, "PUT", "boss?lock-acquire", "{}")).Status);
        Assert.Equal(locked.Text, (await ServedAsync(other, "PUT", "boss?lock-renew", locked.Text)).Text);
        await Wait.UntilAsync(
            () => other.SendAsync("PUT", "/v1/var/boss?lock-release", locked.Text),
            static release => release is { Status: 200 } or { Text: "variable doesn't hold a lock" });
        Reply deleted = await ApiServer.UntilServedAsync(
            () => other.SendAsync("DELETE", "/v1/var/boss", null, ("Accept-Encoding", "gzip")));
        Assert.Equal(204, deleted.Status);
    }

    [Fact]
    public async Task Locking_with_keep_items_undoes_no_write()
    {
        const string Stale = """{"Items":{"n":"stale"},"Lock":{"ID":"mine","TTL":"1h"}}""";
        await using ServerHost host = await SingleAsync();
        await using ApiServer api = await ApiServer.StartAsync(host);
        await api.SendAsync("PUT", "/v1/var/a", """{"Items":{"n":"first"}}""");

        for (int n = 0; n < 50; n++)
        {
            string before = (await api.SendAsync("GET", "/v1/var/a")).Text;
            Reply[] replies = await Task.WhenAll(
                api.SendAsync("PUT", "/v1/var/a?lock-acquire&keep-items", Stale),
                api.SendAsync("PUT", "/v1/var/a", $$$"""{"Items":{"n":"{{{n}}}"}}"""));

            Assert.Contains("1h0m0s", replies[0].Text, StringComparison.Ordinal);
            Assert.Equal(409, (await api.SendAsync("PUT", "/v1/var/a?lock-acquire&keep-items", "{}")).Status);
            await api.SendAsync("PUT", "/v1/var/a?lock-release", """{"Lock":{"ID":"mine"}}""");
            Assert.Equal(
                ItemsOf(replies[1].Status == 200 ? replies[1].Text : before),
                ItemsOf((await api.SendAsync("GET", "/v1/var/a")).Text));
        }

        static string ItemsOf(string json) => JsonNode.Parse(json)!["Items"]!.ToJsonString();
    }

    [Fact]
    public async Task Locking_keeps_the_items_only_if_the_parameter_is_true()
    {
        (string Value, string Item)[] cases =
        [
            ("", "stored"), ("true", "stored"), ("1", "stored"), ("yes", "stored"),
            ("false", "sent"), ("False", "sent"), ("0", "sent"), ("no", "sent"),
        ];
        await using ServerHost host = await SingleAsync();
        await using ApiServer api = await ApiServer.StartAsync(host);

        foreach ((string value, string item) in cases)
        {
            string path = $"/v1/var/a{value}";
            await api.SendAsync("PUT", path, """{"Items":{"n":"stored"}}""");

            Reply reply = await api.SendAsync("PUT", $"{path}?lock-acquire&keep-items={value}", """{"Items":{"n":"sent"}}""");

            JsonNode stored = JsonNode.Parse((await api.SendAsync("GET", path)).Text)!;
            Assert.Equal((value, 200, item), (value, reply.Status, (string?)stored["Items"]!["n"]));
        }
    }

    [Theory]
    [InlineData("", "{}", """{"n":"stored"}""")]
    [InlineData("", """{"Items":null}""", """{"n":"stored"}""")]
    [InlineData("", """{"Items":{}}""", """{"n":"stored"}""")]
    [InlineData("", """{"Items":{"m":"sent"}}""", """{"m":"sent"}""")]
    [InlineData("&keep-items=false", "{}", null)]
    public async Task Locking_without_items_keeps_them(string query, string body, string? items)
    {
        await using ServerHost host = await SingleAsync();
        await using ApiServer api = await ApiServer.StartAsync(host);
        await api.SendAsync("PUT", "/v1/var/a", """{"Items":{"n":"stored"}}""");

        Reply locked = await api.SendAsync("PUT", "/v1/var/a?lock-acquire" + query, body);

        Assert.Equal(200, locked.Status);
        Assert.DoesNotContain("stored", locked.Text, StringComparison.Ordinal);
        Assert.Equal(items, JsonNode.Parse((await api.SendAsync("GET", "/v1/var/a")).Text)!["Items"]?.ToJsonString());
    }

    // Each invalid request gets Nomad's status and text, except in another namespace, and changes nothing. "a" exists, and "l"
    // has the lock "mine".
    [Fact]
    public async Task Invalid_requests_get_the_status_and_text_of_Nomad()
    {
        const string Mine = """{"Lock":{"ID":"mine"}}""";
        const string Other = """{"Lock":{"ID":"other"}}""";
        (string Request, string? Body, int Status, string Text)[] cases =
        [
            ("GET var/b", null, 404, "variable not found"),
            ("GET var/a?namespace=x", null, 400, "namespace \"x\" does not exist"),
            ("GET var/a?namespace=*", null, 400, "namespace \"*\" is only for lists"),
            ("GET vars?namespace=x", null, 400, "namespace \"x\" does not exist"),
            ("GET var/", null, 400, "missing variable path"),
            ("GET var/a?index=x", null, 400, "Invalid index"),
            ("GET var/a?region=x", null, 500, "No path to region"),
            ("GET vars?filter=x", null, 400, "filter is not supported"),
            ("PATCH var/a", Blue, 400, "Invalid method"),
            ("PUT vars", Blue, 405, "Invalid method"),
            ("PUT var/b//c", Blue, 307, ""),
            ("PUT var/b", null, 400, "Request body is empty"),
            ("PUT var/b", "{}", 400, "variable missing required Items object"),
            ("PUT var/b", """{"Items":{"k":1}}""", 400, "each value of Variable.Items must be a string, not a number"),
            ("PUT var/b", $$$"""{"Items":{"k":"{{{new string('é', 32_768)}}}"}}""", 400, "limited to 64KiB"),
            ("PUT var/b", """{"Items":{"k":""},"Lock":{"TTL":"20s"}}""", 400, "should not contain lock definition"),
            ("PUT var/b", """{"Items":{"k":""},"Namespace":"x"}""", 400, "namespace \"x\" does not exist"),
            ("PUT var/b", """{"Items":{"k":""},"ModifyIndex":"1"}""", 400, "Variable.ModifyIndex must be a number"),
            ("PUT var/b", """{"Items":{"k":""},"Lock":{"ID":1}}""", 400, "Variable.Lock.ID must be a string"),
            ("PUT var/b?namespace=*", Blue, 400, "can not target wildcard"),
            ("PUT var/b.c", Blue, 400, "invalid path \"b.c\""),
            ($"PUT var/{new string('b', 129)}", Blue, 400, "invalid path"),
            ("PUT var/nomad", Blue, 400, "reserved top-level directory"),
            ("PUT var/nomad/job-templates/a/b", Blue, 400, "reserved directory path"),
            ("PUT var/a", """{"Items":{"a":"b"},"ModifyIndex":-1}""", 400, "ModifyIndex must be a whole number from 0 to"),
            ("PUT var/a?cas=-1", Blue, 400, "can not parse cas"),
            ("PUT var/a?cas=0", Blue, 409, "\"Items\":{\"Sky\""),
            ("DELETE var/b?cas=1", null, 409, "\"ModifyIndex\":0"),
            ("DELETE var/a?namespace=x", null, 400, "namespace \"x\" does not exist"),
            ("DELETE var/a?namespace=*", null, 400, "namespace \"*\" is only for lists"),
            ("PUT var/l?lock-renew&namespace=x", Mine, 400, "namespace \"x\" does not exist"),
            ("PUT var/l?lock-release&namespace=x", Mine, 400, "namespace \"x\" does not exist"),
            ("PUT var/a?lock-acquire&lock-cas=x", Mine, 400, "can not parse lock-cas"),
            ("DELETE var/l", null, 409, "\"ModifyIndex\":0"),
            ("PUT var/b?lock-acquire&lock-renew", "{}", 400, "multiple lock operations"),
            ("PUT var/b?lock-acquire&cas=0", "{}", 400, "CAS can't be used"),
            ("PUT var/b?lock-acquire", """{"Lock":{"TTL":9e9}}""", 400, "TTL must be between"),
            ("PUT var/b?lock-acquire", """{"Lock":{"TTL":"24h1s"}}""", 400, "TTL must be between"),
            ("PUT var/b?lock-acquire", """{"Lock":{"LockDelay":"-1s"}}""", 400, "must be positive"),
            ("PUT var/b?lock-renew", Mine, 404, "variable doesn't exist"),
            ("PUT var/a?lock-renew", Mine, 409, "variable doesn't hold a lock"),
            ("PUT var/l?lock-renew", Other, 409, "attempting to modify locked variable"),
            ("PUT var/l?lock-release", Other, 409, "\"ModifyIndex\":0"),
            ("PUT var/l?lock-release", "{}", 400, "missing lock information"),
            ("PUT var/a?lock-release", Mine, 500, "variable doesn't hold a lock"),
        ];
        await using ServerHost host = await SingleAsync();
        await using ApiServer api = await ApiServer.StartAsync(host);
        await api.SendAsync("PUT", "/v1/var/a", Blue);
        await api.SendAsync("PUT", "/v1/var/l?lock-acquire", Mine);
        Reply before = await api.SendAsync("GET", "/v1/vars");

        await AssertEachAsync(cases, async one =>
        {
            Reply reply = await api.SendAsync(one.Request.Split(' ')[0], "/v1/" + one.Request.Split(' ')[1], one.Body);
            Assert.Contains(one.Text, reply.Text, StringComparison.Ordinal);
            Assert.Equal(one.Status, reply.Status);
        });

        Reply after = await api.SendAsync("GET", "/v1/vars?namespace=*");
        Assert.Equal(("a l", before.Text, before.Header(Index)), (AllOf(after, "Path"), after.Text, after.Header(Index)));
    }

    // The largest variable fits into a command however it is escaped, and invalid characters are replaced as in Go.
    [Fact]
    public async Task Any_text_within_the_limit_is_stored()
    {
        await using ServerHost host = await SingleAsync();
        await using ApiServer api = await ApiServer.StartAsync(host);
        string large = new('\u0001', 65_535);
        await api.SendAsync("PUT", "/v1/var/nomad/jobs", $"{new JsonObject { ["items"] = new JsonObject { ["k"] = large } }}");
        await api.SendAsync("PUT", "/v1/var/odd", """{"Items":{"\ud800":"a","\ud801":null}}""");

        Assert.Equal(large, (string?)JsonNode.Parse((await api.SendAsync("GET", "/v1/var/nomad/jobs")).Bytes)!["Items"]!["k"]);
        Assert.Contains("{\"\uFFFD\":\"\"}", (await api.SendAsync("GET", "/v1/var/odd")).Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("var/app/db", 404)]
    [InlineData("vars?prefix=app/", 200)]
    public async Task A_read_is_woken_only_by_its_own_paths(string target, int statusWhenDeleted)
    {
        await using ServerHost host = await SingleAsync();
        WaitingServer waiting = new(host);
        await using ApiServer api = await ApiServer.StartAsync(waiting);
        Reply locked = await api.SendAsync("PUT", "/v1/var/app/db?lock-acquire", "{}");
        string path = $"/v1/{target}{(target.Contains('?', StringComparison.Ordinal) ? '&' : '?')}index=";

        Task<Reply> watch = api.SendAsync("GET", path + locked.Header(Index));
        await waiting.NextWaitAsync();
        await api.SendAsync("PUT", "/v1/var/app/db?lock-renew", locked.Text);
        await api.SendAsync("PUT", "/v1/var/app", Blue);
        await waiting.NextWaitAsync();
        Reply released = await api.SendAsync("PUT", "/v1/var/app/db?lock-release", locked.Text);
        Assert.Equal((released.Header(Index), 2), ((await watch.DefaultTimeout()).Header(Index), waiting.Queries));
        Assert.Equal(released.Header(Index), (await api.SendAsync("GET", $"{path}999&wait=1ms")).Header(Index));

        watch = api.SendAsync("GET", path + released.Header(Index));
        Reply deleted = await api.SendAsync("DELETE", "/v1/var/app/db");
        Reply woken = await watch.DefaultTimeout();
        Assert.Equal((statusWhenDeleted, deleted.Header(Index)), (woken.Status, woken.Header(Index)));
    }

    [Theory]
    [InlineData(Engines.Builtin, "")]
    [InlineData(Engines.Builtin, "&stale")]
    [InlineData(Engines.DotNext, "")]
    [InlineData(Engines.DotNext, "&stale")]
    public async Task Readers_that_race_with_writers_see_every_last_change(string engine, string options)
    {
        const int Last = 20;
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: _ => new VariableStore(), configure: TestBed.KeepDeadServers, engine: engine);
        (LocalServer leader, LocalServer[] followers) = await cluster.StabilizeAsync();
        await using ApiServer writing = await ApiServer.StartAsync(leader), reading = await ApiServer.StartAsync(followers[0]);

        await Task.WhenAll(Enumerable.Range(0, 16).Select(number => RaceAsync($"app/{number}"))).DefaultTimeout();

        // Each write waits for its reader, so no later change can make up for a missed one.
        async Task RaceAsync(string path)
        {
            string index = "1";
            for (int round = 0; round <= Last; round++)
            {
                Task<Reply> write = ServedAsync(writing, "PUT", path, $$$"""{"Items":{"round":"<{{{round}}}>"}}""");
                Reply read;
                do
                {
                    read = await ServedAsync(reading, "GET", $"{path}?index={index}{options}");
                    index = read.Header(Index)!;
                }
                while (!read.Text.Contains($"<{round}>", StringComparison.Ordinal));

                Assert.Equal(200, (await write).Status);
            }
        }
    }

    // A reader learns of a restore, although the restored variable has a lower index than the one that it knows.
    [Fact]
    public async Task A_restore_wakes_a_reader()
    {
        await using ServerHost host = await SingleAsync();
        WaitingServer waiting = new(host);
        await using ApiServer api = await ApiServer.StartAsync(waiting);
        Reply saved = await api.SendAsync("PUT", "/v1/var/a", Blue);
        await using MemoryStream archive = new();
        await new RaftClient(host).SaveAsync(archive);
        Reply later = await api.SendAsync("PUT", "/v1/var/a", """{"Items":{"sky":"grey"}}""");

        Task<Reply> watch = api.SendAsync("GET", $"/v1/var/a?index={later.Header(Index)}");
        await waiting.NextWaitAsync();
        await new RaftClient(host).RestoreAsync(archive);

        Assert.Equal(saved.Text, (await watch.DefaultTimeout()).Text);
    }

    /// <summary>Starts a single server with variables, and waits until it leads.</summary>
    internal static async Task<ServerHost> SingleAsync()
    {
        ServerHost host = TestBed.Single(new VariableStore());
        await host.StartAsync();
        await new RaftClient(host).QueryAsync<VariableQuery, FoundVariables>(new ReadVariable(""), VariableJson.Serializer);
        return host;
    }

    private static Task<Reply> ServedAsync(ApiServer api, string method, string path, string? body = null) =>
        ApiServer.UntilServedAsync(() => api.SendAsync(method, "/v1/var/" + path, body));
}
