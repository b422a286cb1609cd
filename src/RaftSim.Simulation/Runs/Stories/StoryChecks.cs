using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Faults;
using RaftSim.Simulation.Timing;

namespace RaftSim.Simulation;

/// <summary>
/// Ends a story with the checks of <see cref="SimWorld.Run"/> that need neither healing nor time, and lists in the result what
/// the story has not shown.
/// </summary>
internal sealed class StoryChecks(World world, SeedRun run)
{
    private const string Replicas = "replicas";

    private readonly List<StoryWorkload> _workloads = [];

    /// <summary>The first loss of a disk that left no majority; <see langword="null"/> for none.</summary>
    public string? LostMajority { get; private set; }

    /// <summary>The workload that the story has started last; <see langword="null"/> for none, and after a run's start.</summary>
    public StoryWorkload? Workload => run.Injector is null ? _workloads.LastOrDefault() : null;

    /// <summary>Must be called when a server has lost its disk. Later, the servers may have formed another cluster.</summary>
    public void RecordLostDisk(SimServer server)
    {
        if (LostMajority is null && run.Injector is null
            && !new FaultBudget(world, ignoresSuspects: false).IsRecoverable())
        {
            LostMajority = $"{SeedRun.LostDisks}, when s{server.Number} was wiped at {world.Now.Rounded()}";
        }
    }

    /// <summary>Must be called when the story starts a workload.</summary>
    public void RecordWorkload(StoryWorkload workload) => _workloads.Add(workload);

    /// <summary>Runs the checks, unless the story has called <see cref="SimWorld.Run"/>, which has its own.</summary>
    public void Run()
    {
        if (run.Injector is not null)
        {
            return;
        }

        RequireClientsForStandstill();
        ListUnchecked();
        if (world.StateDirectories.AreClosed)
        {
            ListIf(world.HasUserMachine, Replicas, "the story has closed its state machines");
            ListIf(run.Requirements.Count > 0, "requirements", "the story has closed its state machines");
            return;
        }

        world.RunChecked(() => ListIf(
            _workloads.Exists(static workload => workload.IsRefusedByNewerVersion()), "writes",
            "the newer version refuses the workload's commands"));

        // A story may send invalid commands on purpose. One valid command shows that it fits the state machine.
        if (!world.Requests.Any(IsValidCommand))
        {
            _workloads.ForEach(workload => world.RunChecked(workload.RequireValidCommands));
        }

        if (run.Checkers.Find<ReplicaComparison>() is { Results: var results })
        {
            world.RunChecked(() => CompareReplicas(results));
        }

        run.RequireLatencies(run.Times.Current());
    }

    // A workload that has not written by chance is only listed.
    private void RequireClientsForStandstill()
    {
        if (run.Requirements.Any(static requirement => requirement.Measure == RunMeasure.Standstill)
            && !_workloads.Exists(static workload => workload.MayWrite)
            && !world.Requests.Any(static sent => sent.Request is ProposeRequest))
        {
            throw new InvalidOperationException("the story has a bound on standstill, but no client that writes, so no outage "
                + $"is measured: call {nameof(SimWorld.StartWorkload)} before the faults, with a workload that writes");
        }
    }

    private void ListUnchecked()
    {
        WorkloadDriver driver = run.Driver;
        List<StoryWorkload> writers = _workloads.FindAll(static workload => workload.IsWriter);
        bool lacksWrites = writers.Count == 0 || writers.Exists(static writer => writer.HasWrittenInVain);
        bool hasRunSteady = _workloads.Exists(static workload => workload.IsSteady);
        bool hasRunSparse = writers.Exists(static writer => !writer.IsSteady);
        ListIf(driver.HasRunForStory && lacksWrites, "writes", "no write of the workload was acknowledged");
        ListIf(
            _workloads.Exists(static workload => workload.HasCustomClientFailed), $"the {nameof(ISimCaller)}",
            "none of its valid writes has succeeded, or without writes, none of its reads");
        ListIf(LostMajority is not null, "acknowledged writes", SeedRun.LostDisks);
        ListIf(driver.HasFinish, $"{nameof(ISimCaller)}.{nameof(ISimCaller.Finish)}", "only Run calls it");
        foreach (Requirement requirement in run.Requirements)
        {
            bool isStandstill = requirement.Measure == RunMeasure.Standstill;
            ListIf(isStandstill && !hasRunSteady, $"{requirement}", "no workload with steady writes ran");
            ListIf(isStandstill && hasRunSteady && hasRunSparse, $"{requirement}", "a workload wrote less than once a second");
            ListIf(
                !isStandstill && run.Times.OpenStandstill > requirement.Limit, $"{requirement}",
                "the story ends in a longer standstill");
        }
    }

    private void CompareReplicas(ResultDeterminism results)
    {
        if (!results.Log.Any(static applied => applied.IsCommand))
        {
            run.Skipped.CanCheck(Replicas, "no command was applied");
            return;
        }

        if (results.FirstAppliedByNewer is null && Array.TrueForAll(world.Servers, IsOlder))
        {
            run.Skipped.CanCheck(Replicas, "only the older version has run");
            return;
        }

        if (HasCompactedRetiredCommands(results))
        {
            run.Skipped.CanCheck(Replicas, "the newer version refuses commands that only the older one has applied");
            return;
        }

        SimServer[] members = Array.FindAll(world.Servers, server => world.IsPresent(server.Number) && !IsRemoved(server));
        SimServer[] compared = Array.FindAll(members, server => server.Apply?.LastApplied >= results.Last && !IsOlder(server));
        ListIf(compared.Length < members.Length, "some replicas", "their servers are down, behind or on the older version");
        ServerReplica[] servers = Array.ConvertAll(compared, ReplicaComparison.ReplicaOf);
        byte[][] queries = world.Commands.SampleQueries();

        // An invented command might be fatal, or require a version that the story never reaches. An upgrade that stops all
        // servers may change formats in one direction.
        results.RunFinalCheck(servers, queries, extraCommands: [], comparesVersions: results.HaveVersionsOverlapped);
        ListIf(
            world.Options.UpgradedStateMachine is not null && !results.HaveVersionsOverlapped,
            "the compatibility of the versions", "they have not applied commands side by side");
        if (servers is [var first, ..])
        {
            ListIf(queries.Length > 0 && queries.All(query => first.Query(query).Result is null), "queries", "none succeeds");
            ListIf(
                !results.ShowsState(first, queries), "the states of replicas",
                "there is no checksum, and no query tells them from an empty state");
        }
    }

    // The reference replicas replay the whole log, but no server of the newer version has had to.
    private bool HasCompactedRetiredCommands(ResultDeterminism results) => world.Options.UpgradedStateMachine is not null
        && results.Log.TakeWhile(applied => applied.Entry.Index != results.FirstAppliedByNewer)
            .Any(applied => applied.IsCommand && !NewestAccepts(applied.Entry.CommandFor(world.Versions.Validator)));

    private bool IsValidCommand(SimRequest sent) =>
        sent.Request is ProposeRequest command && (sent.Reply is CommandReply || NewestAccepts(command.Payload));

    private bool NewestAccepts(ReadOnlyMemory<byte> command) => CommandValidation.Accepts(world.Versions.Validator, command);

    private bool IsRemoved(SimServer server) =>
        world.Leader is int leader && !world.Status(leader).Configuration.Contains(server.Status.Self);

    private bool IsOlder(SimServer server) => world.Options.UpgradedStateMachine is not null && !server.Code.RunsNew;

    private void ListIf(bool isUnchecked, string subject, string obstacle) =>
        run.Skipped.CanCheck(subject, isUnchecked ? obstacle : null);
}
