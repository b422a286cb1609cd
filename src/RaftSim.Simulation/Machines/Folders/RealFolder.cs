using System.Diagnostics.CodeAnalysis;

namespace RaftSim.Simulation.Folders;

/// <summary>A temporary directory with real files. A crash leaves them as a killed process does.</summary>
[SuppressMessage("Design", "CA1001", Justification = "A watch ends with the batch of calls that it follows.")]
internal sealed class RealFolder(ScratchFolders scratch) : IStateFolder
{
    private FolderWatch? _watch;
    private FolderImage? _interrupted;

    public string Path { get; } = scratch.NewFolder();

    public bool CanBeCopied => !OperatingSystem.IsWindows() || FolderImage.Of(Path) is not null;

    public void Watch() => _watch = new FolderWatch(Path);

    public bool TryInterrupt(Prng random)
    {
        _interrupted = _watch!.Interrupt(random);
        EndWatch();
        return _interrupted is not null;
    }

    public void End(Action close, Prng random)
    {
        EndWatch();
        FolderImage? left = _interrupted ?? FolderImage.Of(Path);
        _interrupted = null;
        close();

        // Files that could not be read stay as the state machine left them when it closed.
        left?.WriteTo(Path);
    }

    public void Wipe()
    {
        Directory.Delete(Path, recursive: true);
        Directory.CreateDirectory(Path);
    }

    public IStateFolder Copy(Prng random)
    {
        RealFolder copy = new(scratch);
        (FolderImage.Of(Path) ?? throw new InvalidOperationException("a locked state cannot be copied: stop its server first"))
            .WriteTo(copy.Path);
        return copy;
    }

    private void EndWatch()
    {
        _watch?.Dispose();
        _watch = null;
    }
}
