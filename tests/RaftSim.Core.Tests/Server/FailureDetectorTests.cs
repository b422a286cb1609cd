using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Which servers a leader treats as alive, and what it reports about them to its autopilot.</summary>
public sealed class FailureDetectorTests
{
    private static readonly Duration _timeout = Duration.Seconds(5);
    private static readonly ConfiguredServer _own = Configured("a", 1, Suffrage.Voter);
    private static readonly ConfiguredServer _other = Configured("b", 2, Suffrage.NonVoter);

    private readonly MemberTable _members = new();
    private readonly FailureDetector _detector;

    public FailureDetectorTests()
    {
        _detector = new FailureDetector(_members, _timeout);
        _detector.BeginTerm(_own.Id, At(100));
    }

    [Fact]
    public void A_server_that_was_never_heard_from_fails_after_the_timeout()
    {
        Assert.True(_detector.IsAlive(_other, At(105)));
        Assert.False(_detector.IsAlive(_other, At(106)));
        Assert.True(_detector.IsAlive(_own, At(1_000)));
    }

    [Fact]
    public void A_change_is_reported_once()
    {
        Assert.Null(_detector.TakeChange(_other, At(105)));
        Assert.False(_detector.TakeChange(_other, At(106)));
        Assert.Null(_detector.TakeChange(_other, At(107)));
        _members.Heard(_other.Id, _other.Disk, _other.Address, At(107)).AnsweredAt = null;
        Assert.Null(_detector.TakeChange(_other, At(107)));
        _members.Heard(_other.Id, _other.Disk, _other.Address, At(108)).AnsweredAt = At(108);
        Assert.True(_detector.TakeChange(_other, At(108)));
        Assert.Null(_detector.TakeChange(_other, At(113)));
        Assert.False(_detector.TakeChange(_other, At(114)));
        _detector.BeginTerm(_own.Id, At(114));
        Assert.Null(_detector.TakeChange(_other, At(115)));
        Assert.False(_detector.TakeChange(_other, At(120)));
    }

    // A message from a server that came back with an empty directory does not make its predecessor count as alive.
    [Fact]
    public void Another_data_directory_is_another_server()
    {
        _members.Heard(_other.Id, new DiskId(9, 9), _other.Address, At(110)).AnsweredAt = At(110);
        Assert.False(_detector.IsAlive(_other, At(110)));
    }

    [Fact]
    public void The_autopilot_sees_what_servers_announce()
    {
        ServerOptions options = new()
        {
            Name = "a",
            Address = _own.Address,
            Peers = [new("a", _own.Address), new("b", _other.Address)],
            Version = "1.2.3",
            WallClockOrigin = new(1_000),
        };
        NodeNames names = new(options, _members);
        AutopilotView view = new(options, _members, _detector, names);
        AutopilotInputs before = view.Gather(
            _own.Id, new([_own, _other]), new(new(7), new(2)), AutopilotConfig.Default, At(106), new(5));
        Assert.Equal(["a.global", "b.global"], before.KnownServers.Select(server => server.Name));
        Assert.Equal([NodeStatus.Alive, NodeStatus.Failed], before.KnownServers.Select(server => server.NodeStatus));
        Assert.Equal(["1.2.3", ""], before.KnownServers.Select(server => server.Version));
        Assert.Equal([RaftSuffrage.Voter, RaftSuffrage.NonVoter], before.RaftServers.Select(server => server.Suffrage));
        Assert.Equal((new LogIndex(7), new Term(2)), (before.LastIndex, before.LastTerm));

        Member heard = _members.Heard(_other.Id, _other.Disk, _other.Address, At(107));
        heard.AnsweredAt = At(107);
        heard.Announcement = new Announcement
        {
            Name = "new-name",
            Region = "global",
            Version = "1.2.4",
            RaftProtocol = AutopilotView.RaftProtocol,
            IsEmpty = false,
            PeerListHash = 0,
        };
        AutopilotServer after = view.Gather(
            _own.Id, new([_own, _other]), new(new(7), new(2)), AutopilotConfig.Default, At(107), new(6)).KnownServers[1];
        Assert.Equal(("new-name.global", NodeStatus.Alive, "1.2.4"), (after.Name, after.NodeStatus, after.Version));
    }

    private static MonoTime At(int seconds) => new(Duration.Seconds(seconds).Nanos);

    private static ConfiguredServer Configured(string name, ulong disk, Suffrage suffrage) =>
        new(new($"id-{name}"), new($"{name}:1"), new DiskId(disk, disk), suffrage, new(1));
}
