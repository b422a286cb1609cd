using RaftSim.Server;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>Messages whose content does not matter to a test, apart from their number or size.</summary>
internal static class Pings
{
    /// <summary>Returns a small message.</summary>
    public static ServerMessage Small(ulong round = 1) => ServerMessage.Of(new StatsRequest(round));

    /// <summary>Returns a message with a command of this size.</summary>
    public static ServerMessage Large(int bytes = Limits.CommandBytesMax) =>
        ServerMessage.Of(new ForwardedRequest(new(new("sender"), 1, 1), new ProposeRequest(new byte[bytes])) { Term = new(1) });

    /// <summary>Returns a small message in an envelope.</summary>
    public static Envelope To(ServerAddress address, ulong round = 1, Lane lane = Lane.Control) => new()
    {
        From = new("sender"),
        FromDisk = default,
        FromAddress = new("127.0.0.1:1"),
        ToAddress = address,
        Lane = lane,
        Message = Small(round),
    };

    /// <summary>Returns the number of a small message.</summary>
    public static ulong RoundOf(Envelope envelope) => ((StatsRequest)envelope.Message.Body!).Round;
}
