using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.DotNext;

/// <summary>
/// Checks that a message that is cut off changes no log. DotNext hands over the entries of a request while it still reads them.
/// </summary>
internal sealed class WholeMessages(ElectedByMembers elections) : IBuiltInChecker
{
    private readonly HashSet<(DiskId Receiver, LogIndex Index, Term Term)> _received = [];

    public string Name => "whole-messages";

    public bool ObservesClones => false;

    public bool? HasJudged { get; private set; } = false;

    public void Received(int server, in Envelope envelope)
    {
        ref readonly RaftMessage message = ref envelope.Message.Raft;
        foreach (ref readonly LogEntry entry in message.Kind == RaftMessageKind.Append ? message.Entries.Span : default)
        {
            _received.Add((envelope.ToDisk, entry.Index, entry.Term));
        }
    }

    public void Observe(in ServerObservation observation)
    {
        // A server that starts has its entries from its disk, a snapshot is no message, and a leader appends its own.
        ref readonly RaftStatus now = ref observation.Now;
        DiskId author = elections.LeaderOf(now.LastTerm);
        if (observation.Before.Self.IsNone || observation.ChangedFrom > now.LastIndex || now.LastIndex == now.LogStart.Index
            || author.IsNone || author == observation.Disk)
        {
            return;
        }

        HasJudged = true;
        if (!_received.Contains((observation.Disk, now.LastIndex, now.LastTerm)))
        {
            throw new ViolationException(
                Name, $"server {observation.Server} has index {now.LastIndex} from a message that has not arrived whole");
        }
    }
}
