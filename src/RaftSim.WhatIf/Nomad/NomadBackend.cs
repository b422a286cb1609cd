using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.WhatIf.Nomad;

/// <summary>
/// Runs a scenario on a model of a Nomad cluster. It models Nomad's elections, gossip and autopilot, but has no storage,
/// serialization or checkers. src/RaftSim.WhatIf/WHAT_IF.md lists its rules, and tests/compat/WhatIf compares it with recordings.
/// </summary>
internal sealed class NomadBackend : SimBackend
{
    private const string DefaultVersion = "0.1.0";

    // Long enough for the first health check.
    private static readonly Duration _warmUp = Duration.Seconds(4);
    private static readonly Duration _writeIntervalMin = Duration.Seconds(1) / 5;
    private static readonly Duration _writeIntervalMax = Duration.Seconds(1) / 3;
    private static readonly Duration _holdTimeout = Duration.Seconds(5);

    private readonly EventScheduler _scheduler;
    private readonly NomadContext _context;
    private readonly NomadDisk?[] _disks;
    private readonly string[] _versions;
    private readonly IReadOnlyDictionary<string, string>[] _meta;
    private readonly JoinList _joinList;
    private readonly Func<bool>? _isCancelled;

    // Initially down servers whose machines are assumed to be powered off. Cluster reports do not show this, so the seed decides.
    private readonly SortedSet<int> _initiallyOff = [];
    private int _wipes;

    /// <summary>Creates the cluster of a scenario.</summary>
    /// <param name="scenario">The scenario.</param>
    /// <param name="isCancelled">Ends the run with <see cref="OperationCanceledException"/> if it returns true.</param>
    public NomadBackend(SimScenario scenario, Func<bool>? isCancelled) : base(scenario)
    {
        int servers = scenario.ServerCount;
        _isCancelled = isCancelled;
        _scheduler = new(scenario.Seed);
        _joinList = new(scenario.Cluster, InitialCount);
        _initiallyOff.UnionWith(
            Enumerable.Range(0, InitialCount).Where(one => scenario.Seed % 2 == 1 && scenario.Cluster.At(one).IsDead));
        CommitTracker commits = new(() => Recorder?.OnDataLost());
        _context = new(new NomadNetwork(servers), servers, scenario.Cluster, commits, raised => Recorder?.OnEvent(raised));
        _versions = [.. Enumerable.Range(0, servers).Select(server => scenario.Cluster.At(server).Version)];
        _meta = [.. Enumerable.Range(0, servers).Select(server => scenario.Cluster.TagsOf(server, InitialCount))];
        _disks = [.. Enumerable.Range(0, servers).Select(server => server < InitialCount ? NewDisk(server) : null)];
        NomadInitialState initial =
            new(_context, _scheduler, [.. Enumerable.Range(0, InitialCount).Select(TagsOf)], _warmUp + scenario.DescribedAt);
        foreach (NomadDisk disk in _disks.OfType<NomadDisk>())
        {
            disk.Term = initial.Term;
            disk.Tip = initial.Tip;
        }

        NomadAgent[] up =
            [.. initial.Members.Where(static one => one.Status == GossipStatus.Alive).Select(one => Launch(one.Subject))];
        Array.ForEach(up, agent => agent.Resume(initial));
    }

    public override Duration Now => _scheduler.Now;

    public override int ServerCount => _disks.Length;

    public override int? Leader => LeaderAgent?.Process.Number;

    public override Configuration? RaftConfig => LeaderAgent?.Leadership!.Tip.RaftConfig;

    public override bool IsConfigCommitted =>
        LeaderAgent?.Leadership is { } leadership && leadership.Commit >= leadership.Tip.ConfigIndex;

    public override AutopilotState? Health => LeaderAgent?.Health;

    public override Duration HealthInterval => NomadAutopilot.HealthInterval;

    public override Configuration StoredConfig => _disks[0]!.Tip.RaftConfig;

    public override LogIndex Committed => _context.Commits.HighestCommit;

    private int InitialCount => Scenario.ServerCount - Scenario.Cluster.Added;

    private NomadNetwork Network => _context.Network;

