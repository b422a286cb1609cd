using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Storage;

namespace RaftSim.Simulation.Recovery;

/// <summary>Runs <see cref="LogContents"/> and <see cref="MembershipRecovery"/> on a log of the built-in engine.</summary>
internal sealed class BuiltInOfflineLog(LogReading reading) : IOfflineLog
{
    public LogReading Reading => reading;

    public LogContents Contents => field ??= LogContents.Of(reading);

    public Configuration InitialConfiguration => Configuration.Empty;

    public bool IsChangingMembers => false;

    public PlannedRecovery? Plan(IReadOnlyList<ServerAddress> addresses, WallTime now, Prng prng, out string problem) =>
        MembershipRecovery.Plan(reading, addresses, now, prng, out problem) is { } plan ? new(plan.Batch, plan.IsMajority) : null;
}
