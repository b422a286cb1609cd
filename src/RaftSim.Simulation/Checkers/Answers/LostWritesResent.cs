using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that a follower does not report an unknown outcome when its own log shows that the command was lost with its leader.
/// It must send the command to the next one. Source: docs/RAFT.md, "Writes whose leader is lost".
/// </summary>
internal sealed class LostWritesResent(SimWorld world, CommitHistory history) : IChecker
{
    private readonly PerServer<Lookup<ServerRequest, Write>> _sent = new(_ => new(ReferenceEqualityComparer.Instance));

    // The latest term that each server is known to have led.
    private readonly Lookup<ServerId, Term> _led = new();

    /// <inheritdoc/>
    public string Name => "requests-repeated";

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        if (observation.BecameLeader)
        {
            (ServerId leader, Term term) = (observation.Now.Self, observation.Now.Term);
            _led[leader] = _led.TryFind(leader, out Term latest) && latest > term ? latest : term;
            _sent[observation.Server].Clear();
        }
    }

    /// <inheritdoc/>
    public void Stopped(int server) => _sent[server].Clear();

    /// <inheritdoc/>
    public void Sent(int server, in Envelope envelope)
    {
        // Removals and transfers have no command that a log could show.
        if (envelope.Message.Kind == ServerMessageKind.Forward && envelope.Message.Body is ForwardedRequest forwarded
            && Rulebook.IsForOnce(forwarded.Request)
            && forwarded.Request is not (RemoveServerRequest or TransferLeadershipRequest))
        {
            _sent[server][forwarded.Request] = new(forwarded, envelope.To, world.At(server).Current.HandedOut);
        }
    }

    /// <inheritdoc/>
    public void Replied(in ReplyObservation observation)
    {
        if (_sent[observation.Server].TryTake(observation.Request, out Write write)
            && observation.Reply is ErrorReply { Kind: ServerErrorKind.OutcomeUnknown, Forwarded: false }
            && IsLost(world.At(observation.Server), write))
        {
            throw new ViolationException(Name, $"server {observation.Server} reports an unknown outcome, but its log shows that "
                + $"the leader of term {write.Forwarded.Term} has not committed the command");
        }
    }

    // A snapshot may hide the command. If the same server leads again, the answer is left to it.
    private bool IsLost(SimServer server, Write write)
    {
        (LogIndex seen, Term term) = (server.Current.HandedOut, write.Forwarded.Term);
        RaftStatus now = server.Node!.Raft!.Status;
        if (seen <= write.Seen || seen > history.Last || history.EntryAt(seen).Term <= term || now.Snapshot.Index > write.Seen
            || now.Role == RaftRole.Leader || (_led.TryFind(write.Leader, out Term led) && led > term))
        {
            return false;
        }

        for (LogIndex index = write.Seen.Next; index <= seen; index = index.Next)
        {
            if (history.EntryAt(index) is { Kind: EntryKind.Command } entry
                && WireCodec.DecodeCommand(entry.Payload).Id == write.Forwarded.Command)
            {
                return false;
            }
        }

        return true;
    }

    // A command that was sent to a leader, and the last committed entry that its server had seen before.
    private readonly record struct Write(ForwardedRequest Forwarded, ServerId Leader, LogIndex Seen);
}
