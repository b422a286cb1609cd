using System.Globalization;
using RaftSim.Cli.Commands;
using RaftSim.Cli.Output;
using RaftSim.Simulation;

namespace RaftSim.Cli.Campaigns;

/// <summary>Runs one world after another, and lets another thread monitor its progress.</summary>
internal sealed class SeedWorker(TimeProvider time)
{
    /// <summary>
    /// The time without progress after which a world is considered hung. No step of a server takes this long. A world that is
    /// stuck at one moment of virtual time detects that itself.
    /// </summary>
    public static readonly TimeSpan HangTimeout = TimeSpan.FromMinutes(1);

    private volatile SimWorld? _world;
    private SimWorld? _lastWorld;
    private long _lastEventCount;
    private long _lastProgressAt;
    private TimeSpan _cpuTimeAtProgress;

    /// <summary>The seed of the world in progress.</summary>
    public ulong Seed => _world?.Seed ?? 0;

    /// <summary>The virtual time that this world has reached.</summary>
    public Duration Now => _world?.Now ?? Duration.Zero;

    /// <summary>Runs the world of a seed.</summary>
    public SimulationResult Run(SimulationRequest request, ulong seed)
    {
        SimWorld world = request.CreateWorld(seed);
        return Run(world, () => request.Run(world, Watch));
    }

    /// <summary>Runs a world.</summary>
    public SimulationResult Run(SimWorld world, Func<SimulationResult> run)
    {
        Watch(world);
        SimulationResult result = run();
        _world = null;
        return result;
    }

    /// <summary>Switches to another world, which is now in progress.</summary>
    public void Watch(SimWorld world) => _world = world;

    /// <summary>
    /// Records the progress of the current world, and returns whether it has not advanced for <see cref="HangTimeout"/>.
    /// Only the monitoring thread calls this.
    /// </summary>
    public bool PollForHang()
    {
        SimWorld? world = _world;
        long events = world?.Events ?? 0;
        if (world != _lastWorld || events != _lastEventCount || world is null)
        {
            _lastWorld = world;
            _lastEventCount = events;
            _lastProgressAt = time.GetTimestamp();
            _cpuTimeAtProgress = Environment.CpuUsage.TotalTime;
            return false;
        }

        return HangDetector.IsHung(
            HangTimeout, time.GetElapsedTime(_lastProgressAt), Environment.CpuUsage.TotalTime - _cpuTimeAtProgress);
    }

    /// <summary>Reports that the world in progress hangs.</summary>
    public void ReportHang(string replay, Terminal terminal) => VerdictText.Print(terminal, hasPassed: false, string.Create(
        CultureInfo.InvariantCulture,
        $"FAILED after {Now.Rounded()}: hangs: a step has not finished within {HangTimeout.TotalSeconds:0}s\nreplay: {replay}"));
}
