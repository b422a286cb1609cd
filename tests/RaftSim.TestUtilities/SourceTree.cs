namespace RaftSim.TestUtilities;

/// <summary>The source files of the solution.</summary>
internal static class SourceTree
{
    /// <summary>The directory that contains RaftSim.sln.</summary>
    public static string Root { get; } = FindRoot();

    /// <summary>
    /// Lists all hand-written C# files below the given directories of the root, by relative path in ordinal order.
    /// </summary>
    public static IReadOnlyList<string> Files(params string[] folders) => Find("*.cs", folders);

    /// <summary>Lists all files below the given directories that match a pattern, without the output of builds.</summary>
    public static IReadOnlyList<string> Find(string pattern, params string[] folders)
    {
        string[] files =
        [
            .. folders.SelectMany(folder => Golden.Find(folder, pattern).Select(file => $"{folder}/{file}"))
                .Order(StringComparer.Ordinal),
        ];
        Assert.NotEmpty(files);
        return files;
    }

    /// <summary>Reads the lines of a file, given its path relative to the root.</summary>
    public static string[] Lines(string relative) => File.ReadAllLines(Path.Combine(Root, relative));

    private static string FindRoot()
    {
        DirectoryInfo? folder = new(AppContext.BaseDirectory);
        while (folder is not null && !File.Exists(Path.Combine(folder.FullName, "RaftSim.sln")))
        {
            folder = folder.Parent;
        }

        return folder?.FullName ?? throw new InvalidOperationException("RaftSim.sln was not found above the test's directory");
    }
}
