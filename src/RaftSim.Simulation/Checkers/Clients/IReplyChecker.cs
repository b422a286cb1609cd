using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// A checker that <see cref="ReplyValidity"/> calls for the request kinds that list it in <see cref="RequestKinds"/>. It
/// receives successful replies, and the rejections listed for that kind. It returns why a reply is invalid, or
/// <see langword="null"/>.
/// </summary>
internal interface IReplyChecker : IChecker
{
    /// <summary>Called before a server handles a request, from a client or from another server.</summary>
    void Incoming(TrackedCall call) { }

    /// <summary>Checks a reply that this server produced itself, at the moment it does so.</summary>
    string? CheckProduced(TrackedCall call, ServerReply reply) => null;

    /// <summary>Checks a reply delivered to a client, whichever server produced it.</summary>
    string? CheckDelivered(TrackedCall call, ServerReply reply) => null;
}
