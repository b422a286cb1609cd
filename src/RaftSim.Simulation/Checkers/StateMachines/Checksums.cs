using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that no server with a correct state is reported as diverged. In a world without injected divergence, a report reveals a
/// bug in the state machine.
/// </summary>
internal sealed class Checksums(IReadOnlyWorld world) : IBuiltInChecker
{
    // The servers whose state may have diverged, and the snapshots that may hold such a state.
    private readonly SortedSet<int> _suspects = [];
    private readonly SortedSet<LogIndex> _suspectSnapshots = [];
    private bool _mayLackMajority;

    /// <inheritdoc/>
    public string Name => "checksums";

    /// <inheritdoc/>
    public void Subscribe(WorldListeners listeners)
    {
        listeners.Diverged += MarkDiverged;
        listeners.SnapshotOpEnded += RecordCapture;
    }

    /// <summary>Whether the state of a server may have diverged, also by a snapshot of such a state.</summary>
    public bool IsSuspect(int server) => _suspects.Contains(server);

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
        if (_suspects.Count > 0)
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

    // The state of the server has diverged, or may diverge, from now on.
    private void MarkDiverged(int server)
    {
        _suspects.Add(server);
        Array.ForEach(world.Servers, one => CheckMajority(one.Status.Configuration));
    }

    private void RecordCapture(SimServer server, in SnapshotOp op)
    {
        if (op.Kind == SnapshotOpKind.Capture && _suspects.Contains(server.Number))
        {
            _suspectSnapshots.Add(op.Through);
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
