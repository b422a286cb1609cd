using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;

namespace RaftSim.Simulation.Checkers;

/// <summary>Compares query results in JSON, in which a restore changes the order of a Dictionary's entries.</summary>
internal static class JsonResults
{
    private const int DepthMax = 1_000;

    /// <summary>Whether both results are JSON, and differ at most in the order of the members of their objects.</summary>
    public static bool AreEqualInAnyOrder(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other)
    {
        if (one.Length != other.Length)
        {
            return false;
        }

        try
        {
            JsonDocumentOptions options = new() { MaxDepth = DepthMax };
            return string.Equals(
                Sorted(JsonElement.Parse(one, options)), Sorted(JsonElement.Parse(other, options)), StringComparison.Ordinal);
        }
        catch (JsonException)
        {
            return false;
        }
    }

    // Names and values keep their bytes, so 1.0 differs from 1.00. Latin-1 has a character for every byte.
    private static string Sorted(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Object => $"{{{string.Join(',', json.EnumerateObject().Select(Sorted).Order(StringComparer.Ordinal))}}}",
        JsonValueKind.Array => $"[{string.Join(',', json.EnumerateArray().Select(Sorted))}]",
        _ => Encoding.Latin1.GetString(JsonMarshal.GetRawUtf8Value(json)),
    };

    private static string Sorted(JsonProperty member) =>
        $"\"{Encoding.Latin1.GetString(JsonMarshal.GetRawUtf8PropertyName(member))}\":{Sorted(member.Value)}";
}
