using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Tests that default worlds send every kind of request, and that a checker verifies its replies.</summary>
public sealed class RequestCoverageTests
{
    private const ulong SeedsMax = 300;

    // Every type of request has a row, and every checker of a row runs in default worlds.
    [Fact]
    public void Every_type_of_request_has_a_checker()
    {
        IEnumerable<string> types = typeof(ServerRequest).Assembly.GetTypes()
            .Where(type => type.IsSubclassOf(typeof(ServerRequest)) && !type.IsAbstract).Select(type => type.Name);
        Assert.Equal(types.Order(), RequestKinds.All.Select(kind => kind.Request.Name).Distinct().Order());

        HashSet<string> checkers = [.. SimWorld.Swarm(1).Checkers.All.Select(checker => checker.Name)];
        AssertEach(RequestKinds.All, kind => Assert.NotEmpty(kind.CheckerNames));
        AssertEach(RequestKinds.All, kind => Assert.Subset(checkers, kind.CheckerNames.ToHashSet()));
    }

    // In a few default worlds, leaders and followers receive each kind and serve it, and all of its checkers compare
    // something. A kind that names a server or a session is refused, too.
    [Fact]
    [Extended]
    public void Default_worlds_send_and_check_every_kind()
    {
        Dictionary<string, RequestCoverage> missing = RequestKinds.All.ToDictionary(kind => kind.Name, Required);
        for (ulong seed = 1; seed <= SeedsMax && missing.Values.Any(use => use != RequestCoverage.None); seed++)
        {
            SimWorld world = SimWorld.Swarm(seed);
            SimulationResult result = world.Run(Duration.Seconds(30)).RequireSuccess();
            foreach (RequestKind kind in RequestKinds.All.Where(kind => kind.CheckerNames.All(result.Judged.GetValueOrDefault)))
            {
                missing[kind.Name] &= ~world.Checkers.Find<ReplyValidity>()!.CoverageOf(kind);
            }
        }

        Assert.DoesNotContain(missing, kind => kind.Value != RequestCoverage.None);
    }

    private static RequestCoverage Required(RequestKind kind) => RequestCoverage.AtLeader | RequestCoverage.Served
        | (kind.Request == typeof(ReadIndexRequest) ? RequestCoverage.None : RequestCoverage.AtFollower)
        | (IsRefusedInDefaultWorlds(kind) ? RequestCoverage.Refused : RequestCoverage.None);

    // Only a second cluster makes a server refuse valid records, and AdmissionScriptTests has that case.
    private static bool IsRefusedInDefaultWorlds(RequestKind kind) =>
        kind.IsWrite && kind.Rejections.Length > 0 && kind.Request != typeof(WriteRecordsRequest);
}
