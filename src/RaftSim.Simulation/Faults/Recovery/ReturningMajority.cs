using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Recovery;

/// <summary>
/// Starts all lost servers with their old disks beside a recovered one, in a separate world. They may continue the old cluster,
/// whose leader then learns the term of the recovery. None of them may campaign with that term, because it would replace the
/// recovered log (<see cref="RecoveryTerms"/>).
/// </summary>
/// <param name="origin">The world that the data directories come from.</param>
/// <param name="survivor">The recovered data directory, whose server has kept its address.</param>
/// <param name="random">The source of all random decisions.</param>
internal sealed class ReturningMajority(World origin, OfflineDataDirectory survivor, Prng random)
{
    // Enough for two elections in a row, even if one of them splits the vote.
    private const int ElectionTimeouts = 8;

    private readonly int _recovered = survivor.Server.Number;
    private readonly ForkedWorld _fork = new(origin, origin.Commits.EntriesThrough(origin.Committed), random);

    private World World => _fork.World;

    /// <summary>Runs the forked world. Throws <see cref="ViolationException"/> if an invariant is violated.</summary>
    public void Run(List<OfflineDataDirectory> lost)
    {
        origin.Log($"in another world, the lost servers return beside s{_recovered} with their old disks");

        // The world's history is that of the old cluster, so the recovered server has its own.
        CommitHistory recovered = new();
        _fork.RecordCommitted(recovered, survivor.Entries);
        World.Commits.Returned = new(_recovered, recovered);
        World.Listeners.OfServers.Sent += RequireRecoveryBeforeCampaign;
        World.Listeners.OfServers.Observe += (in seen) => RequireRecoveredLog(seen, recovered);
        _fork.Place(_recovered, origin.AddressOf(_recovered));
        try
        {
            foreach (OfflineDataDirectory copy in lost.Prepend(survivor))
            {
                _fork.Configure(copy.Server.Number, _fork.Servers, join: []);
                _fork.Install(copy);
                World.Restart(copy.Server.Number);
            }

            World.RunFor(survivor.Server.Options.ElectionTimeout * ElectionTimeouts);
        }
        catch (SimulationFailedException)
        {
            throw new ViolationException(RecoveryRun.Name, $"after the lost servers have returned beside a copy of s{_recovered} "
                + $"that was recovered at index {survivor.Last.Index}: {World.Loop.Violation!.Explanation}");
        }

        origin.Log("the recovered server has kept its log");
        origin.Tracer.Include(World);
    }

    private static void RequireRecoveryBeforeCampaign(int server, in Envelope envelope)
    {
        if (envelope.Message.Raft is { Kind: RaftMessageKind.PreVote or RaftMessageKind.Vote } request
            && RecoveryTerms.SpansRecovery(request.LogTerm, request.Term))
        {
            throw new ViolationException(RecoveryRun.Name,
                $"server {server} campaigns in term {request.Term}, but its log ends before the recovery, in {request.LogTerm}");
        }
    }

    private void RequireRecoveredLog(in ServerObservation seen, CommitHistory recovered)
    {
        if (seen.Server != _recovered)
        {
            return;
        }

        if (seen.Log.LastIndex < recovered.Last || seen.Log.HashAt(recovered.Last) != recovered.HashAt(recovered.Last))
        {
            throw new ViolationException(RecoveryRun.Name,
                $"the recovered server has lost entries: {recovered.FirstDifference(seen.Log, recovered.Last)}");
        }

        recovered.Record(seen);
    }
}
