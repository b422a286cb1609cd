namespace RaftSim.Race;

/// <summary>What is measured.</summary>
/// <param name="Callers">The numbers of concurrent clients.</param>
/// <param name="Duration">How long each measurement takes, after a second of warm-up.</param>
/// <param name="Turns">How often each measurement is repeated.</param>
/// <param name="Kills">How often each cluster loses its leader.</param>
/// <param name="Reads">Whether to measure reads instead of writes and kills.</param>
/// <param name="ValueBytes">The size of the value that every write sets.</param>
internal sealed record RaceSettings(int[] Callers, TimeSpan Duration, int Turns, int Kills, bool Reads, int ValueBytes);
