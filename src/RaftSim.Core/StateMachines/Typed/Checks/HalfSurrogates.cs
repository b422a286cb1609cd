using System.Text;

namespace RaftSim.Server;

/// <summary>Finds text with half of a surrogate pair, which JSON replaces by U+FFFD.</summary>
internal static class HalfSurrogates
{
    /// <summary>Whether System.Text.Json itself writes a type as text that may have one.</summary>
    public static bool MayOccurIn(TypeShape shape) => !shape.HasCustomConverter
        && (shape.Info.Type == typeof(string) || shape.Info.Type == typeof(char) || shape.Info.Type == typeof(Uri));

    /// <summary>Returns the problem of such a value as the end of a sentence; <see langword="null"/> if it has none.</summary>
    public static string? ProblemOf(object value)
    {
        string text = (value as Uri)?.OriginalString ?? value.ToString()!;
        bool isChanged = text.AsSpan().ContainsAnyInRange('\uD800', '\uDFFF')
            && !string.Equals(Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text)), text, StringComparison.Ordinal);
        return isChanged ? " has half of a surrogate pair: cut text only between characters" : null;
    }
}
