using RaftSim.Simulation.Ending;
using RaftSim.Storage;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>A simulated disk outside of any world. A script carries its operations out one by one, and may refuse them.</summary>
internal sealed class SteppedDisk : IDisk
{
    // Far more than any script causes at once.
    private const int OperationsMax = 5_000;

    private readonly Queue<DiskOp> _waiting = new();
    private readonly Prng _random;
    private ulong _wake;

    public SteppedDisk(Prng random, SimDiskOptions? options = null)
    {
        _random = random;
        Content = new SimDisk(random, options ?? new(), (wake, _) => _wake = wake);
    }

    public SimDisk Content { get; }

    /// <summary>Sees each operation. If it returns a completion, the operation is not carried out.</summary>
    public Func<DiskOp, DiskCompletion?>? Interfere { get; set; }

    /// <summary>The operations for which the disk has no space.</summary>
    public DiskOpKind[] Refused { get; set; } = [];

    /// <summary>Receives the completions.</summary>
    public Action<DiskCompletion> Completed { get; set; } = static _ => { };

    public bool IsIdle => _waiting.Count == 0;

    /// <inheritdoc/>
    public void Submit(in DiskOp op) => _waiting.Enqueue(op);

    /// <summary>Carries out the next operation, if there is one.</summary>
    public void Step()
    {
        if (!_waiting.TryDequeue(out DiskOp op))
        {
            return;
        }

        if (Refused.Contains(op.Kind) && (op.Kind == DiskOpKind.Create || Content.Files.Contains(op.File)))
        {
            Completed(new(op.Ticket, DiskStatus.Full));
            return;
        }

        if (Interfere?.Invoke(op) is not { } completion)
        {
            Content.Submit(op);
            Content.TryComplete(_wake, out completion);
        }

        Completed(completion);
    }

    /// <summary>Carries out operations until there are none.</summary>
    public void Settle()
    {
        for (int operations = 0; !IsIdle; operations++)
        {
            Assert.True(operations < OperationsMax, "the disk never comes to rest");
            Step();
        }
    }

    /// <summary>Ends the process. The disk may still carry out the first of the waiting operations.</summary>
    public void Kill(Prng random)
    {
        while (_waiting.TryDequeue(out DiskOp op))
        {
            Content.Submit(op);
        }

        Content.Kill(random);
    }

    /// <summary>Cuts the power before the next operation.</summary>
    public void Crash(SimDiskCrash crash = SimDiskCrash.Any)
    {
        _waiting.Clear();
        Content.Crash(_random, crash);
    }

    /// <summary>Returns what a loss of power could leave of a server's directory.</summary>
    public DataDirectoryCopy AfterCrash(ServerId id)
    {
        SimDisk copy = new(_random, new SimDiskOptions(), static (_, _) => { });
        copy.CloneFrom(Content, _random);
        return new(new(copy.Files.ToDictionary(static file => file, copy.ReadAll)), id);
    }

    public FileId[] FilesWith(string suffix) =>
        [.. Content.Files.Where(file => file.Name.EndsWith(suffix, StringComparison.Ordinal))];
}
