using RaftSim.Raft;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.DotNext;

/// <summary>
/// The counterpart of <see cref="CommittedOnQuorum"/> for DotNext, whose member list decides a majority, and whose servers learn
/// of a commit in more ways. So whatever any server delivers must be on the disks of a majority of the members.
/// </summary>
internal sealed class CommittedOnMembers(LoggedMembers members) : IBuiltInChecker
{
    private readonly DurableLogs _logs = new();
    private LogIndex _checked;

    public string Name => CommittedOnQuorum.InvariantName;

    public bool ObservesClones => false;

    public bool? HasJudged { get; private set; } = false;

    public void Observe(in ServerObservation observation)
    {
        _logs.Record(observation);
        LogIndex commit = observation.Now.Commit;
        if (commit <= _checked)
        {
            return;
        }

        HasJudged = true;
        _checked = commit;
        ulong prefixHash = observation.Log.HashAt(commit);
        if (!members.Candidates(observation.Server, commit)
            .Any(list => list.Count(disk => _logs.Has(disk, commit, prefixHash)) * 2 > list.Length))
        {
            throw new ViolationException(Name, $"server {observation.Server} treats index {commit} as committed in term "
                + $"{observation.Now.Term}, but it is not durable on a majority of the members");
        }
    }
}
