using RaftSim.Raft;

namespace RaftSim.Testing;

/// <summary>
/// Ends the faults of only a majority of the voters, and requires that it elects a leader and serves. Healing all servers would
/// hide a cluster that needs a particular one.
/// </summary>
/// <remarks>
/// During a membership change, any server's configuration may become the one that counts (dissertation, §4.1). So a majority of
/// each returns, and further servers return when a configuration changes during the check.
/// </remarks>
/// <param name="run">The run.</param>
/// <param name="preferred">The servers to choose first.</param>
internal sealed class MajorityCheck(ScheduleRun run, int[] preferred)
{
    private readonly ClusterDriver _cluster = run.Cluster;
    private readonly SortedSet<int> _majority = [];

    public Task RunAsync()
    {
        run.ResumeAll();
        return run.RequireAsync("a connected majority of the voters did not serve", TryServeAsync);
    }

    private async Task<bool> TryServeAsync()
    {
        int[] available = [.. preferred.Union(Enumerable.Range(0, _cluster.Count)).Where(run.ReturnsAtHealing)];
        int[] before = [.. _majority];
        ExtendMajority(available);
        if (!_majority.SetEquals(before))
        {
            _cluster.Heal();
            run.Partition([.. _majority]);
        }

        foreach (int server in _majority)
        {
            await run.StartAtAddressAsync(server);
        }

        return _cluster.Leader is int leader && _majority.Contains(leader) && await run.IsServingAsync(leader);
    }

    private void ExtendMajority(int[] available)
    {
        _majority.IntersectWith(available);
        Configuration[] configurations =
        [
            .. available.Select(_cluster.StateOf).OrderByDescending(static state => state.ConfigurationIndex)
                .Select(static state => state.Configuration).Where(static configuration => configuration.VoterCount > 0),
        ];
        foreach (Configuration configuration in configurations)
        {
            int[] voters = Array.FindAll(available, server => IsVoter(server, configuration));
            int missing = configuration.Quorum - voters.Count(_majority.Contains);
            _majority.UnionWith(voters.Except(_majority).Take(missing).ToArray());
        }

        // If the configurations do not tell which servers suffice, all return.
        if (configurations.Length == 0 || !configurations.All(HasQuorum) || _majority.Any(_cluster.IsChangingVoters))
        {
            _majority.UnionWith(available);
        }
    }

    private bool HasQuorum(Configuration configuration) =>
        _majority.Count(server => IsVoter(server, configuration)) >= configuration.Quorum;

    private bool IsVoter(int server, Configuration configuration) =>
        _cluster.StateOf(server).EntryIn(configuration)?.Suffrage == Suffrage.Voter;
}
