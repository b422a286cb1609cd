namespace RaftSim.Race;

/// <summary>What is measured.</summary>
/// <param name="Clients">The numbers of concurrent clients.</param>
/// <param name="WarmUp">How long each client mode runs before the first round, so that its code is optimized.</param>
/// <param name="Duration">How long each measurement takes, after a second in which its clients connect.</param>
/// <param name="Rounds">How often each measurement is repeated.</param>
/// <param name="Reads">Whether to measure reads instead of writes.</param>
/// <param name="ValueBytes">The size of the value that every write sets.</param>
/// <param name="Servers">The size of each cluster.</param>
/// <param name="UsesDotNext">Whether RaftSim's servers run on DotNext instead of the built-in engine.</param>
internal sealed record RaceSettings(
    int[] Clients, TimeSpan WarmUp, TimeSpan Duration, int Rounds, bool Reads, int ValueBytes, int Servers, bool UsesDotNext);
