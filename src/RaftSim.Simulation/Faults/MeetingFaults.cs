using RaftSim.Simulation.Meetings;

namespace RaftSim.Simulation.Faults;

// Servers of other clusters, and servers with wrong settings, meet a cluster in a world of its own.
internal static class MeetingFaults
{
    public static FaultCatalogue.Entry[] All => [new(FaultKind.Strangers, 30, Strike)];

    private static void Strike(FaultStrike strike)
    {
        Prng random = strike.Draw.Stream();
        int ending = (int)random.Below((ulong)Meeting.Endings.Length);

        // Chores are fewer than endings, and cost more.
        int? chore = random.Chance(1, 2) ? (int)random.Below((ulong)Chores.All.Length) : null;
        Meeting.Run(strike.World, new MeetingPlace(random), ending, chore);
        strike.Fired();
    }
}
