using RaftSim.DotNext;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Recovery;
using RaftSim.Storage;

namespace RaftSim.Simulation.DotNext;

/// <summary>Runs simulated servers on a copy of <see cref="DotNextEngine"/> whose clocks and threads are the world's.</summary>
internal sealed class DotNextSimEngine : SimEngine
{
    private readonly Lazy<IRaftEngine> _rewritten;

    public DotNextSimEngine()
    {
        RewritingContext context = new(typeof(DotNextEngine).Assembly);
        context.Prefetch();
        _rewritten = new(() =>
        {
            RuntimeInternals.RequireSupported();
            return (IRaftEngine)Activator.CreateInstance(context.CopyOf(typeof(DotNextEngine)))!;
        });
    }

    public override string Name => DotNextEngine.EngineName;

    internal override string Code => "SimEngine.DotNext";

    internal override IReadOnlyList<string> Problems(ServerOptions options) => DotNextEngine.ProblemsOf(options);

    internal override IEngineHost Open(World world, SimServer server) => new EngineHost(world, server, _rewritten.Value);

    internal override IOfflineLog OpenOffline(LogReading server) => new DotNextOfflineLog(server);

    internal override (LogIndex Index, Configuration Configuration) LatestConfiguration(SimServer server) =>
        LoggedConfiguration.Latest(server.Log) ?? base.LatestConfiguration(server);

    internal override IChecker[] NewCheckers(IReadOnlyWorld world)
    {
        LoggedMembers members = new(world);
        ElectedByMembers elections = new(world, members);
        return
        [
            members, elections, new CommittedOnMembers(world, members, elections), new DurableResponses(world, members),
            new WholeMessages(elections), new LeadersStepDown(world, members), new ConfirmedReads(world, members),
            new TermsSpread(world),
        ];
    }
}
