namespace RaftSim.TestUtilities;

/// <summary>The source files of the solution.</summary>
internal static class SourceTree
{
    /// <summary>The directory that contains RaftSim.sln.</summary>
    public static string Root { get; } = FindRoot();

    /// <summary>
    /// Lists all hand-written C# files below the given directories of the root, by relative path in ordinal order.
    /// </summary>
    public static IReadOnlyList<string> Files(params string[] directories) => Find("*.cs", directories);

    /// <summary>Lists all files below the given directories that match a pattern, without the output of builds.</summary>
    public static IReadOnlyList<string> Find(string pattern, params string[] directories)
    {
        string[] files =
        [
            .. directories.SelectMany(directory => Golden.Find(directory, pattern).Select(file => $"{directory}/{file}"))
                .Order(StringComparer.Ordinal),
        ];
        Assert.NotEmpty(files);
        return files;
    }

    /// <summary>Lists the repository's files, without other directories of a clone, such as NuGet's cache.</summary>
    public static IReadOnlyList<string> FindAll(string pattern) =>
    [
        .. new DirectoryInfo(Root).EnumerateFiles(pattern).Select(static file => file.Name).Order(StringComparer.Ordinal),
        .. Find(pattern, ".ci", "benchmarks", "docs", "examples", "src", "tests"),
    ];

    /// <summary>Reads the lines of a file, given its path relative to the root.</summary>
    public static string[] Lines(string relative) => File.ReadAllLines(Path.Combine(Root, relative));

    private static string FindRoot()
    {
        DirectoryInfo? directory = new(AppContext.BaseDirectory);
        while (directory is not null && !File.Exists(Path.Combine(directory.FullName, "RaftSim.sln")))
        {
            directory = directory.Parent;
        }

        return directory?.FullName ?? throw new InvalidOperationException("RaftSim.sln was not found above the test's directory");
    }
}
