using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>
/// A call of a client, from the model's point of view. It is one request, or any number that the user's client code makes.
/// Thread-safe.
/// </summary>
internal sealed class Operation(string client, ClientRequest call, HistoryTime called)
{
    private readonly Lock _gate = new();
    private readonly List<LogIndex> _commands = [];
    private readonly List<ReadOnlyMemory<byte>> _unknownCommands = [];
    private LinearizationPoint? _lastQuery;
    private (ClientRequest Operation, HistoryTime At)? _returned;

    /// <summary>The indexes of its acknowledged commands.</summary>
    public LogIndex[] Commands
    {
        get
        {
            lock (_gate)
            {
                return [.. _commands];
            }
        }
    }

    /// <summary>Records a request that was sent for it. The result records the response.</summary>
    public Action<ServerReply> RecordRequest(ServerRequest request)
    {
        if (request is not ProposeRequest command)
        {
            return RecordQuery;
        }

        lock (_gate)
        {
            _unknownCommands.Add(command.Payload);
        }

        return reply => RecordCommand(command.Payload, reply);
    }

    /// <summary>Records its result.</summary>
    public void Return(ReadOnlyMemory<byte> result, HistoryTime at)
    {
        lock (_gate)
        {
            _returned = (new(call.IsQuery, call.Payload) { Outcome = RequestOutcome.Succeeded, Result = result }, at);
        }
    }

    /// <summary>Returns its entry in the history; <see langword="null"/> if it has certainly had no effect.</summary>
    /// <param name="unacknowledged">The commands in the log whose clients got no response.</param>
    public HistoryEntry? ToEntry(UnacknowledgedCommands unacknowledged)
    {
        lock (_gate)
        {
            LogIndex[] applied = [.. _commands, .. _unknownCommands.Select(unacknowledged.Claim).OfType<LogIndex>()];
            LinearizationPoint? position = applied.Length > 0 ? new(applied.Max(), IsQuery: false) : _lastQuery;
            if (_returned is var (operation, at))
            {
                return new(client, operation, called, at, position);
            }

            return !call.IsQuery && (_commands.Count > 0 || _unknownCommands.Exists(unacknowledged.MayContain))
                ? new(client, call, called, Returned: null, applied.Length > 0 ? position : null)
                : null;
        }
    }

    private void RecordQuery(ServerReply reply)
    {
        lock (_gate)
        {
            _lastQuery = reply is QueryReply read ? new(read.Index, IsQuery: true) : _lastQuery;
        }
    }

    private void RecordCommand(ReadOnlyMemory<byte> command, ServerReply reply)
    {
        lock (_gate)
        {
            if (RequestHistory.OutcomeOf(reply) != RequestOutcome.Unknown)
            {
                _unknownCommands.Remove(command);
            }

            if (reply is CommandReply applied)
            {
                _commands.Add(applied.Index);
            }
        }
    }
}
