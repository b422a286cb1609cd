using BenchmarkDotNet.Attributes;

namespace RaftSim.Benchmarks;

/// <summary>
/// Recovers a 256 MB write-ahead log, as a server does at startup. One operation is one MB (a million bytes) of log, so
/// operations per second are MB/s.
/// </summary>
[Iterations(warmup: 2, measured: 7)]
[InvocationCount(1, 1)]
public class RecoveryBenchmarks
{
    private const int Megabytes = 256;

    private StoredLog _log = null!;
    private DirectoryInfo? _directory;

    [Params(100, 4096)]
    public int EntryBytes { get; set; }

    // 1 is typical of a server with one client at a time, 64 of a busy one.
    [Params(1, 64)]
    public int EntriesPerBatch { get; set; }

    [GlobalSetup(Target = nameof(RecoverMemory))]
    public void CreateLog() => _log = StoredLog.Create(Megabytes * 1_000_000L, EntryBytes, EntriesPerBatch);

    [GlobalSetup(Target = nameof(RecoverFiles))]
    public void CreateFiles()
    {
        CreateLog();
        _directory = Directory.CreateTempSubdirectory("raftsim-recovery-");
        _log.CopyTo(_directory.FullName);
    }

    [GlobalCleanup]
    public void Cleanup()
    {
        _log = null!;
        _directory?.Delete(recursive: true);
        _directory = null;
    }

    [Benchmark(Description = "MB of log recovered, memory", OperationsPerInvoke = Megabytes)]
    public int RecoverMemory() => _log.Recover();

    [Benchmark(Description = "MB of log recovered, files", OperationsPerInvoke = Megabytes)]
    public int RecoverFiles() => _log.RecoverFrom(_directory!.FullName);
}
