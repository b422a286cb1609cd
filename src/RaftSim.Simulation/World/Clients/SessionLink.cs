using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>
/// Simulates the gRPC connection of a session or a keyed call. It loses replies, breaks while a request is in flight, delivers
/// requests after the client has stopped waiting, and reaches servers that do not know the client's token yet.
/// </summary>
internal sealed class SessionLink(World world, Draw draws)
{
    private static readonly ErrorReply _broken = new(ServerErrorKind.OutcomeUnknown, "the connection broke");
    private static readonly ErrorReply _denied =
        new(ServerErrorKind.Refused, "Permission denied") { Reason = ReasonCode.NotPermitted };

    private readonly int _denialsPerMille = draws.PerMille(LinkKey.HasNewToken, 150) ? 600 : 0;
    private ulong _count;

    /// <summary>Sends a request, and later delivers one reply. Returns the request if it has reached a server.</summary>
    public SimRequest? Send(int server, ServerRequest request, Action<ServerReply> onReply)
    {
        Draw draw = draws.At(_count++);
        Duration delay = draw.Around(LinkKey.Delay, Duration.Milliseconds(1L << draw.Below(LinkKey.Scale, 10)));
        if (draw.PerMille(LinkKey.IsDenied, _denialsPerMille))
        {
            world.Clients.After(Duration.Zero, () => onReply(_denied));
            return null;
        }

        switch (draw.Below(LinkKey.Outcome, 16))
        {
            case 0:
                // The reply is lost.
                return world.Calls.CallAsClient(server, request, _ => onReply(_broken));
            case 1:
                // The request is delayed.
                world.Clients.After(delay, () => Deliver(server, request));
                world.Clients.After(Duration.Zero, () => onReply(_broken));
                return null;
            case 2 or 3:
                // The next attempt runs concurrently with this one.
                world.Clients.After(Duration.Zero, () => onReply(_broken));
                return world.Calls.CallAsClient(server, request);
            default:
                return world.Calls.CallAsClient(server, request, onReply);
        }
    }

    // After the faults, the checks need a cluster without client traffic.
    private void Deliver(int server, ServerRequest request)
    {
        if (world.Clients.IsWorkloadRunning)
        {
            world.Calls.CallAsClient(server, request);
        }
    }

    // Draw keys for a link and its attempts.
    private static class LinkKey
    {
        public const ushort HasNewToken = 1;
        public const ushort IsDenied = 2;
        public const ushort Outcome = 3;
        public const ushort Scale = 4;
        public const ushort Delay = 5;
    }
}
