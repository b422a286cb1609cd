namespace RaftSim.Runtime;

/// <summary>Warns about a path that begins with <c>~</c>, which only a shell expands, and not after <c>--option=</c>.</summary>
internal static class UnexpandedTilde
{
    /// <summary>Returns the warning for a setting; <see langword="null"/> if its path does not begin with a tilde.</summary>
    /// <param name="setting">The name of the setting.</param>
    /// <param name="path">Its value, if it has one.</param>
    /// <param name="fullPathOf">Resolves the path.</param>
    public static string? FindWarning(string setting, string? path, Func<string, string> fullPathOf) => path is ['~', ..]
        ? $"{setting} \"{path}\" means {fullPathOf(path)}, because \"~\" is not expanded. Use a full path. If that is another "
            + "place, first stop the server and move any existing files there"
        : null;
}