    private IEnumerable<NomadAgent> Running =>
        Enumerable.Range(0, ServerCount).Select(Network.AgentOf).OfType<NomadAgent>().Where(static one => !one.Process.IsPaused);

    // A leader that was paused or partitioned may not know yet that it has a successor.
    private NomadAgent? LeaderAgent
    {
        get
        {
            NomadAgent? latest = null;
            for (int server = 0; server < ServerCount; server++)
            {
                if (Network.AgentOf(server) is { Leadership: { } leadership } agent
                    && (latest is null || leadership.Tip.Term >= latest.Leadership!.Tip.Term))
                {
                    latest = agent;
                }
            }

            return latest;
        }
    }

    /// <summary>Runs the scenario to its end.</summary>
    public SimulationResult Run()
    {
        // The write rate determines when a dead server falls MaxTrailingLogs behind. If unspecified, it must vary between runs.
        Duration interval = Scenario.RequestGap ?? (_writeIntervalMin + _scheduler.Below(_writeIntervalMax - _writeIntervalMin));
        if (interval > Duration.Zero)
        {
            WriteEvery(interval);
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
            Events = _scheduler.Scheduled,
            MessagesSent = 0,
            MessagesDelivered = 0,
            Elections = _context.Commits.Elections,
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

    public override void RunFor(Duration span) => _scheduler.RunUntil(Now + span, _isCancelled);

    public override Duration ElectionTimeout => _context.Timeouts.Election;

    public override bool IsPaused(int server) => Network.AgentOf(server) is { Process.IsPaused: true };

    public override bool Reaches(int from, int to) => Network.Reaches(from, to);

    public override bool IsListedAsFailed(int server) => ListedStatus(server) >= GossipStatus.Failed;

    public override bool IsListedAsLeft(int server) => ListedStatus(server) == GossipStatus.Left;

    public override bool IsWiped(int server, in ConfiguredServer entry) => IdOf(server) != entry.Id;

    public override ServerId IdOf(int server) => _disks[server]?.Id ?? default;

    public override ServerAddress AddressOf(int server) => NomadAddresses.Of(server);

    public override bool IsUp(int server) => Network.AgentOf(server) is not null;

    public override bool IsPresent(int server) => _disks[server] is not null;

    public override void Schedule(Duration span, Action action) => _scheduler.After(span, action);

    public override void Log(WorldEvent raised) => Recorder?.OnLog(raised);

    // Nomad syncs before it responds, so a crash loses nothing that matters. The machine of a stopped server is switched off,
    // too.
    public override void Crash(int server, SimDiskCrash loss)
    {
        StopProcess(server, WorldEvent.Crashed(server));
        Network.Detach(server, isPoweredOff: true);
    }

    public override void Kill(int server) => StopProcess(server, WorldEvent.Killed(server));

    public override void Shutdown(int server) => Shutdown(server, null);

    // Like a service manager, waits for a terminating process to exit first.
    public override void Restart(int server)
    {
        if (Network.AgentOf(server) is { IsTerminating: true })
        {
            Schedule(Script.PollInterval, () => Restart(server));
        }

        if (IsPresent(server) && !IsUp(server))
        {
            _initiallyOff.Remove(server);
            NomadAgent agent = Launch(server);
            agent.Process.PausedUntil = Now + Scenario.StartDelay;
            agent.Start(JoinTargets);
            Log(WorldEvent.Started(server));
        }
    }

    public override void Upgrade(int server, string version, Duration down)
    {
        _versions[server] = version;
        Shutdown(server, () => Schedule(down, () => Restart(server)));
    }

    public override void Wipe(int server)
    {
        if (IsPresent(server))
        {
            StopProcess(server, WorldEvent.Crashed(server));
            _wipes++;
            _disks[server] = NewDisk(server);
            Log(WorldEvent.OfServer(server, "is wiped"));
        }
    }

    public override void Pause(int server, Duration span)
    {
        if (Network.AgentOf(server)?.Process is { } process)
        {
            if (Now + span > process.PausedUntil)
            {
                process.PausedUntil = Now + span;
            }

            Log(WorldEvent.OfServer(server, $"pauses for {span.Rounded()}"));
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
        Network.Split(side);
        Log(WorldEvent.Partitioned(side));
    }

    public override void Block(int from, int to)
    {
        Network.Block(from, to, isBlocked: true);
        Log(WorldEvent.Of($"nothing from s{from} reaches s{to}"));
    }

    public override void CutLink(int one, int other) => SetLink(one, other, isCut: true);

    public override void HealLink(int one, int other) => SetLink(one, other, isCut: false);

    public override void Delay(int one, int other, Duration oneWay) => Network.Delay(one, other, oneWay);

    public override void Heal()
    {
        Network.Heal();
        Log(WorldEvent.OfNetwork("network heals"));
    }

    public override void ForceLeave(int server) => LeaderAgent?.Gossip.Members.SetStatus(server, GossipStatus.Left);

    public override void Request(int server, ServerRequest request) => Forward(server, request, Now + _holdTimeout);

    private int[] JoinTargets() => Array.ConvertAll(
        _joinList.ToServers(Enumerable.Range(0, ServerCount).Where(IsUp)),
        server => _initiallyOff.Contains(server) && !IsUp(server) ? JoinList.Unresponsive : server);

    // Uses the leader's member list, or else that of the first running server.
    private GossipStatus? ListedStatus(int server) =>
        (LeaderAgent ?? Running.FirstOrDefault())?.Gossip.Members.Of(server)?.Status;

    // Clients call any server, and a follower forwards only to a leader that gossip lists as alive.
    private bool IsForwardedTo(int leader)
    {
        GossipStatus? bestStatus = Running
            .Where(one => one.Process.Number != leader && !one.IsTerminating && Network.Reaches(one.Process.Number, leader))
            .Min(one => one.Gossip.Members.Of(leader)?.Status);
        return bestStatus is null or GossipStatus.Alive or GossipStatus.Suspect;
    }

    // Without a leader, a server holds a request until the RPC hold timeout.
    private void Forward(int server, ServerRequest request, Duration until)
    {
        if (LeaderAgent is { IsReady: true, Process.IsPaused: false } leader && Network.Reaches(server, leader.Process.Number))
        {
            leader.Serve(request);
        }
        else if (Now < until)
        {
            Schedule(Script.PollInterval, () => Forward(server, request, until));
        }
    }

    private void WriteEvery(Duration interval) => Schedule(interval, () =>
    {
        Recorder?.OnWriteSent();
        if (LeaderAgent is { IsReady: true, Process.IsPaused: false, Leadership: { } leadership } one
            && IsForwardedTo(one.Process.Number))
        {
            leadership.Write(null);
        }

        WriteEvery(interval);
    });

    private void Shutdown(int server, Action? stopped)
    {
        NomadAgent? agent = Network.AgentOf(server);
        if (agent is null)
        {
            stopped?.Invoke();
            return;
        }

        Log(WorldEvent.StopRequested(server));
        if (agent.Leadership is { } leadership)
        {
            // A leader that leaves commits its own removal and steps down immediately.
            Schedule(Script.PollInterval / 2, () =>
                Recorder?.OnConfigCommitted(leadership.Commit >= leadership.Tip.ConfigIndex ? leadership.Tip.RaftConfig : null));
        }

        agent.Terminate(() =>
        {
            StopProcess(server, WorldEvent.Stopped(server));
            stopped?.Invoke();
        });
    }

    private void StopProcess(int server, WorldEvent cause)
    {
        if (Network.AgentOf(server) is { } agent)
        {
            agent.End();
            Network.Detach(server, isPoweredOff: false);
            Log(cause);
        }
    }

    private void SetLink(int one, int other, bool isCut)
    {
        Network.Block(one, other, isCut);
        Network.Block(other, one, isCut);
        Log(isCut ? WorldEvent.LinkCut(one, other) : WorldEvent.LinkHealed(one, other));
    }

    private NomadAgent Launch(int server)
    {
        NomadAgent agent = new(new(server, _scheduler), _disks[server]!, TagsOf(server), _context);
        Network.Attach(server, agent);
        return agent;
    }

    // Ids are random in Nomad, and autopilot removes servers in their order.
    private NomadDisk NewDisk(int server) => new(new ServerId(
        string.Create(CultureInfo.InvariantCulture, $"{_scheduler.Below(int.MaxValue):x8}-{server}-{_wipes}")));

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
