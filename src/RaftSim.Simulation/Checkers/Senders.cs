using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>Identifies the senders of messages.</summary>
internal static class Senders
{
    /// <summary>
    /// Returns whether a message comes from the member that a configuration names. Messages from a clone of that member, or from
    /// the same server with an earlier disk or address, may be ignored.
    /// </summary>
    public static bool IsMember(Configuration configuration, in Envelope envelope) =>
        configuration.TryFind(envelope.From, out ConfiguredServer member)
        && member.Disk == envelope.FromDisk && member.Address == envelope.FromAddress;
}
