using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.Simulation.Nomad;

/// <summary>
/// Runs a scenario on a model of a Nomad cluster. It models Nomad's elections, gossip and autopilot, but has no storage,
/// serialization or checkers. docs/WHAT_IF.md lists its rules, and tests/compat/WhatIf compares it with recordings.
/// </summary>
internal sealed class NomadStage : Stage
{
    private const string DefaultVersion = "0.1.0";

    // Long enough for the first health check.
    private static readonly Duration _warmUp = Duration.Seconds(4);
    private static readonly Duration _shortestGap = Duration.Seconds(1) / 5;
    private static readonly Duration _longestGap = Duration.Seconds(1) / 3;
    private static readonly Duration _holdTimeout = Duration.Seconds(5);

    private readonly Agenda _agenda;
    private readonly NomadSite _site;
    private readonly NomadDisk?[] _disks;
    private readonly string[] _versions;
    private readonly IReadOnlyDictionary<string, string>[] _meta;
    private readonly JoinList _joinList;
    private readonly Func<bool>? _isCancelled;

    // Initially down servers whose machines are assumed to be powered off. Cluster reports do not show this, so the seed decides.
    private readonly SortedSet<int> _offBefore = [];
    private int _wipes;

    /// <summary>Creates the cluster of a scenario.</summary>
    /// <param name="scenario">The scenario.</param>
    /// <param name="isCancelled">Ends the run with <see cref="OperationCanceledException"/> if it returns true.</param>
    public NomadStage(SimScenario scenario, Func<bool>? isCancelled) : base(scenario)
    {
        int servers = scenario.ServerCount;
        _isCancelled = isCancelled;
        _agenda = new(scenario.Seed);
        _joinList = new(scenario.Cluster, Founders);
        _offBefore.UnionWith(
            Enumerable.Range(0, Founders).Where(one => scenario.Seed % 2 == 1 && scenario.Cluster.At(one).IsDead));
        CommitRecord commits = new(() => Teller?.DataLost());
        _site = new(new Wires(servers), servers, scenario.Cluster, commits, raised => Teller?.Raised(raised));
        _versions = [.. Enumerable.Range(0, servers).Select(server => scenario.Cluster.At(server).Version)];
        _meta = [.. Enumerable.Range(0, servers).Select(server => scenario.Cluster.TagsOf(server, Founders))];
        _disks = [.. Enumerable.Range(0, servers).Select(server => server < Founders ? NewDisk(server) : null)];
        NomadPast past = new(_site, _agenda, [.. Enumerable.Range(0, Founders).Select(TagsOf)], _warmUp + scenario.DescribedAt);
        foreach (NomadDisk disk in _disks.OfType<NomadDisk>())
        {
            (disk.Term, disk.Tip) = (past.Term, past.Tip);
        }

        NomadAgent[] up =
            [.. past.Members.Where(static one => one.Status == GossipStatus.Alive).Select(one => Launch(one.About))];
        Array.ForEach(up, agent => agent.Resume(past));
    }

    public override Duration Now => _agenda.Now;

    public override int ServerCount => _disks.Length;

    public override int? Leader => Leading?.Process.Number;

    public override Configuration? Votes => Leading?.Reign!.Tip.Votes;

    public override bool AreVotesCommitted => Leading?.Reign is { } reign && reign.Commit >= reign.Tip.VotesIndex;

    public override AutopilotState? Health => Leading?.Health;

    public override Duration HealthInterval => NomadAutopilot.HealthInterval;

    public override Configuration LastVotes => _disks[0]!.Tip.Votes;

    public override LogIndex Committed => _site.Commits.Progress;

    private int Founders => Scenario.ServerCount - Scenario.Cluster.Added;

    private Wires Wires => _site.Wires;

    private IEnumerable<NomadAgent> Running =>
        Enumerable.Range(0, ServerCount).Select(Wires.AgentOf).OfType<NomadAgent>().Where(static one => !one.Process.IsPaused);

    // A leader that was paused or partitioned may not know yet that it has a successor.
    private NomadAgent? Leading
    {
        get
        {
            NomadAgent? latest = null;
            for (int server = 0; server < ServerCount; server++)
            {
                if (Wires.AgentOf(server) is { Reign: { } reign } agent && !(latest?.Reign!.Tip.Term > reign.Tip.Term))
                {
                    latest = agent;
                }
            }

            return latest;
        }
    }

