using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.DotNext;

/// <summary>
/// The counterpart of <see cref="ReadQuorum"/> for DotNext. A non-stale query is served only after a majority of a leader's
/// members has responded to it since the query began (dissertation §6.4). RaftSim's heartbeats confirm nothing.
/// </summary>
internal sealed class ConfirmedReads(IReadOnlyWorld world, LoggedMembers members) : IBuiltInChecker
{
    private readonly Dictionary<ServerMessage, Duration> _sentAt = new(ReferenceEqualityComparer.Instance);

    // When the latest response that a leader has received was sent, and when a server last replied to a forwarded request.
    private readonly Dictionary<(DiskId Leader, DiskId Member), Duration> _respondedAt = [];
    private readonly PerServer<Duration> _repliedAt = new(static _ => new(-1));

    // The latest query that a stopped server may have confirmed. Its reply may arrive after its log and its disk are gone.
    private Duration _confirmedByStopped = new(-1);

    public string Name => "reads-confirmed";

    public bool? HasJudged { get; private set; } = false;

    public void Sent(int server, in Envelope envelope)
    {
        if (envelope.Message.Raft.Kind == RaftMessageKind.AppendReply)
        {
            _sentAt[envelope.Message] = world.Now;
        }
        else if (envelope.Message.Body is ForwardedReply)
        {
            _repliedAt[server] = world.Now;
        }
    }

    public void Received(int server, in Envelope envelope)
    {
        if (_sentAt.Remove(envelope.Message, out Duration at) && envelope.Message.Raft.Term <= world.At(server).Status.Term
            && at > _respondedAt.GetValueOrDefault((envelope.ToDisk, envelope.FromDisk)))
        {
            _respondedAt[(envelope.ToDisk, envelope.FromDisk)] = at;
        }
    }

    public void Stopped(int server)
    {
        SimServer stopped = world.At(server);
        Duration repliedAt = _repliedAt[server];
        _confirmedByStopped = _respondedAt.Values.Append(repliedAt)
            .Where(since => since > _confirmedByStopped && since <= repliedAt && IsConfirmed(stopped, since))
            .Append(_confirmedByStopped).Max();
    }

    public void Replied(in ReplyObservation observation)
    {
        (int receiver, Duration askedAt) = (observation.Server, observation.AskedAt);
        if (observation is not { Request: QueryRequest { Stale: false }, Reply: QueryReply } || askedAt <= members.ChangedAt)
        {
            return;
        }

        HasJudged = true;
        if (askedAt > _confirmedByStopped && !IsConfirmed(world.At(receiver), askedAt)
            && !Array.Exists(world.Servers, server => _repliedAt[server.Number] >= askedAt && IsConfirmed(server, askedAt)))
        {
            throw new ViolationException(
                Name, $"server {receiver} served a query, but no majority of members has responded to a leader since it began");
        }
    }

    private bool IsConfirmed(SimServer leader, Duration since)
    {
        return members.HasMajority(leader.Number, leader.Log.LastIndex, HasConfirmed);

        bool HasConfirmed(DiskId member) =>
            member == leader.DiskId || (_respondedAt.TryGetValue((leader.DiskId, member), out Duration at) && at >= since);
    }
}
