using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.DotNext;

/// <summary>
/// Checks that a message that is cut off changes no log. DotNext hands over the entries of a request while it still reads them.
/// </summary>
internal sealed class WholeMessages : IBuiltInChecker
{
    // The entries that were sent to each disk, and whether a message with them has arrived whole.
    private readonly Dictionary<(DiskId Disk, LogIndex Index, Term Term), bool> _hasArrived = [];

    public string Name => "whole-messages";

    public bool ObservesClones => false;

    public bool? HasJudged { get; private set; } = false;

    public void Sent(int server, in Envelope envelope)
    {
        foreach (ref readonly LogEntry entry in EntriesOf(envelope))
        {
            _hasArrived.TryAdd((envelope.ToDisk, entry.Index, entry.Term), false);
        }
    }

    public void Received(int server, in Envelope envelope)
    {
        foreach (ref readonly LogEntry entry in EntriesOf(envelope))
        {
            _hasArrived[(envelope.ToDisk, entry.Index, entry.Term)] = true;
        }
    }

    public void Observe(in ServerObservation observation)
    {
        // A server that starts has its entries from its disk, and a snapshot is no message.
        ref readonly RaftStatus now = ref observation.Now;
        if (observation.Before.Self.IsNone || observation.ChangedFrom > now.LastIndex || now.LastIndex == now.LogStart.Index
            || !_hasArrived.TryGetValue((observation.Disk, now.LastIndex, now.LastTerm), out bool hasArrived))
        {
            return;
        }

        HasJudged = true;
        if (!hasArrived)
        {
            throw new ViolationException(
                Name, $"server {observation.Server} has index {now.LastIndex} from a message that has not arrived whole");
        }
    }

    private static ReadOnlySpan<LogEntry> EntriesOf(in Envelope envelope) =>
        envelope.Message.Raft.Kind == RaftMessageKind.Append ? envelope.Message.Raft.Entries.Span : default;
}
