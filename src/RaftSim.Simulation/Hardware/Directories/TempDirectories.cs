using RaftSim.Server;

namespace RaftSim.Simulation.Directories;

/// <summary>The temporary directories of one world. They are deleted when it is closed, or else at process exit.</summary>
internal sealed class TempDirectories
{
    private readonly List<(IDiskStateMachine Machine, string Folder)> _replicas = [];
    private (string Path, EventHandler Delete)? _root;
    private int _count;

    /// <summary>Creates an empty directory.</summary>
    public string NewDirectory()
    {
        _root ??= NewRoot();
        return Directory.CreateDirectory(Path.Combine(_root.Value.Path, $"{++_count}")).FullName;
    }

    /// <summary>
    /// Opens a standalone state machine (one that belongs to no server) in a dedicated directory, if it needs one.
    /// </summary>
    public IStateMachine Open(IStateMachine machine)
    {
        if (machine is IDiskStateMachine onDisk)
        {
            _replicas.Add((onDisk, NewDirectory()));
            onDisk.Open(_replicas[^1].Folder);
        }

        return machine;
    }

    /// <summary>Closes a state machine that <see cref="Open"/> has opened, and deletes its directory.</summary>
    public void Close(IStateMachine machine)
    {
        int at = _replicas.FindIndex(replica => ReferenceEquals(replica.Machine, machine));
        if (at >= 0)
        {
            _replicas[at].Machine.Dispose();
            Directory.Delete(_replicas[at].Folder, recursive: true);
            _replicas.RemoveAt(at);
        }
    }

    /// <summary>Closes all opened state machines, and deletes all directories.</summary>
    public void CloseAll()
    {
        while (_replicas.Count > 0)
        {
            Close(_replicas[^1].Machine);
        }

        if (_root is var (path, delete))
        {
            _root = null;
            AppDomain.CurrentDomain.ProcessExit -= delete;
            Delete(path);
        }
    }

    // The handler captures only the path, so that a world which is never closed can be collected.
    private static (string, EventHandler) NewRoot()
    {
        string path = Directory.CreateTempSubdirectory("raftsim-world-").FullName;
        EventHandler delete = (_, _) => Delete(path);
        AppDomain.CurrentDomain.ProcessExit += delete;
        return (path, delete);
    }

    private static void Delete(string path)
    {
        try
        {
            Directory.Delete(path, recursive: true);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // A file is still open. That must not hide the result of the run.
        }
    }
}
