using RaftSim.DotNext;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Storage;
using RaftSim.Wire;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>
/// Writes a recovery that keeps several servers, as releases up to 0.14.0 could. Their directories must still elect a leader.
/// </summary>
internal static class SeveralSurvivors
{
    /// <summary>Recovers a data directory. The first address is that of its own server.</summary>
    public static void Recover(string directory, string[] addresses)
    {
        bool isDotNext = OfflineLog.IsIn(directory);
        using DataFolder files =
            DataFolder.OpenToAppend(isDotNext ? Path.Combine(directory, EngineMarker.ServerDirectory) : directory);
        LogReading reading = files.Read();
        OfflineLog? log = isDotNext ? new(directory, reading) : null;
        MembershipRecovery alone = MembershipRecovery.PlanFrom(
            log?.Reading ?? reading, log?.Contents ?? LogContents.Of(reading), isEffective: false, [new(addresses[0])],
            WallTime.FromDateTimeOffset(TimeProvider.System.GetUtcNow()), new Prng(1), out _)!;
        Configuration kept = new(
            [.. alone.Before.Servers.ToArray().Where(one => addresses.Contains(one.Address.Value, StringComparer.Ordinal))]);
        if (log is not null)
        {
            // Of two servers, each majority includes the recovered one.
            new OfflineRecovery(log, alone with { After = kept }, commits: addresses.Length == 2).Write(directory, files);
            return;
        }

        LogEntry[] entries =
            [alone.Raise, new(alone.Index, alone.Term, EntryKind.Configuration, WireCodec.Configurations.Encode(kept))];
        files.Append(reading, alone.Batch with { Entries = new ReadOnlyMemory<LogEntry>[] { entries } });
    }
}
