using RaftSim.Raft;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Stories;

namespace RaftSim.Simulation.Scenarios;

/// <summary>Executes the lines of a scenario in one run: timed actions, expectations and forbidden conditions.</summary>
/// <param name="stage">The cluster.</param>
internal sealed class Script(Stage stage)
{
    private readonly List<Func<bool>> _looks = [];
    private Duration _duration;
    private bool _isLookDue;
    private bool _isSplit;
    private ulong _choices;

    /// <summary>The interval at which the callbacks of <see cref="Watch"/> are polled.</summary>
    public static Duration LookEvery { get; } = Duration.Milliseconds(100);

    /// <summary>When the scenario's clock started.</summary>
    public Duration StartedAt { get; private set; }

    /// <summary>Starts the scenario's clock for a run of this length.</summary>
    public void Begin(Duration duration)
    {
        StartedAt = stage.Now;
        _duration = duration;
        if (stage.Scenario.Cluster.IsSnapshot)
        {
            Duration described = stage.Scenario.DescribedAt;
            stage.Later(described < duration ? described : duration, () => Attempt(ReachDescribed));
        }

        foreach (ScenarioStep step in stage.Scenario.Steps)
        {
            stage.Later(step.At, () => Carry(step));
        }

        foreach (ScenarioNever never in stage.Scenario.Nevers)
        {
            WatchFor(never);
        }

        stage.Teller?.Begin();
    }

    /// <summary>Returns random servers that are up, in the order of their numbers. The seed decides which.</summary>
    public int[] AnyUp(int count, Func<int, bool> mayBe)
    {
        Draw draw = Draw.Of(stage.Scenario.Seed, Concern.Scenario).At(++_choices);
        int[] up = [.. Enumerable.Range(0, stage.ServerCount).Where(server => stage.IsUp(server) && mayBe(server))];
        return [.. up.OrderBy(server => draw.At(server).Bits(Draw.OnlyValue)).Take(count).Order()];
    }

    /// <summary>Polls a callback ten times a second until it returns false.</summary>
    public void Watch(Func<bool> look)
    {
        _looks.Add(look);
        LookLater();
    }

    /// <summary>Records a new partition, which replaces any earlier one, or with false that the network has healed.</summary>
    public void NotePartition(bool isSplit)
    {
        if (_isSplit && isSplit)
        {
            stage.Tell("the earlier partition ends");
            stage.Teller?.EndQuiet();
        }

        _isSplit = isSplit;
    }

    /// <summary>Makes a link fail and recover repeatedly.</summary>
    public void Flap(int one, int other, Duration every, Duration span)
    {
        Duration end = stage.Now + span;
        Change(isCut: true);

        void Change(bool isCut)
        {
            // The report already mentions the flapping link as a whole.
            stage.Teller?.BeginQuiet();
            if (isCut && stage.Now < end)
            {
                stage.CutLink(one, other);
            }
            else
            {
                stage.MendLink(one, other);
            }

            stage.Teller?.EndQuiet();
            if (stage.Now < end)
            {
                stage.Later(every / 2, () => Change(!isCut));
            }
        }
    }

    /// <summary>Performs a rolling upgrade. Each restart waits until the cluster is healthy again.</summary>
    public void UpgradeInPlace(int[] servers, string version, Duration down)
    {
        int next = 0;
        Duration restarted = Duration.Zero;
        Watch(Go);

        bool Go()
        {
            bool isReady = stage.Now >= restarted && stage.Health is { Healthy: true };
            if ((isReady || next == 0) && next < servers.Length)
            {
                int server = servers[next++];

                // Only an autopilot state that was computed after the restart shows whether the cluster is healthy.
                restarted = stage.Now + down + stage.Scenario.StartDelay + (stage.HealthInterval * 3);
                stage.Tell($"{{who}} restarts as version {version}", server);
                stage.Upgrade(server, version, down);
            }

            return next < servers.Length;
        }
    }

    /// <summary>Requires that a condition holds within a time, or at the end of the run.</summary>
    public void ExpectWithin(Duration span, Func<string?> whyNot, string text)
    {
        Duration end = stage.Now + span;
        Watch(() =>
        {
            string? why = whyNot();
            if (why is not null && (stage.Now >= end || stage.SinceStart + LookEvery > _duration))
            {
                throw ScenarioVerb.Failure($"{text}: but {why}");
            }

            return why is not null;
        });
    }

    // Skips the comparison with the description if the seed injects faults, because they may occur before this time.
    private void ReachDescribed()
    {
        stage.ReachDescribed();
        string[] differences = stage.Scenario.Faults.Kinds.Count > 0 ? [] : [.. Differences()];
        foreach (int server in Enumerable.Range(0, stage.ServerCount).Where(one => stage.Scenario.Cluster.At(one).HasJustDied))
        {
            stage.Tell("{who} is already down", server);
            stage.Crash(server, SimDiskCrash.Any);
            stage.Teller?.EndQuiet();
        }

        if (differences.Length > 0)
        {
            throw ScenarioVerb.Failure($"the cluster cannot start as described: {StoryText.Join(differences)}");
        }
    }

    private IEnumerable<string> Differences()
    {
        ScenarioCluster cluster = stage.Scenario.Cluster;
        if (cluster.Leader is int wanted && stage.Leader != wanted)
        {
            yield return $"{stage.NameOf(wanted)} is not the leader";
        }

        Configuration votes = stage.Votes ?? stage.LastVotes;
        for (int server = 0; server < stage.ServerCount - cluster.Added; server++)
        {
            bool isVoter = votes.IsVoter(stage.IdOf(server));
            if (!votes.Contains(stage.IdOf(server)))
            {
                yield return $"{stage.NameOf(server)} is no member";
            }
            else if (cluster.ListsVotes && !cluster.At(server).IsReplica && isVoter != cluster.At(server).Votes)
            {
                yield return $"{stage.NameOf(server)} has {(isVoter ? "a" : "no")} vote";
            }
        }
    }

    private void Carry(ScenarioStep step)
    {
        stage.Say($"scenario: {step}");
        Attempt(() => step.Do(stage), step.Text.StartsWith("expect", StringComparison.OrdinalIgnoreCase) ? "" : step.Text);
        stage.Teller?.EndQuiet();
    }

    // A failed expectation is added to the report. Without a recorder, it ends the run.
    private void Attempt(Action action, string line = "")
    {
        try
        {
            action();
        }
        catch (ViolationException broken)
            when (stage.Teller is not null && string.Equals(broken.Checker, ScenarioVerb.Name, StringComparison.Ordinal))
        {
            stage.Teller.Broke(line.Length > 0 ? $"{line}: but {broken.Message}" : broken.Message);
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
            stage.Later(LookEvery, Look);
        }
    }

    // A cluster that is still forming has no leader, so forbidden conditions are checked only after the first election.
    private void WatchFor(ScenarioNever never)
    {
        Duration? since = null;
        bool hasBegun = false;
        Watch(() =>
        {
            hasBegun |= stage.Leader is not null;
            since = hasBegun && never.WhyNot(stage) is null ? since ?? stage.Now : null;
            if (since is { } begin && stage.Now - begin >= never.Span)
            {
                throw ScenarioVerb.Failure($"{never.Text}: but it was true at {(begin - StartedAt).Rounded()}"
                    + (never.Span > Duration.Zero ? $", for at least {never.Span}" : ""));
            }

            return true;
        });
    }
}
