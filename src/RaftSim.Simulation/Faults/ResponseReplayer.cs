using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Faults;

/// <summary>
/// Records the latest responses that were sent to each server. After a leader change some of them are replayed, as if the network
/// had delayed them.
/// </summary>
internal sealed class ResponseReplayer(World world)
{
    private const int RecordedMax = 16;

    private readonly Queue<(int From, Envelope Envelope)>?[] _sent = new Queue<(int, Envelope)>?[world.ServerCount];

    /// <summary>
    /// Returns whether the network can repeat a kind of response. DotNext's own responses are bytes of a stream, which arrive
    /// once. The servers send only the responses to their heartbeats as messages.
    /// </summary>
    public static bool CanRepeat(World world, RaftMessageKind kind) =>
        world.Options.Engine.IsBuiltIn || kind == RaftMessageKind.HeartbeatReply;

    /// <summary>Records a message if it is a response.</summary>
    public void Record(int from, in Envelope envelope)
    {
        if (!IsResponse(envelope.Message) || world.Network.Find(envelope.ToAddress) is not int to || world.IsClone(to))
        {
            return;
        }

        Queue<(int From, Envelope Envelope)>? recorded = _sent[to];
        if (recorded is null)
        {
            recorded = new(RecordedMax);
            _sent[to] = recorded;
        }

        if (recorded.Count == RecordedMax)
        {
            recorded.Dequeue();
        }

        recorded.Enqueue((from, envelope));
    }

    /// <summary>
    /// Replays the responses from terms before the newest one to a server; returns false if none of them can arrive.
    /// </summary>
    public bool Replay(int to)
    {
        Term newest = Term.Zero;
        foreach (SimServer server in world.Servers)
        {
            if (server.Status.Term > newest)
            {
                newest = server.Status.Term;
            }
        }

        bool isSent = false;
        foreach ((int from, Envelope envelope) in _sent[to]?.ToArray() ?? [])
        {
            if (envelope.Message.Kind != ServerMessageKind.Raft || envelope.Message.Raft.Term < newest)
            {
                isSent |= world.Network.TryRedeliver(from, to, envelope);
            }
        }

        return isSent;
    }

    private bool IsResponse(in ServerMessage message) => message.Kind == ServerMessageKind.StatsReply
        || (message is { Kind: ServerMessageKind.Raft, Raft.Kind: var kind } && CanRepeat(world, kind)
            && kind is RaftMessageKind.AppendReply or RaftMessageKind.HeartbeatReply or RaftMessageKind.VoteReply
                or RaftMessageKind.PreVoteReply);
}
