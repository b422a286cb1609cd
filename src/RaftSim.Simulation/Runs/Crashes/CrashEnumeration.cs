using RaftSim.Storage;

namespace RaftSim.Simulation.Crashes;

/// <summary>
/// Exhaustive crash-point testing: reruns a short script, crashing one server at a different disk operation each time. It
/// covers every operation during the script, with a crash before and after it, every kind of data loss, and a failure of the
/// operation. After the script, as after <see cref="SimWorld.Run"/>, the cluster must recover and the logs must agree.
/// </summary>
public sealed class CrashEnumeration
{
    private static readonly SimDiskCrash[] _crashModes =
        [SimDiskCrash.LoseAll, SimDiskCrash.KeepAll, SimDiskCrash.PointInTime, SimDiskCrash.Each];

    private readonly Func<SimWorld> _createWorld;
    private readonly Action<SimWorld> _script;
    private readonly List<CrashPoint> _points = [];
    private readonly SortedDictionary<(int Server, long Number), string> _operations = [];

    /// <summary>Runs the script once without a crash to find all points. Exceptions from the script propagate.</summary>
    /// <param name="make">
    /// Creates the same world each time. It may already let the world run; that part is not enumerated.
    /// </param>
    /// <param name="script">
    /// The actions in the world. The script must cope with the crash of any one server: it must retry lost requests and
    /// tolerate delays. An exception from the script counts as a failure.
    /// </param>
    public CrashEnumeration(Func<SimWorld> make, Action<SimWorld> script)
    {
        ArgumentNullException.ThrowIfNull(make);
        ArgumentNullException.ThrowIfNull(script);
        _createWorld = make;
        _script = script;
        SimWorld world = make();
        world.Parts.Disks.DiskSteps = Add;
        script(world);
        world.Parts.Disks.DiskSteps = null;
        Finish(world);
    }

    /// <summary>How long the server is down after its crash. Must be positive; default 10 ms.</summary>
    public Duration Downtime { get; init; } = Duration.Milliseconds(10);

    /// <summary>
    /// All points, in the order of the operations. If nothing is unsynced, all kinds of loss have the same effect, and
    /// only one is listed.
    /// </summary>
    public IReadOnlyList<CrashPoint> Points => _points;

    /// <summary>Runs the script for every point until one fails; returns <see langword="null"/> if none does.</summary>
    /// <param name="progress">
    /// Called with the number of points that are done and their total number. Default: no callback.
    /// </param>
#pragma warning disable RS0027 // Run() runs every point, Run(point) one: a call is never ambiguous.
    public CrashFailure? Run(Action<int, int>? progress = null)
#pragma warning restore RS0027
    {
        for (int i = 0; i < _points.Count; i++)
        {
            if (Run(_points[i]) is { } failure)
            {
                return failure;
            }

            progress?.Invoke(i + 1, _points.Count);
        }

        return null;
    }

    /// <summary>Runs the script for one point; returns <see langword="null"/> if it passes.</summary>
    public CrashFailure? Run(CrashPoint point)
    {
        SimWorld world = _createWorld();
        try
        {
            world.Parts.Disks.CrashAt(point, Downtime);
            _script(world);
            if (world.Parts.Disks.DiskOperations(point.Server) < point.Operation)
            {
                throw new InvalidOperationException("the script did not reach the operation: it is not deterministic");
            }

            Finish(world);
            return null;
        }
        catch (Exception exception) when (exception is not (OutOfMemoryException or OperationCanceledException))
        {
            string operation = _operations.GetValueOrDefault((point.Server, point.Operation), "an unknown operation");
            return new CrashFailure(point, operation, exception);
        }
    }

    private static void Finish(SimWorld world)
    {
        world.Settle();
        world.Runner.NewLiveness().Check();
        world.Parts.Observer.RequireLogs();
    }

    private void Add(DiskStep step)
    {
        DiskOp op = step.Operation;
        _operations.Add((step.Server, step.Number), op.Kind is DiskOpKind.List or DiskOpKind.SyncDirectory
            ? $"{op.Kind}"
            : $"{op.Kind} of {op.File}");
        Add(step, CrashMoment.Before, step.HadUnsynced);
        Add(step, CrashMoment.After, step.HasUnsynced);
        if (SimDisk.CanTear(op))
        {
            _points.Add(new(step.Server, step.Number, CrashMoment.After, SimDiskCrash.Tear));
        }

        _points.Add(new(step.Server, step.Number, CrashMoment.Failure, SimDiskCrash.LoseAll));
    }

    private void Add(DiskStep step, CrashMoment moment, bool canLose)
    {
        foreach (SimDiskCrash loss in canLose ? _crashModes : _crashModes.AsSpan(0, 1))
        {
            _points.Add(new(step.Server, step.Number, moment, loss));
        }
    }
}
