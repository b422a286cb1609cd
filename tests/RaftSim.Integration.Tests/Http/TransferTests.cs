using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Tests transfers of leadership. Source: Nomad HTTP API, "Transfer Leadership".</summary>
public sealed class TransferTests
{
    private const string Path = "/v1/operator/raft/transfer-leadership";

    // The target is checked in Nomad's order and with its texts, before any server gets a request.
    [Theory]
    [InlineData("", "must specify id or address")]
    [InlineData("?id=a&address=b", "must specify either id or address")]
    [InlineData("?id&address", "must specify either id or address")]
    [InlineData("?id", "id must be non-empty")]
    [InlineData("?id=&id=x", "id must be non-empty")]
    [InlineData("?id=x&id=y", "must specify only one id")]
    [InlineData("?address=", "address must be non-empty")]
    [InlineData("?address=1.2.3.4:1&address=1.2.3.4:2", "must specify only one address")]
    [InlineData("?id=c0ffee", "id must be a uuid: uuid string is wrong length")]
    [InlineData("?id=c0ffee00-0000-4000-8000-00000000040x", "id must be a uuid: uuid is improperly formatted")]
    [InlineData("?address=portless", "address must be in IP:port format: not an ip:port")]
    [InlineData("?address=1.2.3.4:", "address must be in IP:port format: no port")]
    [InlineData("?address=:4647", "address must be in IP:port format: no IP")]
    [InlineData("?address=1.2.3.4:http",
        "address must be in IP:port format: invalid port \"http\" parsing \"1.2.3.4:http\"")]
    [InlineData("?address=1.2.3.4:70000",
        "address must be in IP:port format: invalid port \"70000\" parsing \"1.2.3.4:70000\"")]
    [InlineData("?address=a b:4647", "address must be in IP:port format: ParseAddr(\"a b\"): unable to parse IP")]
    [InlineData("?address=127.1:4647", "address must be in IP:port format: ParseAddr(\"127.1\"): IPv4 address too short")]
    [InlineData("?address=1.2.3.256:1", "address must be in IP:port format: ParseAddr(\"1.2.3.256\"): IPv4 field has value >255")]
    [InlineData("?address=::1:4647", "address must be in IP:port format: invalid ip:port \"::1:4647\", "
        + "IPv6 addresses must be surrounded by square brackets")]
    public async Task Bad_target_is_refused_with_its_reason(string query, string expected)
    {
        FakeOperator cluster = new();
        await using ApiServer api = await ApiServer.StartAsync(cluster);

        Reply reply = await api.SendAsync("PUT", Path + query);

        Assert.Equal((400, expected), (reply.Status, reply.Text));

        // A text that could be a name is looked up in the server's own copy of the configuration.
        AssertEachIfAny(cluster.Requests, static request => Assert.True(request is GetRaftConfigurationRequest { Stale: true }));
    }

    [Theory]
    [InlineData("PUT", "?address=127.0.0.1:4657", false)]
    [InlineData("POST", "?id=e349749b-3303-3ddf-959c-000000000002", false)]
    [InlineData("PUT", "?id=e349749b-3303-3ddf-959c-000000000001", true)]
    public async Task Leadership_moves(string method, string query, bool isNoop)
    {
        FakeOperator cluster = new() { Servers = 3 };
        await using ApiServer api = await ApiServer.StartAsync(cluster);

        Reply reply = await api.SendAsync(method, Path + query, "{ nonsense");

        (string address, int number) = isNoop ? ("127.0.0.1:4647", 1) : ("127.0.0.1:4657", 2);
        Assert.Equal(
            "{\"Err\":null,\"From\":{\"Address\":\"127.0.0.1:4647\",\"ID\":\"e349749b-3303-3ddf-959c-000000000001\"},"
            + $"\"Noop\":{(isNoop ? "true" : "false")},"
            + $"\"To\":{{\"Address\":\"{address}\",\"ID\":\"e349749b-3303-3ddf-959c-00000000000{number}\"}}}}",
            reply.Text);
        Assert.Equal((200, "application/json"), (reply.Status, reply.ContentType));
    }

    // Addresses with host names are accepted, because the API also prints them.
    [Fact]
    public async Task Host_name_is_passed_on()
    {
        FakeOperator cluster = new();
        await using ApiServer api = await ApiServer.StartAsync(cluster);

        Reply reply = await api.SendAsync("PUT", Path + "?address=s2.example:4657");

        Assert.Equal(
            (400, "address \"s2.example:4657\" was not found in the Raft configuration"), (reply.Status, reply.Text));
        Assert.Equal([new TransferLeadershipRequest(null, "s2.example:4657")], cluster.Requests);
    }

    [Theory]
    [InlineData(ServerErrorKind.NotFound, true, 400, "x")]
    [InlineData(ServerErrorKind.NotFound, false, 400, "x")]
    [InlineData(ServerErrorKind.Refused, false, 500, "x")]
    [InlineData(ServerErrorKind.Refused, true, 500, "rpc error: x")]
    [InlineData(ServerErrorKind.NoLeader, false, 500, "No cluster leader")]
    public async Task Failure_is_reported_with_its_status(ServerErrorKind kind, bool forwarded, int status, string text)
    {
        FakeOperator cluster = new() { Script = _ => new ErrorReply(kind, "x", forwarded) };
        await using ApiServer api = await ApiServer.StartAsync(cluster);

        Reply reply = await api.SendAsync("PUT", Path + "?address=[::1]:4647");

        Assert.Equal((status, text), (reply.Status, reply.Text));
    }
}
