using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>Recognizes the repeat of a command. It is persisted, so the algorithm must never change.</summary>
/// <param name="Sent">The digest of the command as it was sent. It is the same whichever server shortens the command.</param>
/// <param name="Shortened">Its digest without unset members. It is the same if a newer client adds such a member.</param>
internal readonly record struct CommandFingerprint(ulong Sent, ulong Shortened)
{
    /// <summary>Returns the fingerprint of a keyed entry. It does not depend on this server's types.</summary>
    public static CommandFingerprint Of(in AppliedEntry entry) => entry.Key!.Command ?? Of(entry.Payload, entry.Shortened, null);

    /// <summary>Returns the fingerprint of a command, which has the given shape if it is typed.</summary>
    public static CommandFingerprint Of(ReadOnlyMemory<byte> payload, ShortenedCommand? parts, TypeShape? shape)
    {
        ulong shortened = DigestOf(payload, shape);
        return new(parts is null ? shortened : DigestOf(parts.Join(out _), shape), shortened);
    }

    public bool Matches(CommandFingerprint other) => Sent == other.Sent || Shortened == other.Shortened;

    private static ulong DigestOf(ReadOnlyMemory<byte> command, TypeShape? shape)
    {
        if (shape is null)
        {
            return Digest.Of(command.Span);
        }

        try
        {
            using JsonDocument document = JsonWalker.Parse(command, shape);
            return DigestOf(document.RootElement, shape);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // The command of a lookup may be any bytes.
            return Digest.Of(command.Span);
        }
    }

    // Dictionaries and sets are written in an order that differs between processes, and members in one that differs between
    // builds. A sum does not depend on the order.
    private static ulong DigestOf(JsonElement json, TypeShape? shape)
    {
        ulong sum = 0;
        switch (json.ValueKind)
        {
            case JsonValueKind.Object:
                TypeShape? owner = shape?.DerivedTypeOf(json);
                foreach (JsonProperty property in json.EnumerateObject())
                {
                    ulong value = DigestOf(property.Value, ShapeOf(property, owner));
                    sum = unchecked(sum + Digest.Of(JsonMarshal.GetRawUtf8PropertyName(property), value));
                }

                break;
            case JsonValueKind.Array:
                TypeShape? collection = shape is { Info.Kind: JsonTypeInfoKind.Enumerable } ? shape : null;
                foreach (JsonElement item in json.EnumerateArray())
                {
                    ulong value = DigestOf(item, collection?.Element);
                    sum = collection is { IsSet: true } ? unchecked(sum + value) : Prng.Hash(sum, value);
                }

                break;
            default:
                sum = Digest.Of(JsonMarshal.GetRawUtf8Value(json));
                break;
        }

        return Prng.Hash(sum, (ulong)json.ValueKind);
    }

    // What a converter of the user writes has no shape, so its arrays keep their order.
    private static TypeShape? ShapeOf(JsonProperty property, TypeShape? owner) => owner?.Info.Kind switch
    {
        JsonTypeInfoKind.Object when owner.MemberOf(property) is { HasConverter: false } member => owner.ShapeOf(member),
        JsonTypeInfoKind.Dictionary => owner.Element,
        JsonTypeInfoKind.Enumerable when property.NameEquals("$values"u8) => owner,
        _ => null,
    };
}
