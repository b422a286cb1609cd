using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>A client that watches the state machine's events, and switches between servers.</summary>
internal sealed class WatchClient(World world)
{
    private const int AheadMax = 4;
    private const int BehindMax = 200;

    private SimRequest? _pending;
    private LogIndex _cursor;

    /// <summary>Sends the next request, unless the previous one is still pending.</summary>
    public void Act(Draw draw, int server)
    {
        if (_pending is { IsOver: false })
        {
            return;
        }

        if (_pending is { Request: WatchRequest, Reply: WatchReply reply })
        {
            // After missing events, a real client would get this index by re-reading the state.
            _cursor = LogIndex.Max(_cursor, reply.Through);
        }

        ulong behind = Math.Min(_cursor.Value, (ulong)draw.Below(WatchKey.Behind, BehindMax));
        _pending = world.Request(server, draw.Below(WatchKey.Kind, 8) switch
        {
            0 => new WaitForIndexRequest(_cursor + (ulong)draw.Below(WatchKey.Ahead, AheadMax)),
            1 => new WatchRequest(new LogIndex(_cursor.Value - behind)),
            _ => new WatchRequest(_cursor),
        });
    }

    private static class WatchKey
    {
        public const ushort Kind = 1;
        public const ushort Ahead = 2;
        public const ushort Behind = 3;
    }
}
