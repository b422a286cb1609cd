using RaftSim.Server;
using static RaftSim.Simulation.Tests.Scripts.DeployedCluster;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Rolls back a build that only rewords a result. Source: docs/guides/SERVICES.md, "Checksums during an upgrade".
/// </summary>
public sealed class RollbackScriptTests
{
    /// <summary>A seed, how many servers the new build reaches, and whether snapshots include its results.</summary>
    public static TheoryData<ulong, int, bool> Rollbacks
    {
        get
        {
            TheoryData<ulong, int, bool> cases = [];
            for (int i = 0; i < Repeats.Of(6, 120); i++)
            {
                cases.Add((ulong)i + 1, (i % 3) + 1, i % 6 < 3);
            }

            return cases;
        }
    }

    [Theory]
    [MemberData(nameof(Rollbacks))]
    public void A_large_typed_state_always_serves_and_its_reports_end(ulong seed, int reached, bool hasSnapshots)
    {
        DeployedCluster cluster = new(seed, Counter.LargeState, hasSnapshots);
        int first = cluster.DeployAndRollBack(Build.Raised, reached);

        Assert.Empty(cluster.Reported);
        cluster.RequireRest();
        cluster.RequireRefusalAfterDrift(first);
    }

    [Theory]
    [MemberData(nameof(Rollbacks))]
    public void Servers_that_compare_only_results_always_serve_and_a_restore_ends_their_reports(
        ulong seed, int reached, bool hasSnapshots)
    {
        DeployedCluster cluster = new(seed, Counter.Untyped, hasSnapshots);
        cluster.DeployAndRollBack(Build.Raised, reached);
        cluster.RequireRest();

        // Only the states could tell whether more than the wording has differed.
        Assert.True(cluster.Reported.Length > 0 || !hasSnapshots || reached == 3, "the difference is not reported");
        AssertEachIfAny(cluster.Reported, server => Assert.Matches(
            "CodeVersion 0 and 1 can explain; it keeps serving. If this report stays .* raftsim help divergence$",
            cluster.VerdictOf(server).DescribeFor("s")));

        cluster.RestoreOwnState();
        Assert.Empty(cluster.Reported);
    }

    [Theory]
    [MemberData(nameof(Rollbacks))]
    public void Results_are_compared_again_after_a_rollback(ulong seed, int reached, bool hasSnapshots)
    {
        DeployedCluster cluster = new(seed, Counter.Untyped, hasSnapshots);
        cluster.RequireRefusalAfterDrift(cluster.DeployAndRollBack(Build.Raised, reached));
    }

    [Theory]
    [MemberData(nameof(Rollbacks))]
    public void A_large_typed_state_serves_again_after_a_build_with_the_same_version(ulong seed, int reached, bool hasSnapshots)
    {
        DeployedCluster cluster = new(seed, Counter.LargeState, hasSnapshots) { MayRefuse = true };
        int first = cluster.DeployAndRollBack(Build.Unraised, reached);

        Assert.Empty(cluster.Reported);
        cluster.RequireRest();
        cluster.RequireRefusalAfterDrift(first);
    }

    [Theory]
    [Seeds(2, 20)]
    public void The_reports_of_a_large_typed_state_end_with_the_upgrade(ulong seed)
    {
        DeployedCluster cluster = new(seed, Counter.LargeState, hasSnapshots: true);
        cluster.Deploy(0, Build.Raised);
        cluster.Work();
        Assert.Equal([0], cluster.Reported);
        cluster.Deploy(1, Build.Raised);
        cluster.Deploy(2, Build.Raised);
        cluster.Work();

        Assert.Empty(cluster.Reported);
    }

    // Two servers then agree with each other, against the only one that has no result of the new version.
    [Theory]
    [Seeds(2, 20)]
    public void A_snapshot_of_the_new_version_stops_no_old_server(ulong seed)
    {
        foreach (Counter counter in (Counter[])[Counter.LargeState, Counter.Untyped])
        {
            DeployedCluster cluster = new(seed, counter, hasSnapshots: true);
            cluster.PassSnapshot(Build.Raised, to: 1);
            cluster.Deploy(0, Build.Old);
            cluster.Work();

            Assert.Equal(counter == Counter.Untyped, cluster.Reported.Length > 0);
            cluster.RequireRefusalAfterDrift(1);
        }
    }

