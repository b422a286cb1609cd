using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Faults;

/// <summary>
/// Makes a server lead, transfer leadership and lead again. In its second election and term, it receives stale duplicates of the
/// responses from the first, which it must ignore.
/// </summary>
internal sealed class ReelectionFault(FaultContext fault, int leader, int next) : IFaultTrigger
{
    // The latest response of each kind and sender.
    private readonly List<(int From, Envelope Envelope)> _replies = [];

    // How many of the three transfers have ended.
    private int _transfers;

    public void Provoke() => Transfer(leader, next);

    public void Sent(int from, in Envelope envelope)
    {
        if (_transfers < 2 && envelope.ToAddress == fault.World.AddressOf(next)
            && envelope.Message is { Kind: ServerMessageKind.Raft, Raft.Kind: var kind }
            && kind is RaftMessageKind.VoteReply or RaftMessageKind.AppendReply or RaftMessageKind.HeartbeatReply
            && ResponseReplayer.CanRepeat(fault.World, kind))
        {
            Record(from, envelope, kind);
        }
    }

    public void Observe(in ServerObservation seen)
    {
        if (_transfers == 2 && seen.Server == next && seen.Now.Role != seen.Before.Role)
        {
            _replies.ForEach(reply => fault.World.Network.TryRedeliver(reply.From, next, reply.Envelope));
        }

        (int winner, int loser) = _transfers == 1 ? (leader, next) : (next, leader);
        if (!seen.BecameLeader || seen.Server != winner)
        {
            return;
        }

        _transfers++;
        if (_transfers < 3)
        {
            fault.Later(fault.World.At(winner).Options.ElectionTimeout / 2, () => Transfer(winner, loser));
        }
    }

    public void End() => _transfers = 3;

    private void Record(int from, Envelope envelope, RaftMessageKind kind)
    {
        _replies.RemoveAll(reply => reply.From == from && reply.Envelope.Message.Raft.Kind == kind);
        _replies.Add((from, envelope));
    }

    private void Transfer(int from, int to) =>
        fault.Send(from, new TransferLeadershipRequest(null, fault.World.AddressOf(to).Value));
}
