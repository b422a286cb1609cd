using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.DotNext;

/// <summary>
/// The counterpart of <see cref="CommittedOnQuorum"/> for DotNext, whose member list decides a majority. The first server to
/// commit an index must find it on the disks of a majority of the members. If it leads, the entry must be of its own term
/// (dissertation §3.6.2).
/// </summary>
internal sealed class CommittedOnMembers(IReadOnlyWorld world, LoggedMembers members, ElectedByMembers elections)
    : IBuiltInChecker
{
    private readonly DurableLogs _logs = new();
    private LogIndex _checked;

    public string Name => CommittedOnQuorum.InvariantName;

    public bool ObservesClones => false;

    public bool? HasJudged { get; private set; } = false;

    // The status has only the entries that the server has got, and never DotNext's own.
    public void Subscribe(WorldListeners listeners) => listeners.SteppedWithoutChange += Check;

    public void Observe(in ServerObservation observation)
    {
        _logs.Record(observation);
        Check(world.At(observation.Server));
    }

    private void Check(SimServer server)
    {
        if (server.Node!.Consensus!.CommitPosition is not { } commit || commit.Index <= _checked || world.IsClone(server.Number))
        {
            return;
        }

        HasJudged = true;
        _checked = commit.Index;
        Term term = server.Status.Term;
        ulong prefixHash = server.Log.HashAt(commit.Index);
        if (!members.HasMajority(server.Number, commit.Index, disk => _logs.Has(disk, commit.Index, prefixHash)))
        {
            throw new ViolationException(Name, $"server {server.Number} treats index {commit.Index} as committed in term {term}, "
                + "but it is not durable on a majority of the members");
        }

        if (commit.Term < term && elections.LeaderOf(term) == server.DiskId)
        {
            throw new ViolationException(
                Name, $"server {server.Number} leads term {term}, and commits index {commit.Index} of term {commit.Term}");
        }
    }
}
