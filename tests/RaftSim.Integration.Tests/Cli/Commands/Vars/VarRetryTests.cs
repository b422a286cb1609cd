namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests the <c>var</c> commands against the replies of a cluster that is changing its leader.</summary>
public sealed class VarRetryTests
{
    private const string Unknown = "500 outcome unknown: the leader did not respond in time";
    private const string Stored = """{"Path":"a","ModifyIndex":9,"Items":{"k":"v"}}""";
    private const string Missing = "404 variable not found";

    [Theory]
    [InlineData("get -item k a", 0, "v", "500 No cluster leader", "503 ", "200 " + Stored)]
    [InlineData("get a", 1, "500 (upgrade s3 first)", "500 upgrade s3 first")]
    [InlineData("get a", 1, "has no variables: upgrade it", "404 ")]
    [InlineData("get a", 1, "did not respond like a RaftSim server", "200 <html>")]
    [InlineData("put a k=v", 1, "outcome unknown", Unknown, "409 " + Stored)]
    [InlineData("put a k=w", 1, "outcome unknown", Unknown, "409 " + Stored)]
    [InlineData("put a k=v", 1, "exists with the index 9", "500 No cluster leader", "409 " + Stored)]
    [InlineData("put a k=v", 1, "outcome unknown: Unexpected response code: 403", Unknown, "403 Permission denied")]
    [InlineData("purge -check-index 9 a", 0, "Successfully purged", Unknown, "409 {}", Missing)]
    [InlineData("purge -check-index 9 a", 1, "outcome unknown", Unknown, "409 {}", "200 " + Stored)]
    [InlineData("purge -check-index 9 a", 1, "outcome unknown", Unknown, "409 {}", "404 page not found", "200 " + Stored)]
    [InlineData("put -force -out none a k=v", 0, "with modify index 9", "500 No cluster leader", "200 " + Stored)]
    [InlineData("purge a", 0, "Successfully purged", "500 No cluster leader", "204 ")]
    [InlineData("lock -max-retry 1 a true", 1, "No cluster leader", "500 No cluster leader", "500 No cluster leader")]
    public async Task Transient_failures_are_retried(string command, int exit, string expected, params string[] replies)
    {
        await using ScriptedServer server = await ScriptedServer.StartAsync(replies);
        string[] words = command.Split(' ');

        (string output, string error) = await InProcess.EndAsync(
            exit, Path.GetTempPath(), null, ["var", words[0], server.Option, .. words[1..]]);

        Assert.Contains(expected, exit == 0 ? output : error, StringComparison.Ordinal);
        Assert.Equal(replies.Length, server.Requests.Length);
    }

    [Fact]
    public async Task A_watch_continues_after_an_outage()
    {
        string restored = Stored.Replace('9', '4');
        await using ScriptedServer server = await ScriptedServer.StartAsync(
            Missing, "200 " + Stored, "500 No cluster leader", "500 s1 is not running", "200 " + Stored, "200 " + restored,
            Missing);
        await using InProcess watch = InProcess.Start(Path.GetTempPath(), "var", "watch", server.Option, "a");

        await watch.Out.WaitForAsync("\"ModifyIndex\":9");
        await watch.Out.WaitForAsync("\"ModifyIndex\":4");
        Assert.Equal("null", await watch.Out.WaitForAsync(""));

        Assert.Equal(0, await watch.InterruptAsync());
        Assert.Equal(3, watch.Out.Text.Count(static letter => letter == '\n'));
        Assert.Matches("\nWaiting for the cluster: .*s1 is not running.*\nWatching again\n", watch.Error.Text);
    }
}
