using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Faults;

/// <summary>Waits for a certain event on servers, and then injects a fault.</summary>
internal interface IFaultTrigger
{
    /// <summary>Called after a server's state has changed.</summary>
    void Observe(in ServerObservation seen) { }

    /// <summary>Called after a server has taken part in an election.</summary>
    void ObserveElection(int server, ElectionSteps steps) { }

    /// <summary>Called after a server has started, before it reads its disk.</summary>
    void Started(int server) { }

    /// <summary>Called when a server sends a message.</summary>
    void Sent(int from, in Envelope envelope) { }

    /// <summary>Repeatedly causes situations that would otherwise be rare.</summary>
    void Provoke() { }

    /// <summary>Stops waiting.</summary>
    void End();
}
