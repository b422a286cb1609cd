using Microsoft.Extensions.DependencyInjection;
using RaftSim.Integration.Tests.Transport;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Tests that every error is one line, whatever has gone wrong.</summary>
public sealed class FailureGuardTests
{
    private const string Failed = "the server failed to handle the request (InvalidOperationException); its log has the cause";

    // An exception on any route becomes one line that does not disclose its text, and the log has the cause.
    [Theory]
    [InlineData("GET", Failed)]
    [InlineData("PUT", "outcome unknown: " + Failed)]
    [InlineData("DELETE", "outcome unknown: " + Failed)]
    public async Task An_exception_is_one_line_and_is_logged(string method, string expected)
    {
        FakeOperator cluster = new() { Script = _ => throw new InvalidOperationException("the disk\nis gone") };
        ListeningLogger log = new();
        await using ApiServer api = await ApiServer.StartAsync(
            cluster, _ => { }, add: services => services.AddSingleton(log.AsProvider()));
        int failures = 0;
        foreach (string route in NonEmpty(api.Routes.Where(route => route.Contains("/operator/", StringComparison.Ordinal)
            || route.StartsWith("/v1/agent/", StringComparison.Ordinal))))
        {
            int before = cluster.Requests.Count;
            string path = route switch
            {
                "/v1/agent/force-leave" => $"{route}?node=s1",
                "/v1/operator/autopilot/configuration" or "/v1/agent/leave" => route,
                _ => $"{route}?id={FakeOperator.IdOf(0)}",
            };
            Reply reply = await api.SendAsync(method, path, method is "PUT" ? "{}" : null);
            if (cluster.Requests.Count > before)
            {
                failures++;
                Assert.Equal((500, expected), (reply.Status, reply.Text));
                Assert.Contains($"Error: {method} {route} failed: the disk\\nis gone", log.Lines);
            }
        }

        Assert.NotEqual(0, failures);
    }

    [Theory]
    [InlineData("", 1, "^the request failed: Refused$")]
    [InlineData("a\nb\u001b", 1, @"^a\\nb\\x1b$")]
    [InlineData("start end", 5_000, @"^start.{492}\.\.\..{497}end$")]
    public async Task An_error_is_one_line(string text, int times, string expected)
    {
        ErrorReply error = new(ServerErrorKind.Refused, string.Concat(Enumerable.Repeat(text, times)));
        await using ApiServer api = await ApiServer.StartAsync(new FakeOperator { Script = _ => error });
        Assert.Matches(expected, (await api.SendAsync("GET", "/v1/status/leader")).Text);
    }
}
