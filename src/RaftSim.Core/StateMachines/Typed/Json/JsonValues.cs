using System.Text.Json;

namespace RaftSim.Server;

/// <summary>Reads and writes single values on trial. The user's constructors and converters may throw anything.</summary>
internal static class JsonValues
{
    /// <summary>Whether a value is null, false, zero, or has no characters, items or members.</summary>
    public static bool IsEmpty(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Object => json.GetPropertyCount() == 0,
        JsonValueKind.Array => json.GetArrayLength() == 0,
        JsonValueKind.String => json.ValueEquals(""u8),
        JsonValueKind.Number => json.TryGetDecimal(out decimal number) && number == 0,
        _ => json.ValueKind != JsonValueKind.True,
    };

    /// <summary>Whether two values are written as the same JSON.</summary>
    public static bool AreEqual(object? one, object? other, TypeShape? shape) =>
        TryWrite(one, shape).AsSpan().SequenceEqual(TryWrite(other, shape));

    /// <summary>Whether a value is written as this JSON, apart from further properties.</summary>
    public static bool Includes(object? value, JsonElement json, TypeShape shape)
    {
        using JsonDocument? written = TryWrite(value, shape) is { } bytes ? JsonWalker.Parse(bytes, shape) : null;
        return written is not null && Has(written.RootElement, json);

        static bool Has(JsonElement whole, JsonElement part) => (whole.ValueKind, part.ValueKind) switch
        {
            (JsonValueKind.Object, JsonValueKind.Object) =>
                part.EnumerateObject().All(one => whole.TryGetProperty(one.Name, out JsonElement same) && Has(same, one.Value)),
            (JsonValueKind.Array, JsonValueKind.Array) => whole.GetArrayLength() == part.GetArrayLength()
                && whole.EnumerateArray().Zip(part.EnumerateArray()).All(static pair => Has(pair.First, pair.Second)),
            _ => JsonElement.DeepEquals(whole, part),
        };
    }

    public static bool TryRead(JsonElement json, TypeShape? shape, out object? value)
    {
        try
        {
            value = shape is null ? null : json.Deserialize(shape.Info);
            return shape is not null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            value = null;
            return false;
        }
    }

    /// <summary>Returns the JSON of a value; <see langword="null"/> if it has none.</summary>
    public static byte[]? TryWrite(object? value, TypeShape? shape)
    {
        if (value is null)
        {
            return "null"u8.ToArray();
        }

        if (shape is null)
        {
            return null;
        }

        try
        {
            // Reading throws if a converter has written nothing, as it may for a value that the serializer would omit.
            byte[] json = JsonSerializer.SerializeToUtf8Bytes(value, shape.Info);
            Utf8JsonReader reader = new(json, new() { MaxDepth = shape.Info.Options.MaxDepth });
            return reader.Read() && reader.TrySkip() ? json : null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null;
        }
    }
}
