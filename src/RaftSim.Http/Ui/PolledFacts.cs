using RaftSim.Autopilot;
using RaftSim.Http.Bodies;
using RaftSim.Http.Verdict;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http.Ui;

/// <summary>Translates the poller's latest replies for the verdict, and leaves out what is no longer current.</summary>
internal sealed class PolledFacts
{
    // The leader computes the cluster's state every two seconds.
    private const long ReportAgeMax = 10_000;

    private readonly ClusterOverview _view;
    private readonly AgentReply _agent;
    private readonly LeaderReport? _latest;
    private readonly IReadOnlyDictionary<string, LocalServerState> _halted;
    private readonly ServerLabel? _leader;
    private readonly bool _isLeaderNew;

    /// <summary>Takes the arguments of <see cref="OverviewBuilder.Fill"/>.</summary>
    public PolledFacts(
        ClusterOverview view, AgentReply agent, LeaderReport? latest, IReadOnlyDictionary<string, LocalServerState> halted)
    {
        _view = view;
        _agent = agent;
        _latest = latest;
        _halted = halted;
        _leader = FindLeader();
        _isLeaderNew = latest?.State.Leader != agent.Status.Leader;
        Report = _leader is not null && !_isLeaderNew && view.Time - latest?.ReceivedAt <= ReportAgeMax ? latest : null;
    }

    /// <summary>The present leader's report; <see langword="null"/> if it has sent none lately.</summary>
    public LeaderReport? Report { get; }

    private Configuration Configuration => _agent.Status.Configuration;

    /// <summary>Returns the servers of a server's Raft configuration.</summary>
    public static IEnumerable<ServerLabel> PeersOf(AgentReply agent) =>
        agent.Status.Configuration.Servers.ToArray().Select(server => LabelOf(server.Id, server.Address, agent));

    /// <summary>Returns the facts.</summary>
    public ClusterFacts ToFacts(AutopilotConfig? settings) => new()
    {
        // In a local cluster, another server responds for one that is halted.
        QueriedServer = LabelOf(_agent.Status.Self, default, _agent).Name is { Length: > 0 } name ? name : _view.Server,
        Engine = _agent.Setup?.Engine,
        KnownLeader = _leader?.Address ?? "",
        Leader = _leader?.Address ?? "",
        LeaderlessFor = Duration.Milliseconds(_view.Time - (_view.NoLeaderSince ?? _view.Time)),
        IsLeaderNew = _isLeaderNew,
        HasEmptyConfiguration = Configuration.Servers.Length == 0,
        Servers = [.. PeersOf(_agent).Concat(ListOthers()).Select(Describe)],
        Reasons = _agent.Reasons,
        RemovedServers = Report?.Reply.RemovedServers ?? [],
        PendingSkip = _agent.PendingSkip,
        Settings = settings,
        HasExplanation = Report is not null,
        Problem = Report?.Explanation.Problem ?? "",
        Notes = Report?.Explanation.Notes ?? [],
        Upgrade = Report?.State.Upgrade,
    };

    /// <summary>Returns a server's part of <see cref="Report"/>'s explanation, if any.</summary>
    public ServerExplanation? ExplanationOf(ServerId id) => Report?.Explanation.Servers.FirstOrDefault(server => server.Id == id);

    /// <summary>Says how a server of a local cluster was halted; <see langword="null"/> for any other server.</summary>
    public string? HaltOf(ServerLabel server) => _halted.GetValueOrDefault(server.Name, LocalServerState.Running) switch
    {
        LocalServerState.Stopped => "it is stopped",
        LocalServerState.Paused => "it is paused",

        // A sole voter keeps its quorum.
        LocalServerState.CutOff when Configuration.VoterCount > 1 || !Configuration.IsVoter(new(server.Id)) => "it is cut off",
        _ => null,
    };

    private static ServerLabel LabelOf(ServerId id, ServerAddress address, AgentReply agent)
    {
        AgentMember? member = agent.Members.FirstOrDefault(member => member.Id == id);
        return new(id.ToString(), member?.Node ?? "", address.ToString(), member?.Region ?? "");
    }

