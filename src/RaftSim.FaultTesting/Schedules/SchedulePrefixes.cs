using FsCheck;
using FsCheck.Fluent;

namespace RaftSim.Testing;

/// <summary>The sequences with which generated schedules may begin. Independent steps seldom come in these orders.</summary>
internal static class SchedulePrefixes
{
    // From inside the header of one message to after several messages.
    public static readonly Gen<int> CutBytes = Gen.OneOf(Gen.Choose(0, 500), Gen.Choose(0, 5_000));

    // A leader resumes after its successor has begun to work, and still believes that it leads.
    private static readonly FaultStep[] _deposedLeader =
        [FaultStep.Wait(200), FaultStep.Pause(FaultStep.Leader, 1_500), FaultStep.Wait(1_500)];

    /// <summary>Returns the prefixes for a test, with the empty one.</summary>
    public static Gen<FaultStep[]> For(int servers, ScheduleScope scope, Gen<FaultStep>? clients)
    {
        List<(int Weight, Gen<FaultStep[]> Steps)> prefixes =
        [
            (5, Gen.Constant<FaultStep[]>([])),
            (2, MissedChanges(servers)),
            (scope.HasLeaderJob ? 4 : 1, Gen.Constant(_deposedLeader)),
            (1, ReusedAddress(servers)),
        ];
        if (scope.HasUpgrade && clients is not null)
        {
            prefixes.Add((7, clients.Select(UpgradedLeader)));
        }

        if (scope.CanApply(FaultStepKind.DelayJob) && clients is not null)
        {
            prefixes.Add((7, clients.Select(SlowJob)));
            prefixes.Add((7, clients.Select(OvertakenJob)));
        }

        return Gen.Frequency(prefixes);
    }

    // A server misses two membership changes. Its first messages afterwards are cut off, and then it can reach only one other
    // server.
    private static Gen<FaultStep[]> MissedChanges(int servers) =>
        from lagging in Gen.Choose(0, servers - 1)
        from other in Gen.Choose(0, servers - 1)
        from second in Gen.Elements(FaultStep.Join(), FaultStep.Leave(other))
        from bytes in CutBytes
        select new[]
        {
            FaultStep.Partition(lagging), FaultStep.Join(), FaultStep.Wait(700), second, FaultStep.Wait(700),
            FaultStep.CutStream(FaultStep.Leader, lagging, bytes), FaultStep.Heal(), FaultStep.Partition(lagging, other),
            FaultStep.RefuseConnections(other, lagging), FaultStep.Wait(1_500),
        };

    // A server misses a replacement, and then reaches only the removed server. Fewer than five could not commit the removal.
    private static Gen<FaultStep[]> ReusedAddress(int servers) =>
        from removed in Gen.Choose(0, servers - 1)
        from lagging in Gen.Choose(0, servers - 1)
        select new[]
        {
            servers < 5 ? FaultStep.Wait(50) : FaultStep.Partition(lagging), FaultStep.Replace(removed), FaultStep.Wait(700),
            FaultStep.Join(), FaultStep.Heal(), FaultStep.Partition(lagging, removed), FaultStep.Wait(1_500),
        };

    // Clients change what a job has read before its command arrives.
    private static FaultStep[] SlowJob(FaultStep clients) =>
        [FaultStep.DelayJob(60), FaultStep.Wait(200), clients, FaultStep.Wait(700)];

    // A job's command arrives after those of its successor. At least one of the transfers changes the leader.
    private static FaultStep[] OvertakenJob(FaultStep clients) =>
    [
        clients, FaultStep.Wait(200), FaultStep.DelayJob(1_000), FaultStep.Wait(200), FaultStep.DelayJob(0),
        FaultStep.TransferLeadership(0), FaultStep.TransferLeadership(1), FaultStep.Wait(700),
    ];

    // The leader accepts commands that its followers do not know.
    private static FaultStep[] UpgradedLeader(FaultStep clients) =>
        [FaultStep.Upgrade(0), FaultStep.Wait(1_500), FaultStep.TransferLeadership(0), clients, FaultStep.Wait(700)];
}
