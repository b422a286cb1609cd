using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Storage;

namespace RaftSim.Simulation.DotNext;

/// <summary>
/// The counterpart of <see cref="PromisesKept"/> for DotNext. A vote follows a sync, and an acknowledgement covers only durable
/// entries (dissertation §3.8). The term of both survives a crash, and the entries stay for as long as that term lasts.
/// </summary>
/// <remarks>DotNext rejects a request, and RaftSim's heartbeats name a term, before that term is durable.</remarks>
internal sealed class DurableResponses(IReadOnlyWorld world, LoggedMembers members) : IBuiltInChecker
{
    private readonly Dictionary<DiskId, (Term Term, LogIndex Acknowledged)> _promised = [];

    // The candidates whose requests each server has received since its last sync.
    private readonly PerServer<HashSet<DiskId>> _unsynced = new(static _ => []);

    public string Name => "promises-kept";

    public bool ObservesClones => false;

    public bool? HasJudged { get; private set; } = false;

    public void Subscribe(WorldListeners listeners) => listeners.DiskOperationEnded += (server, kind, _) =>
    {
        if (kind == DiskOpKind.Sync)
        {
            _unsynced[server].Clear();
        }
    };

    public void Raised(int server, in ServerEvent raised)
    {
        if (raised.Code.Action == EventAction.RefillLog)
        {
            throw NewViolation(server, $"reports that {raised.Text}");
        }
    }

    public void Received(int server, in Envelope envelope)
    {
        if (envelope.Message.Raft.Kind == RaftMessageKind.Vote)
        {
            _unsynced[server].Add(envelope.FromDisk);
        }
    }

    public void Sent(int server, in Envelope envelope)
    {
        ref readonly RaftMessage message = ref envelope.Message.Raft;
        if (message.Reject
            || message.Kind is not (RaftMessageKind.Vote or RaftMessageKind.VoteReply or RaftMessageKind.AppendReply))
        {
            return;
        }

        // A node that is being replaced stops waiting for its own vote. Its campaign goes on, but cannot win.
        if (message.Kind == RaftMessageKind.Vote && members.InUse(world.At(server)) is null)
        {
            return;
        }

        HasJudged = true;
        if (message.Kind == RaftMessageKind.VoteReply && _unsynced[server].Contains(envelope.ToDisk))
        {
            throw NewViolation(server, $"grants its vote in term {message.Term} without a sync");
        }

        LogIndex acknowledged = message.Kind == RaftMessageKind.AppendReply ? message.Index : default;
        LogIndex durable = world.At(server).Status.DurableIndex;
        if (acknowledged > durable)
        {
            throw NewViolation(server, $"acknowledges index {acknowledged}, but its log is durable only up to {durable}");
        }

        (Term term, LogIndex before) = _promised.GetValueOrDefault(envelope.FromDisk);
        if (message.Term >= term)
        {
            _promised[envelope.FromDisk] = (message.Term, LogIndex.Max(acknowledged, message.Term == term ? before : default));
        }
    }

    public void Observe(in ServerObservation observation)
    {
        (Term term, LogIndex acknowledged) = _promised.GetValueOrDefault(observation.Disk);
        ref readonly RaftStatus now = ref observation.Now;

        // The status has no term until DotNext's node has started.
        if (now.Term < term && now.Term > Term.Zero)
        {
            throw NewViolation(observation.Server, $"is in term {now.Term}, but has responded in term {term}");
        }

        if (now.Term == term && now.DurableIndex < acknowledged)
        {
            throw NewViolation(observation.Server, $"has a durable log up to {now.DurableIndex} in term {term}, but has "
                + $"acknowledged everything up to {acknowledged} to the leader of that term");
        }
    }

    private ViolationException NewViolation(int server, string detail) => new(Name, $"server {server} {detail}");
}