    // The others notice only after a timeout that the leader, or too many of its voters, were halted.
    private ServerLabel? FindLeader()
    {
        ServerId id = _agent.Status.Leader;
        if (id.IsNone || _view.Silence is not "")
        {
            return null;
        }

        ServerLabel[] peers = [.. PeersOf(_agent)];
        ServerLabel leader = Array.Find(peers, peer => new ServerId(peer.Id) == id) ?? LabelOf(id, _agent.Leader, _agent);
        int voters = Configuration.VoterCount;
        int halted = peers.Count(peer => Configuration.IsVoter(new(peer.Id)) && HaltOf(peer) is not null);
        bool isQuorumHalted = halted > 0 && voters - halted < AutopilotEngine.Quorum(voters);
        return HaltOf(leader) is null && !isQuorumHalted ? leader : null;
    }

    // The whole member list needs the permission node:read, so these are only the servers that the web UI names anyway.
    private IEnumerable<ServerLabel> ListOthers() => _agent.Members
        .Where(member => member.Id == _agent.Status.Self || _view.Gone.Any(gone => new ServerId(gone.Id) == member.Id))
        .Where(member => !IsPeer(member.Id))
        .Select(member => LabelOf(member.Id, member.Address, _agent));

    private bool IsPeer(ServerId id) => Configuration.Servers.ToArray().Any(server => server.Id == id);

    private ServerFacts Describe(ServerLabel label)
    {
        ServerId id = new(label.Id);
        AgentMember? member = _agent.Members.FirstOrDefault(member => member.Id == id);
        AutopilotServerState? state = Report?.State.Find(id);
        ServerExplanation? explanation = ExplanationOf(id);

        // The tags in the member list need node:read, unlike those in a report, however old.
        IReadOnlyDictionary<string, string>? tags = _latest?.State.Find(id)?.Server.Meta;
        ServerFacts server = new(label)
        {
            IsQueried = id == _agent.Status.Self,
            IsPeer = IsPeer(id),
            IsVoter = Configuration.IsVoter(id),
            IsReadReplica = tags is not null && ServerTraits.IsReadReplica(tags),
            MemberStatus = member?.Status.ToString().ToLowerInvariant(),
            Health = state is null ? null : HealthOf(state, explanation),
            Version = member is { Version.Length: > 0 } ? member.Version : state?.Server.Version ?? "",
            CodeVersion = (ulong?)member?.CodeVersion,
            Zone = tags?.GetValueOrDefault(ServerTraits.ZoneTag) ?? "",
            UpgradeVersion = tags?.GetValueOrDefault(ServerTraits.VersionTag) ?? "",
            Outlook = explanation?.Outlook ?? "",
            NonVoterReason = explanation?.NonVoterReason ?? "",
        };
        return HaltOf(label) is null ? server : server with
        {
            MemberStatus = "failed",
            Health = server.Health is { } health ? health with { IsHealthy = false, Status = "failed" } : null,
        };
    }

    // The explanation is up to two seconds newer than the state.
    private static ReportedHealth HealthOf(AutopilotServerState state, ServerExplanation? explanation)
    {
        bool isHealthy = (explanation?.Health ?? state.Health).Healthy;
        ServerStats stats = state.PublishedStats ?? state.Stats;
        return new(isHealthy, AutopilotHealthBody.SerfStatus(isHealthy ? NodeStatus.Alive : state.Server.NodeStatus))
        {
            IsLeader = state.State == RaftState.Leader,
            LastContact = stats.LastContact < Duration.Zero ? null : stats.LastContact,
            LastTerm = stats.LastTerm.Value,
            LastIndex = stats.LastIndex.Value,
            Divergence = state.Stats.Divergence is { IsDetected: true } divergence ? divergence.Text : "",
            ApplyStall = state.Stats.ApplyStall is { IsDetected: true } stall ? stall.Text : "",
        };
    }
}
