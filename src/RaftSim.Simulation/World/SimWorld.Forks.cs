using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Meetings;

namespace RaftSim.Simulation;

// Other worlds that are part of this world's run.
public sealed partial class SimWorld
{
    /// <summary>
    /// Creates a world like this one, without faults, whose servers are down and have empty disks. It checks only elections, and
    /// that no server commits anything but the first of the given logs, as far as that reaches.
    /// </summary>
    /// <param name="seed">The seed of that world.</param>
    /// <param name="logs">The logs that its disks will hold, each from the first index on.</param>
    internal SimWorld Fork(ulong seed, IReadOnlyList<List<LogEntry>> logs)
    {
        SimWorld fork = new(seed, ServerCount, new SimOptions
        {
            Network = Options.Network,
            EncodesMessages = Options.EncodesMessages,
            StateMachine = NewestMachine,
            IsChecked = false,
        });
        Array.ForEach(fork._servers, server => fork.Wipe(server.Number));
        (fork.Trace, fork.IsCancelled) = (Trace, IsCancelled);
        ReplicaLog[] replicas = [.. logs.Select(_ => new ReplicaLog(fork._prefixes))];
        for (int i = 0; i < logs.Count; i++)
        {
            foreach (LogEntry entry in logs[i])
            {
                replicas[i].Append(entry);
            }
        }

        RaftStatus committed = Unknown with { Commit = replicas[0].LastIndex };
        fork._history.Observe(new(0, 0, default, Unknown, committed, RaftChanges.Commit, replicas[0], committed.Commit.Next));
        return fork;
    }

    /// <summary>Creates a calm world whose servers are down, have empty disks, and may form several clusters.</summary>
    internal static SimWorld ForSeveralClusters(ulong seed, int servers, bool encodesMessages, IChecker judge)
    {
        SimWorld world = new(seed, servers, new SimOptions
        {
            EncodesMessages = encodesMessages,
            IsChecked = false,
            HasSeveralClusters = true,
            StateMachine = static () => new NoStateMachine(),
            UpgradedStateMachine = static () => new NotesMachine(),
            FatalCommand = NotesMachine.Fatal,
            CheckersOf = _ => [judge],
        });
        Array.ForEach(world._servers, server => world.Wipe(server.Number));
        Array.ForEach(world._servers, static server => server.Code.IsNewInstalled = true);
        return world;
    }

    /// <summary>Makes the run of a fork part of this world's hash.</summary>
    internal void Include(SimWorld fork) => _hash.Add(unchecked((ulong)fork._hash.Value));
}
