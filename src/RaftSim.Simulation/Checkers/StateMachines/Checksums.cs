using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that no server with a correct state is reported as diverged. In a world without injected divergence, a report reveals a
/// bug in the state machine.
/// </summary>
internal sealed class Checksums(SimWorld world) : IChecker
{
    // The servers whose state may have diverged, and the snapshots that may hold such a state.
    private readonly SortedSet<int> _suspects = [];
    private readonly SortedSet<LogIndex> _suspectSnapshots = [];
    private bool _mayLackMajority;

    /// <inheritdoc/>
    public string Name => "checksums";

    /// <summary>Whether divergence was injected, so that the cluster need not become healthy.</summary>
    public bool HasDivergence => _suspects.Count > 0;

    /// <summary>How long divergence may go unreported. An idle server samples only for every fifth health report.</summary>
    public Duration ReportBound => Duration.Seconds(60) + (world.Runner.Delays.HealthReport * 10);

    /// <summary>Records that the state of a server has diverged, or may diverge, from now on.</summary>
    public void MarkDiverged(int server)
    {
        _suspects.Add(server);
        world.Checkers.Find<StateMachineSafety>()!.ResultsMayDiffer = true;
        world.Checkers.Find<Linearizability>()!.ResultsMayDiffer = true;
        world.Checkers.Keys!.ResultsMayDiffer = true;
        Array.ForEach([.. world.Servers], one => CheckMajority(one.Status.Configuration));
    }

    /// <summary>Whether the state of a server may have diverged, also by a snapshot of such a state.</summary>
    public bool IsSuspect(int server) => _suspects.Contains(server);

    /// <summary>Records that a server captures its state for a snapshot.</summary>
    public void Captured(int server, LogIndex through)
    {
        if (_suspects.Contains(server))
        {
            _suspectSnapshots.Add(through);
        }
    }

    /// <inheritdoc/>
    public void Restored(int server, int incarnation, LogIndex through)
    {
        if (_suspectSnapshots.Contains(through))
        {
            MarkDiverged(server);
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        if (HasDivergence)
        {
            CheckMajority(observation.Now.Configuration);
        }
    }

    /// <inheritdoc/>
    public void Raised(int server, in ServerEvent raised)
    {
        if (raised.Code is { Action: EventAction.CompareState, Phase: EventPhase.Failed })
        {
            throw new ViolationException(Name, $"on server {server}, {raised.Text}");
        }

        if (raised.Code is { Action: EventAction.CompareState, Reason: ReasonCode.StateDiffers }
            && !_suspects.Contains(server) && !_mayLackMajority)
        {
            throw new ViolationException(Name, $"server {server} is reported: {raised.Text}");
        }
    }

    private void CheckMajority(Configuration configuration)
    {
        int voters = 0, correct = 0;
        foreach (ConfiguredServer voter in configuration.Servers)
        {
            int vote = voter.Suffrage == Suffrage.Voter ? 1 : 0;
            voters += vote;
            if (!_suspects.Any(suspect => world.At(suspect).DiskId == voter.Disk))
            {
                correct += vote;
            }
        }

        _mayLackMajority |= voters > 0 && correct < ReferenceRules.Majority(voters);
    }
}
