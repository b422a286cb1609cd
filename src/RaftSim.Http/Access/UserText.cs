using RaftSim.Server;

namespace RaftSim.Http.Access;

/// <summary>Makes text from a request fit for one line of an error or of the log.</summary>
internal static class UserText
{
    private const int LengthMax = 64;

    /// <summary>Returns the beginning of a text in quotes, with control characters escaped.</summary>
    public static string Shown(string text) => GoText.Quote(text.Length > LengthMax ? text[..LengthMax] + "..." : text);

    /// <summary>Returns the same without the quotes.</summary>
    public static string Bare(string text) => Shown(text)[1..^1];
}
