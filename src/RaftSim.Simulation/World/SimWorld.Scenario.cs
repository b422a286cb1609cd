using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Scenarios;
using RaftSim.Simulation.Stories;

namespace RaftSim.Simulation;

// Runs scenarios: their actions, expectations and forbidden conditions, and the recording of their stories.
public sealed partial class SimWorld
{
    private static readonly Duration _formationMax = Duration.Seconds(60);
    private static readonly Duration _restMax = Duration.Seconds(600);

    private readonly List<Func<bool>> _looks = [];
    private ScenarioCluster _cluster = ScenarioCluster.Plain;
    private IReadOnlyList<ScenarioNever> _nevers = [];
    private bool _isScripted;
    private bool _startsSettled;
    private bool _isLookDue;
    private long _startedAt;
    private ulong _choices;

    /// <summary>Records the story of the run. Default: no story. The run is the same with and without it.</summary>
    internal StoryTeller? Teller { get; set; }

    /// <summary>The time between two observations of <see cref="Watch"/>.</summary>
    internal static Duration LookEvery { get; } = Duration.Milliseconds(100);

    /// <summary>The time since the start of faults, requests and script.</summary>
    internal Duration SinceStart => new(Timeline.Now - _startedAt);

    /// <summary>Sets the actions that a script takes during <see cref="Run"/>. Default: nothing.</summary>
    internal SimWorld WithSteps(IReadOnlyList<ScenarioStep> steps)
    {
        _steps = steps;
        return this;
    }

    /// <summary>Applies everything in a scenario except the make-up of the world.</summary>
    internal SimWorld WithScenario(SimScenario scenario)
    {
        _steps = scenario.Steps;
        _nevers = scenario.Nevers;
        _cluster = scenario.Cluster;
        _isScripted = _cluster.Added > 0;
        _startsSettled = scenario.StartsSettled;
        return this;
    }

    /// <summary>The same as <see cref="Run"/> up to the end of the faults. The cluster need not recover.</summary>
    internal SimulationResult Play(Duration duration)
    {
        try
        {
            Begin(duration);
            RunFor(duration);
            _times.End();
        }
        catch (SimulationFailedException)
        {
            // The result contains the violation.
        }

        return Result;
    }

    /// <summary>Returns the name of a server in the scenario.</summary>
    internal string NameOf(int server) => _cluster.NameOf(server);

    /// <inheritdoc cref="NameOf(int)"/>
    internal string NameOf(ServerId id) => NumberOf(id) is int server ? NameOf(server) : id.ToString();

    /// <summary>Returns the number of the server with an id; null if there is none.</summary>
    internal int? NumberOf(ServerId id)
    {
        int server = Array.FindIndex(_servers, server => server.Status.Self == id);
        return server < 0 ? null : server;
    }

    /// <summary>Returns random servers that are up, in the order of their numbers. The seed decides which.</summary>
    internal int[] AnyUp(int count, Func<int, bool> mayBe)
    {
        Draw draw = Draw.Of(Seed, Concern.Scenario).At(++_choices);
        int[] up = [.. Enumerable.Range(0, ServerCount).Where(server => IsUp(server) && mayBe(server))];
        return [.. up.OrderBy(server => draw.At(server).Bits(Draw.OnlyValue)).Take(count).Order()];
    }

    /// <summary>Adds a planned action to the story, instead of its single steps.</summary>
    internal void Tell(string form, params ReadOnlySpan<int> servers) => Teller?.Tell(form, servers);

    /// <summary>Calls a function ten times a second until it returns false.</summary>
    internal void Watch(Func<bool> look)
    {
        _looks.Add(look);
        LookLater();
    }

    /// <summary>Lets a link fail and recover repeatedly.</summary>
    internal void Flap(int one, int other, Duration every, Duration span)
    {
        Duration end = Now + span;
        Change(isCut: true);

        void Change(bool isCut)
        {
            // The story already mentions the flapping link as a whole.
            Teller?.BeginQuiet();
            if (isCut && Now < end)
            {
                CutLink(one, other);
            }
            else
            {
                MendLink(one, other);
            }

            Teller?.EndQuiet();
            if (Now < end)
            {
                _injector!.Later(every / 2, () => Change(!isCut));
            }
        }
    }

    /// <summary>Starts a newcomer, which asks the members that are up for admission.</summary>
    internal void AddServer(int server)
    {
        SimServer added = _servers[server];
        if (added.Presence != Presence.Coming)
        {
            return;
        }

        ServerAddress[] members = [.. _servers.Where(other => other.IsUp).Select(other => other.Options.Address)];
        added.Presence = Presence.Here;
        added.Options = added.Options with { Peers = [_peers[server]], Join = members, WaitToJoin = members.Length == 0 };
        Restart(server);
    }

