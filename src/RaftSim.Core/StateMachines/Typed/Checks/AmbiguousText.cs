using System.Text.Json;

namespace RaftSim.Server;

/// <summary>
/// Finds the text in a request that System.Text.Json reads here, but that another server would read as another value, or not at
/// all. The value that was read does not show it. No error shows a value: it may be secret.
/// </summary>
internal static class AmbiguousText
{
    private const int VersionLengthMax = 43;

    /// <summary>Whether a type has such values, at any depth.</summary>
    public static bool MayOccurIn(TypeShape root) => root.Reachable(static member => member.IsLoaded)
        .Exists(static one => IsExamined(one) || (one.Key is { } key && IsExamined(key)));

    /// <summary>Returns the first problem after its path, which has no keys; <see langword="null"/> if there is none.</summary>
    /// <param name="json">A value that has been read without an error.</param>
    /// <param name="shape">Its declared type.</param>
    /// <param name="isStrict">Whether to look for what depends on the time zone, too.</param>
    public static string? Find(JsonElement json, TypeShape shape, bool isStrict)
    {
        if (json.ValueKind == JsonValueKind.String)
        {
            return IsExamined(shape) ? ProblemOf(json.GetString()!, shape.Info.Type, isStrict) : null;
        }

        if (json.ValueKind == JsonValueKind.Object && shape.Key is { } key && IsExamined(key))
        {
            IEnumerable<string> keys =
                json.EnumerateObject().Where(one => !JsonWalker.IsMetadata(one, shape)).Select(static one => one.Name);
            if (keys.Select(one => ProblemOf(one, key.Info.Type, isStrict)).OfType<string>().FirstOrDefault() is { } problem)
            {
                return $"[*]{problem}";
            }
        }

        foreach ((JsonElement value, TypeShape inner, MemberShape? member) in JsonWalker.PartsOf(json, shape))
        {
            if (member is not { IsLoaded: false } && Find(value, inner, isStrict) is { } problem)
            {
                return (member is null ? "[*]" : $".{member.Name}") + problem;
            }
        }

        return null;
    }

#pragma warning disable RS0030 // This examines the user's types, and reads no clock.
    private static bool IsExamined(TypeShape shape) =>
        (shape.Info.Type == typeof(DateTime) || shape.Info.Type == typeof(DateTimeOffset) || shape.Info.Type == typeof(Version))
        && !shape.HasCustomConverter;
#pragma warning restore RS0030

    // .NET 10 rejects the hour 24, and a version with a plus sign or of any length, so a server that runs on it would stop.
    private static string? ProblemOf(string text, Type type, bool isStrict)
    {
        if (type == typeof(Version))
        {
            bool isPlain = text.Length <= VersionLengthMax && char.IsAsciiDigit(text[0]) && char.IsAsciiDigit(text[^1]);
            return isPlain ? null : " is a version that not every server can read: write only its numbers and dots";
        }

        ReadOnlySpan<char> time = text.AsSpan()["yyyy-MM-dd".Length..];
        if (time.StartsWith("T24", StringComparison.Ordinal))
        {
            return " has the hour 24, which not every server can read: write 00:00 of the next day";
        }

        return isStrict && type == typeof(DateTimeOffset) && !time.ContainsAny('Z', '+', '-')
            ? " has no offset, so each server would read it in its own time zone: end its time with \"Z\", or with an offset "
                + "such as \"+02:00\""
            : null;
    }
}
