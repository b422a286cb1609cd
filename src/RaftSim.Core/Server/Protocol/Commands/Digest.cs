using System.Buffers.Binary;
using System.Text.Json;

namespace RaftSim.Server;

/// <summary>
/// Computes non-cryptographic 64-bit checksums. They are persisted and sent over the wire, so the algorithm must never change.
/// </summary>
internal static class Digest
{
    private const int JsonDepthMax = 256;

    /// <summary>Extends a checksum with the given bytes and their length.</summary>
    public static ulong Of(ReadOnlySpan<byte> bytes, ulong seed = 0)
    {
        ulong sum = Prng.Hash(seed, (ulong)bytes.Length + 1);
        for (; bytes.Length >= sizeof(ulong); bytes = bytes[sizeof(ulong)..])
        {
            sum = Prng.Hash(sum, BinaryPrimitives.ReadUInt64LittleEndian(bytes));
        }

        foreach (byte value in bytes)
        {
            sum = Prng.Hash(sum, value);
        }

        return sum;
    }

    /// <summary>
    /// Returns the checksum of a serialized state. For JSON, the order of properties and array items is ignored, because the
    /// enumeration order of a dictionary or set depends on its history.
    /// </summary>
    public static ulong OfState(ReadOnlySpan<byte> state) => OfJson(state) ?? Of(state);

    /// <summary>Like <see cref="OfState"/>, but returns <see langword="null"/> if the state is not JSON.</summary>
    public static ulong? OfJson(ReadOnlySpan<byte> state)
    {
        try
        {
            Utf8JsonReader reader = new(state, new JsonReaderOptions { MaxDepth = JsonDepthMax });
            reader.Read();
            ulong sum = OfValue(ref reader);
            return reader.Read() ? null : sum;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static ulong OfValue(ref Utf8JsonReader reader)
    {
        JsonTokenType type = reader.TokenType;
        if (type is JsonTokenType.StartObject or JsonTokenType.StartArray)
        {
            ulong items = 0;
            while (reader.Read() && reader.TokenType is not (JsonTokenType.EndObject or JsonTokenType.EndArray))
            {
                items = unchecked(items + OfValue(ref reader));
            }

            return Prng.Hash(items, (ulong)type);
        }

        ulong token = Of(reader.ValueSpan, (ulong)type);
        return type == JsonTokenType.PropertyName && reader.Read() ? Prng.Hash(token, OfValue(ref reader)) : token;
    }
}
