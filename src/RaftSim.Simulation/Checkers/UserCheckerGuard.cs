using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Wraps a checker that the user supplies, which may have defects, too. Checkers run while servers work, so an
/// exception from the checker would otherwise be attributed to the server.
/// </summary>
internal sealed class UserCheckerGuard(IChecker checker) : IChecker
{
    public string Name => checker.Name;

    public bool? HasJudged => checker.HasJudged;

    public void Observe(in ServerObservation observation)
    {
        ServerObservation seen = observation;
        Guard(() => checker.Observe(seen));
    }

    public void Stopped(int server) => Guard(() => checker.Stopped(server));

    public void Sent(int server, in Envelope envelope)
    {
        Envelope sent = envelope;
        Guard(() => checker.Sent(server, sent));
    }

    public void Received(int server, in Envelope envelope)
    {
        Envelope received = envelope;
        Guard(() => checker.Received(server, received));
    }

    public void Applied(in AppliedObservation observation)
    {
        AppliedObservation applied = observation;
        Guard(() => checker.Applied(applied));
    }

    public void Restored(int server, int incarnation, LogIndex through) =>
        Guard(() => checker.Restored(server, incarnation, through));

    public void Queried(in QueryObservation observation)
    {
        QueryObservation queried = observation;
        Guard(() => checker.Queried(queried));
    }

    public void Requested(int server, ServerRequest request) => Guard(() => checker.Requested(server, request));

    public void Replied(in ReplyObservation observation)
    {
        ReplyObservation replied = observation;
        Guard(() => checker.Replied(replied));
    }

    public void Raised(int server, in ServerEvent raised)
    {
        ServerEvent copy = raised;
        Guard(() => checker.Raised(server, copy));
    }

    public void Ended(int server, in RaftStatus status, ReplicaLog log)
    {
        RaftStatus last = status;
        Guard(() => checker.Ended(server, last, log));
    }

    private void Guard(Action call)
    {
        try
        {
            call();
        }
        catch (Exception exception)
            when (exception is not (ViolationException or SimulationFailedException or OutOfMemoryException))
        {
            throw new ViolationException(Name, $"the checker itself threw {exception}");
        }
    }
}
