using System.Diagnostics.CodeAnalysis;

namespace RaftSim.Simulation.Directories;

/// <summary>A temporary directory with real files. A crash leaves them as a killed process does.</summary>
[SuppressMessage("Design", "CA1001", Justification = "A watch ends with the batch of calls that it follows.")]
internal sealed class RealStateDirectory(TempDirectories temp) : IStateDirectory
{
    private DirectoryWatcher? _watcher;
    private DirectoryImage? _crashState;

    public string Path { get; } = temp.NewDirectory();

    public bool CanBeCloned => !OperatingSystem.IsWindows() || DirectoryImage.Of(Path) is not null;

    public void Watch() => _watcher = new DirectoryWatcher(Path);

    public bool TryInterrupt(Prng random)
    {
        _crashState = _watcher!.PickCrashState(random);
        StopWatching();
        return _crashState is not null;
    }

    public void EndProcess(Action close, Prng random)
    {
        StopWatching();
        DirectoryImage? remaining = _crashState ?? DirectoryImage.Of(Path);
        _crashState = null;
        close();

        // Files that could not be read stay as the state machine left them when it closed.
        remaining?.WriteTo(Path);
    }

    public void Wipe()
    {
        Directory.Delete(Path, recursive: true);
        Directory.CreateDirectory(Path);
    }

    public IStateDirectory Clone(Prng random)
    {
        RealStateDirectory copy = new(temp);
        DirectoryImage image = DirectoryImage.Of(Path)
            ?? throw new InvalidOperationException("a locked state cannot be copied: stop its server first");
        image.WriteTo(copy.Path);
        return copy;
    }

    private void StopWatching()
    {
        _watcher?.Dispose();
        _watcher = null;
    }
}
