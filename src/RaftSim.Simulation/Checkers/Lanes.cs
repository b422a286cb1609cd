using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that each message travels in its lane (docs/TRANSPORT.md, "Lanes"). A heartbeat that waits behind entries does harm
/// only under a load that simulated callers seldom cause.
/// </summary>
internal sealed class Lanes : IChecker
{
    /// <inheritdoc/>
    public string Name => "lanes";

    /// <inheritdoc/>
    public void Sent(int server, in Envelope envelope)
    {
        ServerMessage message = envelope.Message;
        Lane lane = message.Kind switch
        {
            ServerMessageKind.Raft => message.Raft.Kind == RaftMessageKind.Append ? Lane.Bulk : Lane.Control,
            ServerMessageKind.SnapshotRequest => Lane.Control,
            ServerMessageKind.Forward or ServerMessageKind.ForwardReply or ServerMessageKind.SnapshotChunk => Lane.Bulk,
            _ => Lane.Datagram,
        };
        if (envelope.Lane != lane)
        {
            string kind = message.Kind == ServerMessageKind.Raft ? $"{message.Raft.Kind}" : $"{message.Kind}";
            throw new ViolationException(Name, $"server {server} sends {kind} in the lane {envelope.Lane}, not {lane}");
        }
    }
}
