namespace RaftSim.Runtime;

/// <summary>
/// A data directory cannot be used: another server has it open, it cannot be created, or it cannot be written to.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class DataFolderException : Exception
{
    /// <summary>Creates an exception that names the directory and the reason.</summary>
    public DataFolderException(string folder, string reason, Exception? inner = null)
        : base($"data directory {folder}: {reason}", inner) => Folder = folder;

    /// <summary>Creates an exception without a particular directory.</summary>
    public DataFolderException() : this("", "cannot be used") { }

    /// <summary>Creates an exception without a particular directory.</summary>
    public DataFolderException(string message) : base(message) { }

    /// <summary>Creates an exception without a particular directory.</summary>
    public DataFolderException(string message, Exception inner) : base(message, inner) { }

    /// <summary>The full path of the directory; empty when it is not known.</summary>
    public string Folder { get; } = "";
}
