namespace RaftSim.Simulation.Folders;

/// <summary>What can happen to a file.</summary>
internal enum FileChangeKind : byte
{
    Created,

    /// <summary>It was written or truncated, once or several times in a row.</summary>
    Written,

    Deleted,

    /// <summary>It has lost its name. The next change has the new one.</summary>
    RenamedAway,

    Renamed,
}

/// <summary>One step in the history of a folder.</summary>
/// <param name="Name">The relative path of the file.</param>
/// <param name="Kind">What happened to it.</param>
internal readonly record struct FileChange(string Name, FileChangeKind Kind)
{
    public bool Concerns(string name) => string.Equals(Name, name, StringComparison.Ordinal);
}
