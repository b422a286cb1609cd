using RaftSim.DotNext;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Recovery;
using RaftSim.Storage;

namespace RaftSim.Simulation.DotNext;

/// <summary>Runs <see cref="OfflineLog"/> and <see cref="OfflineRecovery"/> on the log of a simulated disk.</summary>
/// <remarks>
/// They have no clock and no task, so they need no rewritten copy. The order of a member list differs between processes here,
/// but a recovery writes a list of one member.
/// </remarks>
internal sealed class DotNextOfflineLog(LogReading server) : IOfflineLog
{
    private readonly OfflineLog _log = new(directory: null, server);

    public LogReading Reading => _log.Reading;

    public LogContents Contents => _log.Contents;

    public Configuration InitialConfiguration => _log.State.InitialConfiguration is { IsEmpty: false } initial
        ? NamedConfiguration.Decode(initial).Configuration
        : Configuration.Empty;

    public bool IsChangingMembers => _log.State.MembersVersion < Math.Max(MemberStore.Initial, _log.LastMemberListIndex)
        || !_log.State.Members.HasExactly(_log.Latest.VoterNames);

    public PlannedRecovery? Plan(IReadOnlyList<ServerAddress> addresses, WallTime now, Prng prng, out string problem)
    {
        if (OfflineRecovery.Prepare(_log, addresses, now, prng, out problem) is not { } recovery)
        {
            return null;
        }

        // Only a gap that is longer than any log that the simulator recovers needs a further batch.
        LogBatch[] batches = [.. recovery.Batches()];
        Invariant.Require(batches.Length == 1, "the simulator writes a recovery in one batch");
        LogBatch batch = batches[0] with { Sequence = 1 };
        int noops = batch.Entries.ToArray().SelectMany(static slice => slice.ToArray())
            .Count(static entry => entry.Kind == EntryKind.Noop);
        return new(batch, recovery.IsMajority) { Noops = noops };
    }
}
