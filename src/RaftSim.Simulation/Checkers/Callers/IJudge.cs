using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// A checker that <see cref="TrueAnswers"/> consults about the requests whose row in <see cref="RequestKinds"/> names it. It
/// gets results, and the refusals of that row. It returns why a reply is false, or <see langword="null"/>.
/// </summary>
internal interface IJudge : IChecker
{
    /// <summary>Called before a server handles a request, from a caller or from another server.</summary>
    void Taken(TakenRequest taken) { }

    /// <summary>Judges a reply that the server has decided itself, at that moment.</summary>
    string? Decided(TakenRequest taken, ServerReply reply) => null;

    /// <summary>Judges a reply that a caller gets, whichever server has decided it.</summary>
    string? Delivered(TakenRequest taken, ServerReply reply) => null;
}
