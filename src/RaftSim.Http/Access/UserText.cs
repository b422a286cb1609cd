using RaftSim.Server;

namespace RaftSim.Http.Access;

/// <summary>Sanitizes client input for use in a one-line error or log message.</summary>
internal static class UserText
{
    private const int LengthMax = 64;

    /// <summary>Truncates and quotes a string, and escapes its control characters.</summary>
    public static string Quote(string text) => GoText.Quote(text.Length > LengthMax ? text[..LengthMax] + "..." : text);

    /// <summary>Like <see cref="Quote"/>, but without the quotes.</summary>
    public static string Escape(string text) => Quote(text)[1..^1];
}
