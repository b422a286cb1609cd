using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Meetings;

/// <summary>
/// Lets servers with any settings meet: they form a cluster, it works, and another server visits it. The checkers of Raft know
/// only one cluster, and only a calm network shows whether a server waits for a retry. So this happens in a world of its own.
/// </summary>
internal static class Meeting
{
    /// <summary>All ways in which a meeting may end, each with a description for messages.</summary>
    public static (string Name, Action<MeetingPlace> Run)[] Endings =>
    [
        .. Of(Visits.All, static place => new(place)), .. Of(Joins.All, static place => new(place)),
        .. Of(Successions.All, static place => new(place)), .. Of(Moves.All, static place => new(place)),
        .. Of(Intrusions.All, static place => new(place)), .. Of(Operations.All, static place => new(place)),
        .. Of(Checkups.All, static place => new(place)),
    ];

    /// <summary>Runs a meeting. Throws <see cref="ViolationException"/> for a broken promise.</summary>
    /// <param name="origin">The world whose trace and hash include the meeting.</param>
    /// <param name="place">The world of the meeting.</param>
    /// <param name="ending">The number of one of <see cref="Endings"/>.</param>
    /// <param name="chore">The number of one of <see cref="Chores.All"/>, if one comes before that.</param>
    public static void Run(SimWorld origin, MeetingPlace place, int ending, int? chore)
    {
        (place.World.Trace, place.World.IsCancelled) = (origin.Trace, origin.IsCancelled);
        (string name, Action<MeetingPlace> end) = Endings[ending];
        string part = "three servers form a cluster";
        (string Name, Action<Chores> Run) work = chore is int number ? Chores.All[number] : ("it rests", static _ => { });
        origin.Say($"in another world, {part}, {work.Name}, and {name}");
        try
        {
            new FirstMeeting(place, [0, 1, 2]).Form();
            place.World.RunFor(place.Interval * 2);
            place.Idle();
            part = work.Name;
            work.Run(new Chores(place));
            place.Idle();
            part = name;
            end(place);
        }
        catch (SimulationFailedException)
        {
            Violation violation = place.World.Result.Violation!;
            throw new ViolationException(violation.Checker, $"in another world, where {part}: {violation.Explanation}");
        }

        origin.Say("the other world has ended");
        origin.Include(place.World);
    }

    private static IEnumerable<(string, Action<MeetingPlace>)> Of<T>(
        (string Name, Action<T> Run)[] all, Func<MeetingPlace, T> make) =>
        all.Select(one => (one.Name, new Action<MeetingPlace>(place => one.Run(make(place)))));
}
