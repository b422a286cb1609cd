using RaftSim.DotNext;
using RaftSim.Raft;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.DotNext;

/// <summary>
/// Finds the configuration at the end of a log. A server's status lags behind it, because DotNext's members change first, and
/// only a leader shows a configuration before it is committed.
/// </summary>
internal static class LoggedConfiguration
{
    /// <summary>
    /// Returns the last configuration, whose voters are the members of a later list if there is one, and the index of the later
    /// entry. Returns <see langword="null"/> if the log has no configuration.
    /// </summary>
    public static (LogIndex Index, Configuration Configuration)? Latest(ReplicaLog log)
    {
        LogEntry? list = null;
        for (LogIndex index = log.LastIndex; index > LogIndex.Zero; index = index.Previous)
        {
            LogEntry entry = log.EntryAt(index);
            if (entry.Kind == EntryKind.Configuration)
            {
                NamedConfiguration named = NamedConfiguration.Decode(entry.Payload);
                return list is { } later
                    ? (later.Index, WithVoters(named, MemberList.Decode(later.Payload)))
                    : (index, named.Configuration);
            }

            if (list is null && EntryKinds.IsMemberList(entry))
            {
                list = entry;
            }
        }

        return null;
    }

    private static Configuration WithVoters(NamedConfiguration named, MemberList voters) => new(
    [
        .. named.Servers.Select(
            pair => pair.Server with { Suffrage = voters.Contains(pair.Name) ? Suffrage.Voter : Suffrage.NonVoter }),
    ]);
}
