using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>A cluster at one moment of a fault test, on any target. It is valid only during the check.</summary>
/// <typeparam name="TMachine">The state machine.</typeparam>
public sealed class ClusterView<TMachine>
    where TMachine : class, IStateMachine
{
    private readonly ScheduleRun _run;
    private readonly bool _isHealed;
    private readonly bool _hasOtherMachines;

    private ClusterView(ScheduleRun run, AutopilotState? health, AutopilotConfig? autopilot, bool isHealed)
    {
        _run = run;
        _isHealed = isHealed;
        ClusterDriver cluster = run.Cluster;
        Servers = [.. Enumerable.Range(0, cluster.Count).Select(server => new ServerView(cluster, server, health))];
        Leader = cluster.Leader is int leader && leader < Servers.Count ? Servers[leader] : null;
        FailureTolerance = health?.FailureTolerance;
        IsHealthy = health?.Healthy;
        Autopilot = autopilot;
        StateMachines = [.. run.Members.Select(cluster.StateMachineOf).OfType<TMachine>()];
        _hasOtherMachines = run.Members.Select(cluster.StateMachineOf).Any(static one => one is not (null or TMachine));
        Requests = run.History.Requests;
    }

    /// <summary>All servers that have ever started, by their numbers.</summary>
    public IReadOnlyList<ServerView> Servers { get; }

    /// <summary>The running leader with the highest term; <see langword="null"/> if there is none.</summary>
    public ServerView? Leader { get; }

    /// <summary>Whether autopilot reports every member as healthy; <see langword="null"/> if no leader has responded.</summary>
    public bool? IsHealthy { get; }

    /// <summary>The failure tolerance that autopilot reports; <see langword="null"/> if no leader has responded.</summary>
    public int? FailureTolerance { get; }

    /// <summary>The leader's autopilot settings; <see langword="null"/> if no leader has responded.</summary>
    public AutopilotConfig? Autopilot { get; }

    /// <summary>
    /// The state machines of the running servers, except those outside the leader's configuration, and upgraded ones of
    /// another type: check those with <c>WithInvariant</c>. They do not change during the check. In <c>AfterHealing</c>, all
    /// servers are upgraded, so the test fails if that leaves none to check.
    /// </summary>
    public IReadOnlyList<TMachine> StateMachines
    {
        get
        {
            if (_hasOtherMachines)
            {
                string problem =
                    $"StateMachines lacks the upgraded ones, which are no {typeof(TMachine).Name}: use WithInvariant";
                CheckFailedException.ThrowIf(_isHealed && field.Count == 0 ? problem : null);
                _run.Cluster.Setup.Warnings.Enqueue(problem);
            }

            return field;
        }
    }

    /// <summary>All commands and queries for the state machine so far, in the order in which they were sent.</summary>
    public IReadOnlyList<ClientRequest> Requests
    {
        get
        {
            _run.WereRequestsInspected = true;
            return field;
        }
    }

    internal static async Task CheckAsync(
        ScheduleRun run, Action<ClusterView<TMachine>>? afterStep, Action<ClusterView<TMachine>>? afterHealing = null)
    {
        // The requests are also made without a check, so that adding one does not change a simulated run.
        AutopilotState? health = await run.GetHealthAsync();
        ServerReply? settings = health is null
            ? null
            : await run.RequestAsync(run.Resolve(FaultStep.Leader), new GetAutopilotConfigRequest(Stale: true));
        AutopilotConfig? autopilot = (settings as AutopilotConfigReply)?.Config;
        run.Cluster.WithStateMachines(() =>
        {
            AsyncHook.Invoke(afterStep, hook => hook(new(run, health, autopilot, isHealed: false)));
            AsyncHook.Invoke(afterHealing, hook => hook(new(run, health, autopilot, isHealed: true)));
        });
    }
}