    /// <summary>
    /// Restarts servers with another version, one after the other. Each restart waits until the cluster is healthy
    /// again.
    /// </summary>
    internal void UpgradeInPlace(int[] servers, string version, Duration down)
    {
        int next = 0;
        Duration restarted = Duration.Zero;
        IsUpgraded = true;
        Watch(Go);

        bool Go()
        {
            bool isReady = Now >= restarted && Leader is int leader && Node(leader).AutopilotState is { Healthy: true };
            if ((isReady || next == 0) && next < servers.Length)
            {
                int server = servers[next++];

                // Only an autopilot state that was computed after the restart shows whether the cluster is healthy.
                restarted = Now + down + (_servers[server].Options.AutopilotStateInterval * 3);
                Tell($"{{who}} restarts as version {version}", server);
                _servers[server].Options = _servers[server].Options with { Version = version };
                if (IsUp(server))
                {
                    Shutdown(server, () => _injector!.RestartLater(server, down));
                }
                else
                {
                    _injector!.RestartLater(server, down);
                }
            }

            return next < servers.Length;
        }
    }

    /// <summary>Requires that a condition holds within a time, or at the end of the run.</summary>
    internal void ExpectWithin(Duration span, Func<string?> whyNot, string text)
    {
        Duration end = Now + span;
        Watch(() =>
        {
            string? why = whyNot();
            if (why is not null && (Now >= end || SinceStart + LookEvery > _duration))
            {
                throw ScenarioVerb.Failure($"{text}: but {why}");
            }

            return why is not null;
        });
    }

    private void BeginScenario()
    {
        _startedAt = Timeline.Now;
        foreach (ScenarioStep step in _steps)
        {
            _injector!.Later(step.At, () => Carry(step));
        }

        foreach (ScenarioNever never in _nevers)
        {
            WatchFor(never);
        }

        Teller?.Begin();
    }

    private void Carry(ScenarioStep step)
    {
        Say($"scenario: {step}");
        Attempt(() => step.Do(this));
        Teller?.EndQuiet();
    }

    // A failed expectation is part of a story. Without a story, it ends the run.
    private void Attempt(Action action)
    {
        try
        {
            action();
        }
        catch (ViolationException broken)
            when (Teller is not null && string.Equals(broken.Checker, ScenarioVerb.Name, StringComparison.Ordinal))
        {
            Teller.Broke(broken.Message);
        }
    }

    private void Look()
    {
        _isLookDue = false;
        foreach (Func<bool> look in _looks.ToArray())
        {
            bool goesOn = false;
            Attempt(() => goesOn = look());
            if (!goesOn)
            {
                _looks.Remove(look);
            }
        }

        LookLater();
    }

    private void LookLater()
    {
        if (!_isLookDue && _looks.Count > 0)
        {
            _isLookDue = true;
            _injector!.Later(LookEvery, Look);
        }
    }

    // A cluster that is still forming has no leader, so forbidden conditions are checked only after the first election.
    private void WatchFor(ScenarioNever never)
    {
        Duration? since = null;
        bool hasBegun = false;
        Watch(() =>
        {
            hasBegun |= Leader is not null;
            since = hasBegun && never.WhyNot(this) is null ? since ?? Now : null;
            if (since is { } begin && Now - begin >= never.Span)
            {
                throw ScenarioVerb.Failure($"{never.Text}: but it was true at {(SinceStart - (Now - begin)).Rounded()}"
                    + (never.Span > Duration.Zero ? $", for at least {never.Span}" : ""));
            }

            return true;
        });
    }

    // Waits for a stable cluster: the votes follow the policy, and autopilot has run for long enough to apply the
    // stabilization time to newcomers.
    private void AwaitRest()
    {
        if (!_startsSettled)
        {
            return;
        }

        RunUntil(() => Leader is int leader && Status(leader).HasCommittedThisTerm, _formationMax);
        foreach (SimServer server in _servers.Where(server => _cluster.At(server.Number).IsDown))
        {
            Kill(server.Number);
        }

        ServerOptions options = _servers[0].Options;
        AutopilotConfig config = options.InitialAutopilot;
        Duration stable = options.AutopilotReconcileInterval > config.ServerStabilizationTime
            ? options.AutopilotReconcileInterval
            : config.ServerStabilizationTime;
        Duration end = Now + _restMax;
        Duration since = Now;
        (int? Leader, Configuration? Votes) last = default;
        while (Now < end)
        {
            RunFor(Duration.Seconds(1));
            (int? Leader, Configuration? Votes) now = (Leader, Leader is int leader ? Status(leader).Configuration : null);
            since = now == last && now.Leader is not null ? since : Now;
            last = now;
            bool isHealthy = now.Leader is int healthy && Node(healthy).AutopilotState is { Healthy: true };
            if (Now - since > stable + (options.AutopilotStateInterval * 2) && (isHealthy || Now - since > _formationMax))
            {
                return;
            }
        }
    }
}
