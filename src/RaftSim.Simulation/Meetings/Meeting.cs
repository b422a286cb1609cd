using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Meetings;

/// <summary>
/// Lets servers with any settings meet: they form a cluster, it works, and another server visits it. The checkers of Raft know
/// only one cluster, and only a calm network shows whether a server waits for a retry. So this happens in a world of its own.
/// </summary>
internal static class Meeting
{
    /// <summary>Runs a meeting. Throws <see cref="ViolationException"/> for a broken promise.</summary>
    /// <param name="origin">The world whose trace and hash include the meeting.</param>
    /// <param name="place">The world of the meeting.</param>
    /// <param name="visit">The number of one of <see cref="Visits.All"/>.</param>
    /// <param name="chore">The number of one of <see cref="Chores.All"/>, which comes before the visit.</param>
    public static void Run(SimWorld origin, MeetingPlace place, int visit, int chore)
    {
        (place.World.Trace, place.World.IsCancelled) = (origin.Trace, origin.IsCancelled);
        string part = "three servers form a cluster";
        origin.Say($"in another world, {part}, {Chores.All[chore].Name}, and {Visits.All[visit].Name}");
        try
        {
            new FirstMeeting(place, [0, 1, 2]).Form();
            place.World.RunFor(place.Interval * 2);
            place.Idle();
            part = Chores.All[chore].Name;
            Chores.All[chore].Run(new Chores(place));
            place.Idle();
            part = Visits.All[visit].Name;
            Visits.All[visit].Run(new Visits(place));
        }
        catch (SimulationFailedException)
        {
            Violation violation = place.World.Result.Violation!;
            throw new ViolationException(violation.Checker, $"in another world, where {part}: {violation.Explanation}");
        }

        origin.Say("the other world has ended");
        origin.Include(place.World);
    }
}
