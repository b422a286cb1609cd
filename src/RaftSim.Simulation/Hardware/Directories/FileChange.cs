namespace RaftSim.Simulation.Directories;

/// <summary>The kinds of file system event.</summary>
internal enum FileChangeKind : byte
{
    Created,

    /// <summary>The file was written or truncated, once or several times in a row.</summary>
    Written,

    Deleted,

    /// <summary>The old name in a rename. The next change carries the new name.</summary>
    RenamedFrom,

    RenamedTo,
}

/// <summary>One file system event in a directory.</summary>
/// <param name="Name">The relative path of the file.</param>
/// <param name="Kind">The kind of event.</param>
internal readonly record struct FileChange(string Name, FileChangeKind Kind)
{
    public bool Affects(string name) => string.Equals(Name, name, StringComparison.Ordinal);
}