    /// <summary>Runs the scenario to its end.</summary>
    public SimulationResult Play()
    {
        // The write rate determines when a dead server falls MaxTrailingLogs behind. If unspecified, it must vary between runs.
        if ((Scenario.RequestGap ?? _shortestGap + _agenda.Below(_longestGap - _shortestGap)) is { Nanos: > 0 } gap)
        {
            WriteEvery(gap);
        }

        RunFor(_warmUp);
        Script.Begin(Scenario.Duration);
        RunFor(Scenario.Duration);
        return new()
        {
            Seed = Scenario.Seed,
            Servers = ServerCount,
            TraceHash = 0,
            Elapsed = Now,
            Events = _agenda.Scheduled,
            MessagesSent = 0,
            MessagesDelivered = 0,
            Elections = _site.Commits.Elections,
            Committed = Committed,
            Requests = 0,
            Answered = 0,
            Acknowledged = 0,
            Faults = new(),
            Asked = [],
            Traits = $"a model of {Scenario.Cluster.Product.Title()}, which has no trace and does not count messages or requests",
            ReplayCommand = string.Create(CultureInfo.InvariantCulture, $"the same scenario with seed {Scenario.Seed}"),
        };
    }

    public override void RunFor(Duration span) => _agenda.RunUntil(Now + span, _isCancelled);

    public override Duration ElectionTimeout => _site.Timeouts.Election;

    public override bool IsPaused(int server) => Wires.AgentOf(server) is { Process.IsPaused: true };

    public override bool Reaches(int from, int to) => Wires.Reaches(from, to);

    public override bool IsListedAsFailed(int server) => ListedStatus(server) >= GossipStatus.Failed;

    public override bool IsListedAsLeft(int server) => ListedStatus(server) == GossipStatus.Left;

    public override bool IsWiped(int server, in ConfiguredServer entry) => IdOf(server) != entry.Id;

    public override ServerId IdOf(int server) => _disks[server]?.Id ?? default;

    public override ServerAddress AddressOf(int server) => NomadAddresses.Of(server);

    public override bool IsUp(int server) => Wires.AgentOf(server) is not null;

    public override bool IsHere(int server) => _disks[server] is not null;

    public override void Later(Duration span, Action action) => _agenda.After(span, action);

    public override void Say(string what) => Teller?.Said(what);

    // Nomad syncs before it responds, so a crash loses nothing that matters. The machine of a stopped server is switched off,
    // too.
    public override void Crash(int server, SimDiskCrash loss)
    {
        End(server, "crashes");
        Wires.Detach(server, isPoweredOff: true);
    }

    public override void Kill(int server) => End(server, "is killed");

    public override void Shutdown(int server) => Shutdown(server, null);

    // Like a service manager, waits for a terminating process to exit first.
    public override void Restart(int server)
    {
        if (Wires.AgentOf(server) is { IsEnding: true })
        {
            Later(Script.LookEvery, () => Restart(server));
        }

        if (IsHere(server) && !IsUp(server))
        {
            _offBefore.Remove(server);
            NomadAgent agent = Launch(server);
            agent.Process.PausedUntil = Now + Scenario.StartDelay;
            agent.Start(ListedServers);
            Say($"s{server} starts");
        }
    }

    public override void Upgrade(int server, string version, Duration down)
    {
        _versions[server] = version;
        Shutdown(server, () => Later(down, () => Restart(server)));
    }

    public override void Wipe(int server)
    {
        if (IsHere(server))
        {
            End(server, "crashes");
            _wipes++;
            _disks[server] = NewDisk(server);
            Say($"s{server} is wiped");
        }
    }

    public override void Pause(int server, Duration span)
    {
        if (Wires.AgentOf(server)?.Process is { } process)
        {
            process.PausedUntil = Now + span > process.PausedUntil ? Now + span : process.PausedUntil;
            Say($"s{server} pauses for {span.Rounded()}");
        }
    }

    public override void Add(int server)
    {
        _disks[server] ??= NewDisk(server);
        Restart(server);
    }

    public override void Isolate(int server) => Partition([server]);

    public override void Partition(int[] side)
    {
        Wires.Split(side);
        Say($"network splits: {string.Join(' ', side.Select(static server => $"s{server}"))} on one side");
    }

