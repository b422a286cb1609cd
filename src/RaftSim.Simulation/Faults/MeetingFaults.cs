using RaftSim.Simulation.Meetings;

namespace RaftSim.Simulation.Faults;

// Servers of other clusters, and servers with wrong settings, meet a cluster in a world of its own.
internal static class MeetingFaults
{
    public static FaultCatalogue.Entry[] All => [new(FaultKind.Strangers, 30, Strike)];

    private static void Strike(FaultStrike strike)
    {
        Prng random = strike.Draw.Stream();
        (int visit, int chore) = ((int)random.Below((ulong)Visits.All.Length), (int)random.Below((ulong)Chores.All.Length));
        Meeting.Run(strike.World, new MeetingPlace(random), visit, chore);
        strike.Fired();
    }
}
