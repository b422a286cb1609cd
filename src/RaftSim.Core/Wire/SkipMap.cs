using RaftSim.Server;

namespace RaftSim.Wire;

/// <summary>Parses command skips, which are sent and stored as strings.</summary>
internal static class SkipMap
{
    private const int CauseLengthMax = 200;

    public static Skip Parse(string text) => Skip.Parse(text) ?? throw new WireFormatException("a skip is invalid");

    public static Skip[] ParseList(string text) =>
        text.Length == 0 ? [] : Skip.Split(text) ?? throw new WireFormatException("a list of skips is invalid");

    /// <summary>Parses the outputs of <see cref="JoinManual"/> and <see cref="JoinFailed"/>.</summary>
    public static Skip[] ParseLists(string manual, string failed) =>
        failed.Length == 0 ? ParseList(manual) : [.. ParseList(manual), .. failed.Split(',').Select(ParseFailed)];

    public static string JoinManual(Skip[] skips) => Skip.Join(skips.Where(static skip => !skip.IsAutomatic));

    public static string JoinFailed(Skip[] skips) =>
        string.Join(',', skips.Where(static skip => skip.IsAutomatic).Select(FormatFailed));

    /// <summary>Formats an automatic skip with its cause.</summary>
    public static string FormatFailed(Skip skip) => $"{skip}:{skip.Cause}";

    public static Skip ParseFailed(string text) =>
        TryParseFailed(text) ?? throw new WireFormatException("a failed command is invalid");

    public static Skip? TryParseFailed(string text) =>
        text.Split(':') is [var identity, { Length: > 0 and <= CauseLengthMax } cause]
        && !cause.Contains(',', StringComparison.Ordinal) && Skip.Parse(identity) is { WakeAt: null } skip
            ? skip with { Cause = cause }
            : null;

    /// <summary>Returns the name of an exception's type as a <see cref="Skip.Cause"/>, which has no separator.</summary>
    public static string CauseOf(Exception exception)
    {
        Type type = exception.GetType();
        string name = type.Namespace is { } space ? $"{space}.{type.Name}" : type.Name;
        return string.Concat(name.TakeLast(CauseLengthMax).Select(static c => char.IsLetterOrDigit(c) || c == '.' ? c : '_'));
    }
}