    public override void Block(int from, int to)
    {
        Wires.Block(from, to, isBlocked: true);
        Say($"nothing from s{from} reaches s{to}");
    }

    public override void CutLink(int one, int other) => SetLink(one, other, isCut: true);

    public override void MendLink(int one, int other) => SetLink(one, other, isCut: false);

    public override void Delay(int one, int other, Duration oneWay) => Wires.Delay(one, other, oneWay);

    public override void Heal()
    {
        Wires.Heal();
        Say("network heals");
    }

    public override void ForceLeave(int server) => Leading?.Gossip.Members.Declare(server, GossipStatus.Left);

    public override void Request(int server, ServerRequest request) => Forward(server, request, Now + _holdTimeout);

    private int[] ListedServers() => Array.ConvertAll(
        _joinList.ToServers(Enumerable.Range(0, ServerCount).Where(IsUp)),
        server => _offBefore.Contains(server) && !IsUp(server) ? JoinList.Silent : server);

    // Uses the leader's member list, or else that of the first running server.
    private GossipStatus? ListedStatus(int server) => (Leading ?? Running.FirstOrDefault())?.Gossip.Members.Of(server)?.Status;

    // Clients call any server, and a follower forwards only to a leader that gossip lists as alive.
    private bool IsForwardedTo(int leader) => Running
        .Where(one => one.Process.Number != leader && !one.IsEnding && Wires.Reaches(one.Process.Number, leader))
        .Min(one => one.Gossip.Members.Of(leader)?.Status) is not >= GossipStatus.Failed;

    // Without a leader, a server holds a request until the RPC hold timeout.
    private void Forward(int server, ServerRequest request, Duration until)
    {
        if (Leading is { IsReady: true, Process.IsPaused: false } leader && Wires.Reaches(server, leader.Process.Number))
        {
            leader.Serve(request);
        }
        else if (Now < until)
        {
            Later(Script.LookEvery, () => Forward(server, request, until));
        }
    }

    private void WriteEvery(Duration gap) => Later(gap, () =>
    {
        Teller?.WriteSent();
        if (Leading is { IsReady: true, Process.IsPaused: false, Reign: { } reign } one && IsForwardedTo(one.Process.Number))
        {
            reign.Write(null);
        }

        WriteEvery(gap);
    });

    private void Shutdown(int server, Action? stopped)
    {
        NomadAgent? agent = Wires.AgentOf(server);
        if (agent is null)
        {
            stopped?.Invoke();
            return;
        }

        Say($"s{server} is asked to stop");
        if (agent.Reign is { } reign)
        {
            // A leader that leaves commits its own removal and steps down immediately.
            Later(Script.LookEvery / 2, () => Teller?.Committed(reign.Commit >= reign.Tip.VotesIndex ? reign.Tip.Votes : null));
        }

        agent.Terminate(() =>
        {
            End(server, "stops");
            stopped?.Invoke();
        });
    }

    private void End(int server, string how)
    {
        if (Wires.AgentOf(server) is { } agent)
        {
            agent.End();
            Wires.Detach(server, isPoweredOff: false);
            Say($"s{server} {how}");
        }
    }

    private void SetLink(int one, int other, bool isCut)
    {
        Wires.Block(one, other, isCut);
        Wires.Block(other, one, isCut);
        Say($"s{one} and s{other} {(isCut ? "cannot reach each other" : "can reach each other again")}");
    }

    private NomadAgent Launch(int server)
    {
        NomadAgent agent = new(new(server, _agenda), _disks[server]!, TagsOf(server), _site);
        Wires.Attach(server, agent);
        return agent;
    }

    // Ids are random in Nomad, and autopilot removes servers in their order.
    private NomadDisk NewDisk(int server) => new(new ServerId(
        string.Create(CultureInfo.InvariantCulture, $"{_agenda.Below(int.MaxValue):x8}-{server}-{_wipes}")));

    private AutopilotServer TagsOf(int server) => new()
    {
        Id = IdOf(server),
        Name = string.Create(CultureInfo.InvariantCulture, $"s{server}"),
        Address = AddressOf(server),
        Version = _versions[server].Length > 0 ? _versions[server] : DefaultVersion,
        RaftVersion = 3,
        Meta = _meta[server],
    };
}
