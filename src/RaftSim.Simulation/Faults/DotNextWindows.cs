namespace RaftSim.Simulation.Faults;

/// <summary>The <see cref="RaceWindowFaults"/> that only DotNext has. Its guards matter only there.</summary>
internal sealed class DotNextWindows(FaultContext fault, int leader)
{
    private const int SlowLinkFactor = 100;

    private readonly World _world = fault.World;

    private Duration Timeout => _world.At(leader).Options.ElectionTimeout;

    private int[] Followers => [.. Enumerable.Range(0, _world.ServerCount).Where(server => server != leader)];

    /// <summary>Returns the windows that the cluster allows now.</summary>
    public IEnumerable<Action> Applicable(int voters)
    {
        if (voters > 2)
        {
            yield return AbandonCampaign;
        }

        if (voters > 3 && fault.Budget.CanRemove())
        {
            // It is listed twice, because the late task is seldom the only one.
            yield return CampaignWithOldMembers;
            yield return CampaignWithOldMembers;
        }
    }

    // A follower campaigns while the leader is paused, but its requests are lost, and the leader goes on. The follower then has
    // a higher term, and a slow link, so its responses come after those of a majority.
    private void AbandonCampaign()
    {
        _world.Processes.Pause(leader, Timeout * 2);
        fault.AddTrigger(new ElectionTrigger(fault, Timeout * 2, ElectionSteps.Campaigned, candidate =>
        {
            int[] others = [.. Followers.Where(server => server != candidate)];
            Array.ForEach([leader, .. others], other => _world.Network.Reset(candidate, other));
            NetworkFaults.CutFor(fault, [candidate], [.. others.Select(other => (candidate, other))], Timeout * 4);
            _world.Network.SetSlowdown(candidate, leader, SlowLinkFactor);
            _world.Log(_world.At(candidate), "loses its requests for votes, and has a slow link to the leader");
            fault.Impair([candidate], () => _world.Network.SetSlowdown(candidate, leader, 1), Timeout * 4);
            _world.Processes.Unpause(_world.At(leader));
        }));
    }

    // The followers commit a member list, but the task that takes it into use may be late. Then the leader is killed.
    private void CampaignWithOldMembers()
    {
        LogIndex before = LatestChangeOf(leader);
        int removed = fault.Other(leader);
        foreach (int follower in Followers.Where(server => server != removed))
        {
            fault.AddTrigger(new OneShot(
                fault, Timeout,
                (in seen) => seen.Server == follower && LatestChangeOf(follower) > before
                    && seen.Now.DurableIndex >= LatestChangeOf(follower),
                server => StarveUntilCommit(server, LatestChangeOf(server))));
        }

        fault.AddTrigger(new OneShot(
            fault, Timeout,
            (in seen) => seen.Server == leader && seen.Now.ConfigurationIndex > before
                && seen.Now.Commit >= seen.Now.ConfigurationIndex,
            _ => fault.KillAndRestart(leader, Timeout * 4)));
        OperatorFaults.TryRemove(fault, leader, removed);
    }

    private void StarveUntilCommit(int server, LogIndex list)
    {
        SimProcess process = _world.At(server).Engine!.Process;
        process.Starvation = Timeout * 4;
        _world.Log(_world.At(server), $"delays some tasks that the commit of index {list} starts");
        fault.AddTrigger(new OneShot(
            fault, Timeout,
            (in seen) => seen.Server == server && _world.Node(server).Consensus!.CommitPosition?.Index >= list,
            _ => process.Starvation = Duration.Zero));
        fault.Later(Timeout, () => process.Starvation = Duration.Zero);
        fault.Impair([server], () => process.Starvation = Duration.Zero, Timeout * 5);
    }

    private LogIndex LatestChangeOf(int server) => _world.Options.Engine.LatestConfiguration(_world.At(server)).Index;
}
