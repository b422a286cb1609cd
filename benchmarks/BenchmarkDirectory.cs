namespace RaftSim.Benchmarks;

/// <summary>Checks the directory to which a benchmark writes.</summary>
internal static class BenchmarkDirectory
{
    public static void WarnIfInMemory(string directory)
    {
        if (!OperatingSystem.IsWindows() && new DriveInfo(directory).DriveType == DriveType.Ram)
        {
            Console.Error.WriteLine(
                $"warning: {directory} is in memory, so nothing is synced and writes seem too fast: set TMPDIR to a disk");
        }
    }
}
