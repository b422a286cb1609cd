namespace RaftSim.Integration.Tests.Hosting;

/// <summary>A directory that is deleted at the end of the test.</summary>
internal sealed class TempDirectory : IDisposable
{
    public string Path { get; } = Directory.CreateTempSubdirectory("raftsim-").FullName;

    /// <summary>Copies a directory in this one, even while its files are in use.</summary>
    public void Copy(string from, string to)
    {
        string source = System.IO.Path.Combine(Path, from);
        foreach (string file in Directory.GetFiles(source, "*", SearchOption.AllDirectories))
        {
            string target = System.IO.Path.Combine(Path, to, System.IO.Path.GetRelativePath(source, file));
            Directory.CreateDirectory(System.IO.Path.GetDirectoryName(target)!);
            using FileStream original = new(file, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
            using FileStream copy = new(target, FileMode.CreateNew);
            original.CopyTo(copy);
        }
    }

    public void Dispose() => Directory.Delete(Path, recursive: true);
}