    [Theory]
    [Seeds(2, 20)]
    public void A_retry_that_gets_a_reworded_result_stops_no_server(ulong seed)
    {
        foreach (int reached in (int[])[1, 3])
        {
            DeployedCluster cluster = new(seed, Counter.Untyped, hasSnapshots: true);
            cluster.Deploy(0, Build.Raised);
            ProposeRequest keyed = Command with { Key = new("a") };
            cluster.Send(keyed);
            cluster.Work();
            Array.ForEach(reached == 1 ? [] : (int[])[1, 2], server => cluster.Deploy(server, Build.Raised));
            Array.ForEach([.. Enumerable.Range(0, reached)], server => cluster.Deploy(server, Build.Old));
            cluster.Work();

            cluster.Send(keyed with { });
            cluster.Work();
        }
    }

    // The states are compared at first, so nothing shows that the results differ.
    [Theory]
    [Seeds(2, 20)]
    public void A_rollback_stops_no_server_when_results_are_compared_later(ulong seed)
    {
        DeployedCluster cluster = new(seed, Counter.SmallState, hasSnapshots: true);
        int first = cluster.DeployAndRollBack(Build.Unraised, reached: 1);

        cluster.Deploy(first, Build.OtherType);
        cluster.Work();
        Assert.Empty(cluster.Reported);
    }

    // Its next results are those of the others, so only its state shows the difference.
    [Theory]
    [Seeds(2, 20)]
    public void A_large_state_that_the_new_version_has_changed_refuses_after_the_rollback(ulong seed)
    {
        DeployedCluster cluster = new(seed, Counter.LargeState, hasSnapshots: true);
        cluster.Deploy(0, Build.Raised);
        cluster.MachineOf(0).HiddenDrift();
        cluster.Work();
        cluster.MayRefuse = true;
        for (int restarts = 0; restarts < 2; restarts++)
        {
            cluster.Deploy(0, Build.Old);
            cluster.Work();
            Assert.Equal([0], cluster.Reported);
            Assert.True(cluster.VerdictOf(0).WithholdsResults);
            cluster.RequireRest();
        }
    }

    // A refusal can be stored by a release that had no way to compare large states.
    [Theory]
    [Seeds(2, 20)]
    public void A_stored_refusal_of_a_correct_large_state_ends(ulong seed)
    {
        DeployedCluster cluster = new(seed, Counter.LargeState, hasSnapshots: true) { MayRefuse = true, OldRelease = 2 };
        cluster.Deploy(2, Build.Old);
        cluster.Deploy(0, Build.Unraised);
        cluster.Work();
        cluster.Deploy(0, Build.Old);
        cluster.Work();
        Assert.True(cluster.VerdictOf(0).WithholdsResults);
        Assert.Equal(0, cluster.Restarts);

        cluster.OldRelease = null;
        cluster.Deploy(2, Build.Old);
        cluster.Work();
        Assert.Empty(cluster.Reported);
    }

    [Theory]
    [Seeds(2, 20)]
    public void Restarts_of_healthy_servers_restart_no_checksum(ulong seed)
    {
        DeployedCluster cluster = new(seed, Counter.LargeState, hasSnapshots: true);
        foreach (int server in (int[])[0, 1, 2])
        {
            cluster.Work();
            cluster.Deploy(server, Build.Old);
        }

        cluster.Work();
        Assert.Equal(0, cluster.Restarts);
    }

    // A restart of the checksum would drop the only evidence, because the stopped server has not been compared.
    [Theory]
    [Seeds(2, 20)]
    public void A_rollback_does_not_hide_the_divergence_of_a_server_that_is_not_heard(ulong seed)
    {
        DeployedCluster cluster = new(seed, Counter.Untyped, hasSnapshots: true) { Unheard = 2 };
        cluster.Deploy(1, Build.Harmless);
        cluster.MachineOf(2).Drift(1);
        cluster.Work();
        cluster.MachineOf(2).Drift(-1);
        cluster.Deploy(1, Build.Old);
        cluster.Work();

        cluster.MayRefuse = true;
        cluster.Unheard = null;
        cluster.Work();
        Assert.Equal([2], cluster.Reported);
        Assert.True(cluster.VerdictOf(2).WithholdsResults);
        Assert.Equal(0, cluster.Restarts);
    }
}
