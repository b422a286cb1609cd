using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

public sealed class ServerOptionsTests
{
    private static readonly ServerAddress _address = new("10.0.0.1:4647");

    private readonly ServerOptions _good = new()
    {
        Name = "s1",
        Address = _address,
        Peers = [new ListedPeer("s1", _address)],
        WallClockOrigin = default,
    };

    [Fact]
    public void The_defaults_are_valid() => _good.Validate();

    [Fact]
    public void An_error_names_the_value_and_the_rule()
    {
        AssertRefused(_good with { Name = "a b" }, "\"a b\"", "letters, digits");
        AssertRefused(_good with { Version = "" }, "Version \"\"", "must not be empty");
        AssertRefused(_good with { Region = "" }, "Region", "not empty");
        AssertRefused(_good with { ElectionTimeout = Duration.Zero }, "ElectionTimeout 0s", "must be positive");
        AssertRefused(
            _good with { HeartbeatInterval = Duration.Seconds(1) },
            "HeartbeatInterval 1s",
            "half of the election timeout, 1s");
        AssertRefused(_good with { ClockDriftPpmMax = -1 }, "ClockDriftPpmMax -1", "must be 0 to 200000");
        AssertRefused(_good with { ClockDriftPpmMax = 200_001 }, "ClockDriftPpmMax 200001", "must be 0 to 200000");
        AssertRefused(_good with { SegmentBytes = 1 }, "SegmentBytes 1", "4096 to");
        AssertRefused(_good with { Peers = [] }, "Peers", "must include this server's own address, 10.0.0.1:4647");
        AssertRefused(_good with { Peers = [.. _good.Peers, .. _good.Peers] }, "10.0.0.1:4647", "must not be listed twice");
    }

    [Fact]
    public void A_server_joins_a_cluster_or_forms_one()
    {
        ServerAddress other = new("10.0.0.2:4647");
        (_good with { Join = [_address, other] }).Validate();
        (_good with { WaitToJoin = true }).Validate();
        AssertRefused(_good with { Join = [_address] }, "Join \"10.0.0.1:4647\"", "must name a server other than this one");
        AssertRefused(_good with { Join = [default] }, "Join \"\"", "must not be empty");
        ServerOptions listed = _good with { Peers = [.. _good.Peers, new("s2", other)] };
        (listed with { Join = [_address] }).Validate();
        AssertRefused(listed with { WaitToJoin = true }, "WaitToJoin True", "must not be given together with Peers");
    }

    [Fact]
    public void A_setting_that_is_null_is_reported()
    {
        AssertRefused(_good with { Name = null! }, "Name null: must be letters");
        AssertRefused(_good with { Region = null! }, "Region null: must be letters");
        AssertRefused(_good with { Version = null! }, "Version null: must not be empty");
        AssertRefused(_good with { InitialAutopilot = null! }, "InitialAutopilot null: must not be null");
        AssertRefused(_good with { Meta = null! }, "Meta null: must not be null");
        AssertRefused(
            _good with { Meta = new SortedDictionary<string, string>(StringComparer.Ordinal) { ["zone"] = null! } },
            "Meta:zone null: must not be null");
        AssertRefused(_good with { Peers = null! }, "Peers", "must include this server's own address");
        AssertRefused(_good with { Peers = [default] }, "Peers null: must have an address");
        AssertRefused(_good with { Peers = [new ListedPeer(null!, _address)] }, "Peers 10.0.0.1:4647: must have a name");
    }

    [Fact]
    public void All_problems_are_listed()
    {
        ServerOptions options = _good with { Region = "", FailureTimeout = Duration.Zero, AppendBytesMax = 0 };

        Assert.Equal(
            [
                "Region \"\": must be letters, digits, '-', '_' and '.', not empty",
                "AppendBytesMax 0: must be at least 1",
                "FailureTimeout 0s: must be positive",
            ],
            options.Problems());
        Assert.Empty(_good.Problems());
    }

    private static void AssertRefused(ServerOptions options, params string[] parts)
    {
        ArgumentException refusal = Assert.Throws<ArgumentException>(options.Validate);
        AssertEach(parts, part => Assert.Contains(part, refusal.Message, StringComparison.Ordinal));
    }
}
