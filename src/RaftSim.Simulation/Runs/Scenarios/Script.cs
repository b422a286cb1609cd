using RaftSim.Raft;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Scenarios;

/// <summary>Executes the lines of a scenario in one run: timed actions, expectations and forbidden conditions.</summary>
/// <param name="backend">The cluster.</param>
internal sealed class Script(SimBackend backend)
{
    private readonly List<Func<bool>> _polls = [];
    private Duration _duration;
    private bool _isPollScheduled;
    private bool _isPartitioned;
    private ulong _drawCount;

    /// <summary>The interval at which the callbacks of <see cref="AddPoll"/> are polled.</summary>
    public static Duration PollInterval { get; } = Duration.Milliseconds(100);

    /// <summary>When the scenario's clock started.</summary>
    public Duration StartedAt { get; private set; }

    /// <summary>Starts the scenario's clock for a run of this length.</summary>
    public void Begin(Duration duration)
    {
        StartedAt = backend.Now;
        _duration = duration;
        if (backend.Scenario.Cluster.HasInitialState)
        {
            Duration described = backend.Scenario.DescribedAt;
            backend.Schedule(described < duration ? described : duration, () => RunGuarded(EnterDescribedState));
        }

        foreach (ScenarioStep step in backend.Scenario.Steps)
        {
            backend.Schedule(step.At, () => Execute(step));
        }

        foreach (ForbiddenCondition forbidden in backend.Scenario.Forbidden)
        {
            Forbid(forbidden);
        }

        backend.Recorder?.Begin();
    }

    /// <summary>Returns random servers that are up, in the order of their numbers. The seed decides which.</summary>
    public int[] PickRunning(int count, Func<int, bool> filter)
    {
        Draw draw = Draw.Of(backend.Scenario.Seed, RandomStream.Scenario).At(++_drawCount);
        int[] up = [.. Enumerable.Range(0, backend.ServerCount).Where(server => backend.IsUp(server) && filter(server))];
        return [.. up.OrderBy(server => draw.At(server).Bits(Draw.OnlyValue)).Take(count).Order()];
    }

    /// <summary>Polls a callback ten times a second until it returns false.</summary>
    public void AddPoll(Func<bool> poll)
    {
        _polls.Add(poll);
        SchedulePoll();
    }

    /// <summary>Records a new partition, which replaces any earlier one, or with false that the network has healed.</summary>
    public void RecordPartition(bool isSplit)
    {
        if (_isPartitioned && isSplit)
        {
            backend.ReportAction("the earlier partition ends");
            backend.Recorder?.EndSuppress();
        }

        _isPartitioned = isSplit;
    }

    /// <summary>Makes a link fail and recover repeatedly.</summary>
    public void Flap(int one, int other, Duration every, Duration span)
    {
        Duration end = backend.Now + span;
        Change(isCut: true);

        void Change(bool isCut)
        {
            // The report already mentions the flapping link as a whole.
            backend.Recorder?.BeginSuppress();
            if (isCut && backend.Now < end)
            {
                backend.CutLink(one, other);
            }
            else
            {
                backend.HealLink(one, other);
            }

            backend.Recorder?.EndSuppress();
            if (backend.Now < end)
            {
                backend.Schedule(every / 2, () => Change(!isCut));
            }
        }
    }

    /// <summary>Performs a rolling upgrade. Each restart waits until the cluster is healthy again.</summary>
    public void UpgradeInPlace(int[] servers, string version, Duration down)
    {
        int next = 0;
        Duration restarted = Duration.Zero;
        AddPoll(UpgradeNext);

        bool UpgradeNext()
        {
            bool isReady = backend.Now >= restarted && backend.Health is { Healthy: true };
            if ((isReady || next == 0) && next < servers.Length)
            {
                int server = servers[next++];

                // Only an autopilot state that was computed after the restart shows whether the cluster is healthy.
                restarted = backend.Now + down + backend.Scenario.StartDelay + (backend.HealthInterval * 3);
                backend.ReportAction($"{{who}} restarts as version {version}", server);
                backend.Upgrade(server, version, down);
            }

            return next < servers.Length;
        }
    }

    /// <summary>Requires that a condition holds within a time, or at the end of the run.</summary>
    public void ExpectWithin(Duration span, Func<string?> unmetReason, string text)
    {
        Duration end = backend.Now + span;
        AddPoll(() =>
        {
            string? reason = unmetReason();
            bool isLastPoll = backend.Now >= end || backend.SinceStart + PollInterval > _duration;
            if (reason is not null && isLastPoll)
            {
                throw ScenarioVerb.Failure($"{text}: but {reason}");
            }

            return reason is not null;
        });
    }

    // Skips the comparison with the description if the seed injects faults, because they may occur before this time.
    private void EnterDescribedState()
    {
        backend.EnterDescribedState();
        string[] differences = backend.Scenario.Faults.Kinds.Count > 0 ? [] : [.. Differences()];
        foreach (int server in Enumerable.Range(0, backend.ServerCount)
            .Where(one => backend.Scenario.Cluster.At(one).HasJustFailed))
        {
            backend.ReportAction("{who} is already down", server);
            backend.Crash(server, SimDiskCrash.Any);
            backend.Recorder?.EndSuppress();
        }

        if (differences.Length > 0)
        {
            throw ScenarioVerb.Failure($"the cluster cannot start as described: {NameList.Join(differences)}");
        }
    }

    private IEnumerable<string> Differences()
    {
        ScenarioCluster cluster = backend.Scenario.Cluster;
        if (cluster.Leader is int wanted && backend.Leader != wanted)
        {
            yield return $"{backend.NameOf(wanted)} is not the leader";
        }

        Configuration config = backend.RaftConfig ?? backend.StoredConfig;
        for (int server = 0; server < backend.ServerCount - cluster.Added; server++)
        {
            bool isVoter = config.IsVoter(backend.IdOf(server));
            bool isSuffrageDescribed = cluster.ListsNonVoters && !cluster.At(server).IsReplica;
            if (!config.Contains(backend.IdOf(server)))
            {
                yield return $"{backend.NameOf(server)} is no member";
            }
            else if (isSuffrageDescribed && isVoter != cluster.At(server).IsVoter)
            {
                yield return $"{backend.NameOf(server)} has {(isVoter ? "a" : "no")} vote";
            }
        }
    }

    private void Execute(ScenarioStep step)
    {
        backend.Log(WorldEvent.Of($"scenario: {step}", WorldEventKind.ScenarioStep));
        RunGuarded(() => step.Execute(backend), step.IsAction ? step.Text : "");
        backend.Recorder?.EndSuppress();
    }

    // A failed expectation is added to the report. Without a recorder, it ends the run.
    private void RunGuarded(Action action, string line = "")
    {
        try
        {
            action();
        }
        catch (ViolationException failure)
            when (backend.Recorder is not null && string.Equals(failure.Checker, ScenarioVerb.Name, StringComparison.Ordinal))
        {
            backend.Recorder.OnUnmetExpectation(line.Length > 0 ? $"{line}: but {failure.Message}" : failure.Message);
        }
    }

    private void Poll()
    {
        _isPollScheduled = false;
        foreach (Func<bool> poll in _polls.ToArray())
        {
            bool continues = false;
            RunGuarded(() => continues = poll());
            if (!continues)
            {
                _polls.Remove(poll);
            }
        }

        SchedulePoll();
    }

    private void SchedulePoll()
    {
        if (!_isPollScheduled && _polls.Count > 0)
        {
            _isPollScheduled = true;
            backend.Schedule(PollInterval, Poll);
        }
    }

    // A cluster that is still forming has no leader, so forbidden conditions are checked only after the first election.
    private void Forbid(ForbiddenCondition forbidden)
    {
        Duration? since = null;
        bool hasBegun = false;
        AddPoll(() =>
        {
            hasBegun |= backend.Leader is not null;
            bool holds = hasBegun && forbidden.UnmetReason(backend) is null;
            if (!holds)
            {
                since = null;
                return true;
            }

            since ??= backend.Now;
            if (backend.Now - since.Value >= forbidden.MaxDuration)
            {
                throw ScenarioVerb.Failure($"{forbidden.Line}: but that happened at {(since.Value - StartedAt).Rounded()}"
                    + (forbidden.MaxDuration > Duration.Zero ? $", for at least {forbidden.MaxDuration}" : ""));
            }

            return true;
        });
    }
}
